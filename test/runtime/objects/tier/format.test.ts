import { deepEqual, equal } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import {
  objectChunkBytes as chunk,
  objectSize,
  openObject,
  openRange,
  sealedRange,
  sealObject,
} from '../../../../runtime/objects/tier/format.ts';

const identity = (sizeBytes: number) => ({ name: 'c/1-k/0/a', hash: 'h', sizeBytes, secret: 'A'.repeat(43) });

void test('objects of every size around a chunk boundary decrypt to their body', () => {
  for (const size of [0, 1, chunk - 1, chunk, chunk + 1, 2 * chunk]) {
    const body = new Uint8Array(randomBytes(size));
    const sealed = sealObject(identity(size), body);
    equal(sealed.length, objectSize(size));
    deepEqual(openObject(identity(size), sealed), body);
  }
});

void test('the stored format does not change', () => {
  equal(
    Buffer.from(sealObject(identity(5), Buffer.from('hello'))).toString('hex'),
    '52504f424a0000017390ee19ed576fd1b1de791d306acc5c24658961cf',
  );
});

void test('an object is bound to its name, hash, size and key', () => {
  const sealed = sealObject(identity(100), randomBytes(100));
  for (const change of [{ name: 'c/1-k/0/b' }, { hash: 'i' }, { sizeBytes: 99 }, { secret: 'B'.repeat(43) }]) {
    equal(openObject({ ...identity(100), ...change }, sealed), null);
  }
});

void test('any changed bit, and any other length, is detected', () => {
  const sealed = Buffer.from(sealObject(identity(20), randomBytes(20)));
  for (let at = 0; at < sealed.length; at++) {
    equal(openObject(identity(20), sealed.with(at, sealed[at]! ^ 1)), null);
    equal(openObject(identity(20), sealed.subarray(0, at)), null);
  }
  equal(openObject(identity(20), Buffer.concat([sealed, Buffer.alloc(1)])), null);
});

void test('a chunk is valid only at its own position', () => {
  const [object, body] = [identity(2 * chunk), new Uint8Array(randomBytes(2 * chunk))];
  const { offset, length } = sealedRange({ offset: chunk, length: chunk });
  const second = sealObject(object, body).subarray(offset, offset + length);
  deepEqual(openRange(object, { offset: chunk, length: chunk }, second), body.slice(chunk));
  equal(openRange(object, { offset: 0, length: chunk }, second), null);
});
