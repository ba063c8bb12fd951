import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { RelaxedHash } from 'mailauth/lib/dkim/body/relaxed.js';
import { updateBodyHash } from '../../../actors/mail/body-hash.ts';

/** The lengths decide whether a signature with `l=` covers the body. */
const resultOf = (hash: RelaxedHash): unknown[] => [
  hash.digest('base64'),
  ...['byteLength', 'canonicalizedLength', 'bodyHashedBytes'].map((field): unknown => Reflect.get(hash, field)),
];

void test('any body in any chunks gets the relaxed hash that mailauth gives it', async () => {
  const unit = fc.constantFrom('a', 'bc\r\n', 'd\r\n', '\r\n', '\r\n', ' ', '\t', '\r', '\n');
  const chunks = fc.array(fc.string({ unit, maxLength: 12 }), { maxLength: 4 });
  const isSame = (texts: string[], pieceBytes: number): void => {
    const expected = new RelaxedHash('sha256');
    expected.update(Buffer.from(texts.join('')));
    const actual = new RelaxedHash('sha256');
    for (const text of texts) updateBodyHash(actual, Buffer.from(text), pieceBytes);
    assert.deepEqual(resultOf(actual), resultOf(expected));
  };
  await fc.assert(fc.property(chunks, fc.nat(12), isSame), { seed: 111, numRuns: 10_000 });
});

void test("base64 lines bypass mailauth's loop", (t) => {
  const hash = new RelaxedHash('sha256');
  const update = t.mock.method(hash, 'update');
  updateBodyHash(hash, Buffer.from(`${'A'.repeat(76)}\r\n`.repeat(1000)));
  assert.equal(update.mock.callCount(), 0);
});
