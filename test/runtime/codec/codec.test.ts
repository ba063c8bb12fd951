import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { Packr } from 'msgpackr';
import { pack, packAgain, packBehind, PackBuffer } from '../../../runtime/codec/codec.ts';

/** The encoder of all released data. */
const reference = new Packr({ useRecords: false, variableMapSize: true });
const isSame = (bytes: Uint8Array, value: unknown) => reference.pack(value).equals(bytes);

void test('codec: any value has the bytes that msgpackr writes, and later values leave them alone', () => {
  const text = fc.string({
    unit: fc.constantFrom('a', '\0', '\x7f', '\x80', '\u07ff', '\u0800', '\ud83d', '\ude00'),
    maxLength: 120,
    size: 'max',
  });
  const anything = fc.anything({ withDate: true, withMap: true, withSet: true, withNullPrototype: true, maxKeys: 20 });
  const value = fc.oneof(anything, text, fc.array(fc.uint8Array({ maxLength: 3_000, size: 'max' })));
  fc.assert(
    fc.property(fc.array(value), fc.nat(255), (values, headBytes) => {
      const results = values.map((each) => packBehind(headBytes, each).fill(0, 0, headBytes));
      ok(isSame(packAgain(headBytes, values).subarray(headBytes), values));
      for (const [at, bytes] of results.entries()) ok(isSame(bytes.subarray(headBytes), values[at]));
    }),
  );
});

void test('codec: sizes and numbers on both sides of each change of header', () => {
  for (const size of [0, 15, 16, 31, 32, 100, 101, 127, 128, 255, 256, 65_535, 65_536]) {
    const items = Array.from({ length: size }, (_, n) => -n);
    const object = Object.fromEntries(items.entries());
    for (const value of [size, 'a'.repeat(size), '\xe9'.repeat(size), Buffer.alloc(size, 7), items, object])
      ok(isSame(pack([value, 1]), [value, 1]), `${typeof value} of size ${size}`);
  }
  const others = [2 ** 31, 2 ** 32 - 1, 2 ** 32, -(2 ** 31), -(2 ** 31) - 1, 0.5, Number.NaN, 5n, undefined];
  for (const value of [others, { constructor: 1 }, Object.create({ inherited: 1 })]) ok(isSame(pack(value), value));
});

void test('codec: a value that cannot be encoded damages no other', () => {
  const before = pack('before');
  throws(() => pack(['text', Symbol('no')]));
  deepEqual([before, pack('after')], [reference.pack('before'), reference.pack('after')]);
});

void test('codec: a buffer that has grown is used again', () => {
  const into = new PackBuffer();
  const large = Buffer.alloc(2 * into.bytes.length);
  equal(packAgain(5, large, into).buffer, packAgain(5, large, into).buffer);
});
