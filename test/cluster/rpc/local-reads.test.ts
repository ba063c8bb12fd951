/** The ages of real Raft replicas, and when nodes may poll for them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMap, NodeRecord } from '../../../cluster/membership/metadata/protocol.ts';
import { type LocalReadParts, pollingOf, replicaAgesOf } from '../../../cluster/rpc/local-reads.ts';
import { recentMsMax } from '../../../runtime/actor/read-recent.ts';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const shard = shardId(0);
const voters = ['n1', 'n2', 'w'].map(nodeId);

type Serve = (call: { reply(value: unknown): void }) => void;

/** n1 leads, and w is the witness. Polls pass between all nodes, also where the test cuts replication. */
async function polling() {
  const configuration = { voters, learners: [], witness: nodeId('w') };
  const world = new GroupsWorld({ nodes: voters, shardCount: 2, configuration });
  await world.settle();
  await world.elect('n1');
  const servers = new Map<string, Serve>();
  const ages = voters.map((self) => {
    const calls = {
      isLinked: () => true,
      serve: (_kind: number, serve: Serve) => servers.set(self, serve),
      call: (peer: string, _kind: number, _fields: unknown, _options: unknown, done: (ending: unknown) => void) =>
        servers.get(peer)!({ reply: (value) => done({ kind: 'answered', value }) }),
    };
    const peers = voters.filter((node) => node !== self).map((node) => ({ node }));
    const liveness = { peers: () => peers, isAlive: () => true };
    const parts = { calls, liveness, host: world.host(self), hints: { kinds: [] } } as unknown as LocalReadParts;
    // The second group stands for the metadata shard.
    return replicaAgesOf({ self, clock: world.clock, shardCount: 1 }, parts);
  });
  for (const each of ages) each.setPolling('always');
  await world.pass(300);
  const recentNodes = (): string[] => voters.filter((_, i) => ages[i]!.recentAgeMs(shard) !== null);
  return { world, recentNodes };
}

void test('the full replicas of an idle shard stay recent, and the witness never is', async () => {
  const { world, recentNodes } = await polling();
  await world.pass(3 * recentMsMax);
  assert.deepEqual(recentNodes(), ['n1', 'n2']);
});

void test('a deposed leader stops answering within a second of a commit that it missed', async () => {
  const { world, recentNodes } = await polling();
  for (const peer of ['n2', 'w']) world.cut('n1', peer);
  world.suspect('n1');
  await world.elect('n2');
  world.append('n2', 0, { rows: [{ key: rowKey(['s', 0, 'revoked']), value: Buffer.from('yes') }] });
  await world.settle();
  await world.pass(recentMsMax + 100);
  assert.ok(world.host('n1').serves(shard), 'it does not know of the election');
  assert.deepEqual(recentNodes(), ['n2']);
});

void test('nodes poll always only if the voters span regions, and never beside an older release', () => {
  const pollingWith = (features: string[], ...nodes: Partial<NodeRecord>[]) =>
    pollingOf({ features, nodes } as unknown as ClusterMap);
  const [east, west] = [{ region: 'east' }, { region: 'west' }];
  assert.equal(pollingWith([], east, west), 'never');
  assert.equal(pollingWith(['regions'], east, west), 'always');
  assert.equal(pollingWith(['regions'], {}, {}), 'onDemand');
  assert.equal(pollingWith(['regions'], east, { ...west, isStandby: true }), 'onDemand');
  assert.equal(pollingWith(['regions'], east, { ...west, state: 'removed' }), 'onDemand');
});
