/** A snapshot carries the location of a tiered body instead of its bytes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { locationKey } from '../../../runtime/store/body-locations.ts';
import { bodyHeadKey, referenceKey } from '../../../runtime/store/body-rows.ts';
import { addLearner, grown, mail } from './copied-world.ts';

void test('snapshot: a covered reference arrives without bytes, and a reference of a queue with them', async () => {
  const world = await grown(8);
  const [freed, queued, covered] = [mail('mail 0'), mail('mail 1'), mail('mail 2')];
  world.append('n1', 0, {
    rows: [freed, queued, covered].map(({ hash }) => ({ key: locationKey(0, hash), value: encodeRow(1, {}) })),
    holds: [
      { hash: queued.hash, owner: [0, 'queue', 'q', ''], held: true },
      { hash: freed.hash, owner: [0, 'tiering', 'shard', 'pin'], held: false },
    ],
  });
  await world.pass(20_000, 1_000);
  const has = (name: string) =>
    [freed, queued, covered].map(({ hash }) => world.node(name).store.has(bodyHeadKey(hash)));
  assert.equal(has('n1')[0], false);

  addLearner(world, 'n2');
  await world.pass(5_000, 500);
  assert.equal(world.host('n2').status()[0]!.isInstalling, false);
  assert.deepEqual(has('n2'), [false, true, false]);
  for (const { hash, holds } of [freed, queued, covered]) {
    assert.ok(world.node('n2').store.has(referenceKey(hash, holds[0]!.owner)));
  }
  world.requireSound();
});

void test('snapshot: a reference is kept if its bytes are freed and its location was not among the copied rows', async () => {
  const world = await grown(8);
  const { hash, holds } = mail('tiered during the snapshot');
  world.append('n1', 0, {
    // The copied rows show no sign of tiering, as when it is turned on during the snapshot.
    rows: [],
    holds: [
      { ...holds[0]!, isCovered: true },
      // Garbage makes the leader compact this entry.
      { ...mail('mail 0').holds[0]!, held: false },
    ],
  });
  await world.pass(20_000, 1_000);
  addLearner(world, 'n2');
  await world.pass(5_000, 500);
  assert.equal(world.host('n2').status()[0]!.isInstalling, false);
  assert.ok(world.node('n2').store.has(referenceKey(hash, holds[0]!.owner)));
});
