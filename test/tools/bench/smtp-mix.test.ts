/** The parts of `smtp-mix` that need no nodes. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { structureOf } from '../../../actors/mail/mime/read-structure.ts';
import { mixedMessages } from '../../../bench/load/mixed-mail.ts';
import { attachmentLinesOf, base64LineBytes, textBytesOf } from '../../../bench/load/size-mix.ts';
import { mean } from '../../../bench/measure/comparison.ts';
import { median } from '../../../bench/measure/medians.ts';
import { mixReport, type MixRound } from '../../../bench/scenarios/smtp-mix.ts';

void test('size mix: most messages are small, a few have megabytes, and the mean is near 100 KB', () => {
  const sizes = Array.from({ length: 600 }, (_, at) => textBytesOf(at) + attachmentLinesOf(at) * base64LineBytes);
  assert.ok(median(sizes) < 15_000);
  assert.ok(Math.max(...sizes) > 2_000_000);
  assert.ok(Math.abs(mean(sizes) - 110_000) < 15_000, String(mean(sizes)));
});

void test('mixed mail: is distinct and ready to send, and an attachment compresses only by a quarter', () => {
  const pair = generateKeyPairSync('rsa', { modulusLength: 1024 });
  const key = { domain: 'x', selector: 's', privateKey: pair.privateKey.export({ type: 'pkcs8', format: 'pem' }) };
  const messages = [1, 2].flatMap(() => mixedMessages(10, ['a@bench.example'], key));

  const texts = messages.map(({ bytes }) => bytes.toString('latin1'));
  assert.equal(new Set(texts.map((text) => /\bbh=([^;]+)/.exec(text)![1])).size, 20);
  for (const text of texts) {
    assert.equal(text.indexOf('\r\n.'), text.length - '\r\n.\r\n'.length);
    assert.doesNotMatch(text, /\r[^\n]|[^\r]\n/);
  }

  const { bytes } = messages.find((_, at) => attachmentLinesOf(at) > 0)!;
  const { type, contentFrom, contentTo } = structureOf(bytes).root.parts[1]!;
  assert.equal(type, 'image');
  assert.ok(zstdCompressSync(bytes.subarray(contentFrom, contentTo)).length > 0.73 * (contentTo - contentFrom));
});

void test('smtp-mix divides the medians by those of the first server, and reports an election', () => {
  const same = { acceptedPerHour: 100, deferredCpuMs: 1, loadCpuMs: 1, memoryMib: 1, othersShare: 0, elections: 0 };
  const peer: MixRound = { ...same, perHour: 40, cpuMs: 20, threadsCpuMs: {} };
  const ours: MixRound = { ...same, perHour: 80, cpuMs: 5, threadsCpuMs: { core: 5, idle: 0 } };
  const results = [
    { label: 'postfix', rounds: [peer] },
    { label: 'ours', rounds: [ours, ours, { ...ours, perHour: 40, elections: 1 }] },
  ];
  const { tables, verdicts } = mixReport(results, 100_000);
  assert.deepEqual(tables[0]!.rows[1]!.slice(0, 8), ['ours', 80, 2, 50, 100, 1, 5, 0.25]);
  assert.deepEqual(tables[1]!.rows, [['core', 5]]);
  assert.partialDeepStrictEqual(verdicts, [{ holds: false }, { holds: true }]);
});
