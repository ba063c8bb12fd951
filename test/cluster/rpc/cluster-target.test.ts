/** A node whose own location leads to a lost object asks its peers, which may have the bytes or a newer location. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterTarget, type ClusterTargetParts } from '../../../cluster/rpc/cluster-target.ts';
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';

const bytes = new Uint8Array(2);

function read(localCode: string, remote: Uint8Array | OperationError): Promise<Uint8Array> {
  const local: Partial<CoreTarget> = { readBody: () => Promise.reject(tryLater(localCode, 'The read failed.')) };
  const parts: Partial<ClusterTargetParts> = {
    bodies: { read: () => (remote instanceof Uint8Array ? Promise.resolve(remote) : Promise.reject(remote)) },
  };
  return clusterTarget(local as CoreTarget, parts as ClusterTargetParts).readBody('hash', undefined);
}

for (const code of ['objectMissing', 'objectCorrupt']) {
  void test(`after ${code}, a body is read from a peer, and the error stays if no peer has it`, async () => {
    assert.equal(await read(code, bytes), bytes);
    // A backup would take `bodyMissing` for a permanent loss.
    for (const remote of [refused('bodyMissing', 'It does not exist.'), tryLater('bodyElsewhere', 'A node is down.')]) {
      await assert.rejects(read(code, remote), { code, transient: true });
    }
  });
}

void test('peers do not repeat a read that the object store has throttled', async () => {
  await assert.rejects(read('objectStoreThrottling', bytes), { code: 'objectStoreThrottling' });
});
