import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newNodeKey } from '../../../cluster/identity/certificates.ts';
import { seal, unseal } from '../../../cluster/identity/sealing.ts';

const secret = 'a key, and ümläuts';

void test('a sealed secret opens with the key that it is for, looks different each time, and shows nothing', () => {
  const { key, publicKey } = newNodeKey();
  const [one, other] = [seal(secret, publicKey), seal(secret, publicKey)];
  assert.notEqual(one, other);
  assert.equal(unseal(one, key), secret);
  assert.equal(unseal(other, key), secret);
  assert.ok(!Buffer.from(one.slice(4), 'base64url').includes('a key'));
});

void test('another key, a changed byte and half of it are refused with the cure', () => {
  const { key, publicKey } = newNodeKey();
  const sealed = seal(secret, publicKey);
  const cure = { code: 'sealBroken', fix: /ringpost ca rotate/ };
  assert.throws(() => unseal(sealed, newNodeKey().key), cure);
  const bytes = Buffer.from(sealed.slice(4), 'base64url');
  for (const at of [30, 95, bytes.length - 1]) {
    const changed = Buffer.from(bytes);
    changed[at]! ^= 1;
    assert.throws(() => unseal(`rs1.${changed.toString('base64url')}`, key), cure, `byte ${at}`);
  }
  assert.throws(() => unseal(sealed.slice(0, 60), key), cure);
  assert.throws(() => unseal('', key), cure);
});
