/** Long lines of forwarded mail are broken on the wire. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { WireBytes } from '../../../../actors/delivery/courier/wire-bytes.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { until } from '../../../support/smtp-until.ts';

function wireOf(pieces: readonly string[]): string {
  const wire = new WireBytes();
  return pieces.map((piece) => Buffer.from(wire.next(Buffer.from(piece))).toString()).join('') + wire.end();
}

/** The same, line by line. */
function expected(text: string): string {
  const lines = text.split(/\r\n|\r|\n/);
  if (lines.at(-1) === '') lines.pop();
  const broken = lines.map((line) => line.slice(0, 1) + (line.slice(1).match(/.{1,997}/g) ?? []).join('\r\n '));
  return broken.map((line) => `${line.startsWith('.') ? '.' : ''}${line}\r\n`).join('');
}

void test('only long lines are broken, however the pieces are cut', async () => {
  const runs = [1, 7, 499, 997, 2_500].map((length) => 'a'.repeat(length));
  const bits = fc.constantFrom('.', '\r', '\n', '\r\n', ...runs);
  await fc.assert(
    fc.property(fc.array(fc.array(bits, { maxLength: 8 }).map((each) => each.join(''))), (pieces) => {
      assert.equal(wireOf(pieces), expected(pieces.join('')));
    }),
    { numRuns: 1_000 },
  );
});

void test('the limit is exact wherever a line starts in a block', () => {
  for (let before = 0; before < 100; before++) {
    for (const length of [997, 998, 999, 1_995, 1_996]) {
      const text = `${'a'.repeat(before)}\r\n${'b'.repeat(length)}\r\n${'c'.repeat(100)}\r\n`;
      assert.equal(wireOf([text]), expected(text), `${length} bytes after ${before}`);
    }
  }
});

void test('a piece may start with a break, and a line may be longer than one scan', () => {
  for (const pieces of [['a'.repeat(998), 'a'], ['a'.repeat(998), `a${'\n'.repeat(50)}`], ['a'.repeat(600_000)]]) {
    assert.equal(wireOf(pieces), expected(pieces.join('')));
  }
});

void test('lines are broken only before signed content, whose dots are still doubled', () => {
  const header = `X-Long: ${'a'.repeat(1_000)}\r\nContent-Type: multipart/signed\r\n\r\n`;
  const line = `${'b'.repeat(300_000)}\r\n`;
  assert.equal(wireOf([header, `${line}.${line}`, line]), `${expected(header)}${line}..${line}${line}`);
});

void test('the courier breaks a long line, and does not count a doubled dot', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  const full = `.${'a'.repeat(997)}`;
  core.mail('there.example', { to: 'bob@there.example', text: `\r\n${full}\r\n${full}b\r\n` });
  await until(() => server.mails.length === 1);
  assert.equal(server.mails[0]!.wire.toString(), `\r\n.${full}\r\n.${full}\r\n b\r\n`);
});
