/** A cluster of real nodes in several regions, with proxies that delay the links between regions. */
import { join } from 'node:path';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { until } from '../../drill/harness/wait.ts';
import { addDomain, importAccounts, setPassword } from './ringpost-accounts.ts';

export interface RegionLayout {
  readonly name: string;
  /** The regions of n1, n2 and so on. */
  readonly regions: readonly string[];
  readonly witness?: string;
}

export interface RegionOptions {
  readonly layout: RegionLayout;
  readonly directory: string;
  readonly roundTripMs: number;
  readonly sets: readonly string[];
  readonly accounts: number;
}

const leaderRegion = 'east';
const leadersMsMax = 300_000;

/** Keyed by the number of nodes. */
export const regionLayouts: ReadonlyMap<number, RegionLayout> = new Map([
  [3, { name: 'three regions', regions: ['east', 'west', 'north'] }],
  [5, { name: 'two regions and a witness', regions: ['east', 'west', 'east', 'west', 'north'], witness: 'n5' }],
]);

/** @param use receives the nodes of the leader region, once they lead every shard and the delays are in place */
export async function withRegions<T>(
  { layout, directory, roundTripMs, sets, accounts }: RegionOptions,
  use: (nodes: readonly ClusterNode[]) => Promise<T>,
): Promise<T> {
  const regions = new Map(layout.regions.map((region, index) => [`n${index + 1}`, region]));
  const cluster = await startCluster({
    nodes: regions.size,
    directory,
    proxies: true,
    sets: ['submission.allowClearAuth=true', ...sets],
    setsOf: Object.fromEntries([...regions].map(([id, region]) => [id, [`node.region=${region}`]])),
    ...(layout.witness !== undefined && { witness: layout.witness }),
  });
  try {
    const first = cluster.node('n1');
    await first.ask(['set', 'copies.leaderRegion', leaderRegion]);
    const socketPath = join(first.dir, 'admin.sock');
    await addDomain(socketPath);
    await importAccounts(socketPath, 0, accounts);
    await setPassword(socketPath);
    for (const [from, fromRegion] of regions) {
      for (const [to, toRegion] of regions) if (fromRegion !== toRegion) cluster.delay(from, to, roundTripMs / 2);
    }
    const isLedHere = async (): Promise<boolean> =>
      (await cluster.leaders(first)).every(({ leader }) => regions.get(leader ?? '') === leaderRegion);
    await until('the leader region leads every shard', isLedHere, leadersMsMax, 1_000);
    return await use(cluster.nodes.filter(({ id }) => regions.get(id) === leaderRegion));
  } finally {
    await cluster.close();
  }
}
