/** A shard whose state a node lacks, and whether two have the same. */
import assert from 'node:assert/strict';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { bodyHash } from '../../../runtime/store/body-hash.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

export const zero = shardId(0);
export const row = (space: string, name: number | string, text: string) => ({
  key: rowKey([space, 0, name]),
  value: encodeRow(1, text),
});
export const mail = (text: string) => {
  const bytes = Buffer.from(text);
  const hash = bodyHash(bytes);
  return { bytes, hash, holds: [{ hash, owner: [0, 'mailbox', 'm', text], held: true }] };
};

/** A group of one with `count` entries whose log is compacted, as the leader of what is to grow. */
export async function grown(
  count: number,
  nodes = ['n1', 'n2'],
  options: Partial<ConstructorParameters<typeof GroupsWorld>[0]> = {},
): Promise<GroupsWorld> {
  const lone = { voters: [nodeId('n1')], learners: [], witness: null };
  const world = new GroupsWorld({ nodes, shardCount: 1, configuration: lone, batchesKept: 4, ...options });
  await world.settle();
  for (let i = 0; i < count; i++) {
    const { bytes, hash, holds } = mail(`mail ${i}`);
    const rows = [row('s', i, 'x'.repeat(2_000)), row('i', i, `${i}`), row('d', i, `${i}`), row('e', i, `${i}`)];
    world.append('n1', 0, { rows, holds, bodies: [{ bytes, hash }] });
    if (i % 8 === 0) await world.settle();
  }
  await world.settle();
  await world.pass(1_000);
  for (let i = 0; i < 80; i++) {
    world.append('n1', 0, { rows: [row('s', 'more', `${i}`)] });
    await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }
  assert.ok(world.host('n1').status()[0]!.first > 10, 'the log is compacted');
  return world;
}

export const addLearner = (world: GroupsWorld, name: string) =>
  world
    .host('n1')
    .changeConfiguration(zero, { kind: 'addLearner', node: nodeId(name) }, (refused) => assert.equal(refused, null));

export function sameAs(world: GroupsWorld, a: string, b: string): void {
  for (const space of ['s', 'i', 'd', 'e', 'o', keyspace.bodyReference]) {
    const rows = (name: string) =>
      world
        .node(name)
        .store.range({ ...below(rowKey(space === keyspace.bodyReference ? [space] : [space, 0])), limit: 100_000 })
        .map(({ key, value }) => (space === keyspace.bodyReference ? key : `${key} ${Buffer.from(value).toString()}`));
    assert.deepEqual(rows(a), rows(b), `rows of ${space}`);
  }
  assert.equal(world.host(a).status()[0]!.hash, world.host(b).status()[0]!.hash, 'hashes of what was applied');
}
