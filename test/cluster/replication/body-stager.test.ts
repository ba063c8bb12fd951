/** Bodies that are here before anybody names them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BodyStager } from '../../../cluster/replication/bodies/body-stager.ts';
import { PendingBatch } from '../../../cluster/replication/log/pending-batch.ts';
import { BodyTracker } from '../../../runtime/store/bodies.ts';
import { bodyHash } from '../../../runtime/store/body-hash.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const bytes = Buffer.from('a large mail');
const hash = bodyHash(bytes);
const aWhileMs = 600_000;

function staged() {
  const [tree, clock] = [new MemoryStore(), new FakeClock()];
  const bodies = new BodyTracker(tree);
  const staging = new BodyStager({ tree, bodies, gathering: new PendingBatch(), clock, wake: () => undefined });
  staging.take({ hash, size: bytes.byteLength, offset: 0, bytes });
  return { bodies, staging, clock };
}

void test('staging: a body that nobody claims goes after ten minutes', () => {
  const { staging, clock } = staged();
  clock.advance(aWhileMs - 1);
  assert.ok(staging.isWhole(hash));
  clock.advance(1);
  assert.equal(staging.count, 0);
});

void test('staging: a body whose time is over stays for the entry that was just taken because of it', () => {
  const { bodies, staging, clock } = staged();
  bodies.entryHolds(hash);
  clock.advance(aWhileMs);
  assert.notDeepEqual(staging.claim(hash), []);
  assert.equal(staging.count, 0);
});
