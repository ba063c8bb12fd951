import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { compile } from 'watr';
import { compiled, countLines, plainLinesOf } from '../../../actors/mail/line-ends.ts';
import { Dice } from '../../../library/simulator/random.ts';

void test('lines are counted right, whatever the bytes are and wherever they lie', () => {
  const dice = new Dice('lines');
  for (let round = 0; round < 300; round++) {
    const bytes = dice.bytes(4 + dice.whole(0, round % 10 === 0 ? 20_000 : 300));
    // Line feeds, their neighbours, and those with the top bit set.
    for (let at = 0; at < bytes.length; at++) {
      if (dice.chance(0.7)) bytes[at] = [0x0a, 0x0a, 0x0a, 0x0b, 0x09, 0x8a, 0x00][dice.whole(0, 6)] as number;
    }
    const raw = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).subarray(dice.whole(0, 4));
    const from = dice.whole(0, raw.length);
    const to = from + dice.whole(0, raw.length - from);
    assert.equal(countLines(raw, from, to), raw.subarray(from, to).filter((byte) => byte === 0x0a).length);
  }
});

void test('a text of line feeds alone', () => {
  for (const length of [0, 1, 15, 16, 17, 65_536, 300_003]) {
    assert.equal(countLines(Buffer.alloc(length, '\n'), 0, length), length);
  }
});

void test('the loops are what their text compiles to', () => {
  const text = readFileSync(new URL('../../../actors/mail/line-ends.wat', import.meta.url), 'utf8');
  const fresh = Buffer.from(compile(text)).toString('base64');
  assert.equal(compiled, fresh, `put this into line-ends.ts: ${fresh}`);
});

void test('plain lines are stepped over up to the first that is odd, wherever in a block that lies', () => {
  const line = 'abcde\r\n';
  for (const odd of ['.\r\n', 'a\nb\r\n', 'a\rb\r\n', '\n', '\r\r\n']) {
    for (let from = 0; from < 3; from++) {
      for (let lines = 0; lines < 40; lines++) {
        const plain = `${'-'.repeat(from)}\r\n${line.repeat(lines)}`;
        const chunk = Buffer.from(plain + odd + line.repeat(10));
        const at = plainLinesOf(chunk, from)(from + 2, chunk.length);
        assert.equal(chunk[at - 1], 0x0a);
        assert.ok(at >= from + 2 && at <= plain.length, `${JSON.stringify(odd)} behind ${lines} lines: ${at}`);
        assert.ok(plain.length - at < 16 + line.length, 'it stops a block early at most');
      }
    }
  }
});

void test('plain lines are stepped over no further than was said, nor than the memory of the loops holds', () => {
  const chunk = Buffer.from('a\r\n'.repeat(200_000));
  const skip = plainLinesOf(chunk, 0);
  assert.ok(skip(3, 100) <= 100);
  const at = skip(3, chunk.length);
  assert.ok(at > 200_000 && at < chunk.length);
  assert.ok(skip(at, chunk.length) >= at);
  assert.equal(skip(450_000, chunk.length), 450_000);
});
