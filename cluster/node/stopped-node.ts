/** Opens the data directory of a stopped node as the source of a backup or a fork. It neither listens nor connects, and changes no log. */
import type { StoppedNodeReader } from '../../runtime/backup/commands/backup-salvage.ts';
import { type Members, readMembership } from '../identity/identity-files.ts';
import { replicasOfNewCluster } from './member-state.ts';
import { readOfflineState } from '../replication/recovery/offline-state.ts';
import { repairedChannels } from '../../runtime/actor/channel-repair.ts';
import { groupCount } from '../../runtime/actor/shard.ts';
import type { BackupSource, ClusterFacts } from '../../runtime/backup/source.ts';
import { storeSource } from '../../runtime/backup/store-source.ts';
import { refused } from '../../runtime/base/errors.ts';
import type { Cli } from '../../runtime/cli/cli-row.ts';
import type { Environment } from '../../runtime/config/schema.ts';
import { openDataDirectory, requireNoUnfinishedRestore } from '../../runtime/store/data-directory.ts';
import type { ReadableStore } from '../../runtime/store/layered-store.ts';
import { openNodeStore } from '../../runtime/store/node-store.ts';
import { unlockDirectory } from '../../runtime/store/sealing/key-source.ts';
import type { StoreKey } from '../../runtime/store/sealing/store-key.ts';
import type { ClusterConfig } from '../membership/config.ts';
import type { OfflineProgram } from './offline-program.ts';

export interface StoppedNode {
  readonly members: Members;
  readonly facts: ClusterFacts;
  readonly storeKey: StoreKey | undefined;
  readonly store: ReadableStore;
  readonly usedBytes: number;
  readonly source: BackupSource;
  /** The shards of which the node has a replica. Both lists leave out the metadata shard. */
  readonly shards: ReadonlySet<number>;
  readonly corruptShards: readonly number[];
}

export const stoppedNodeReader =
  (program: OfflineProgram): StoppedNodeReader =>
  async (sources, surroundings, use) => {
    const { config } = program.configSchema.load(sources);
    await withStoppedNode(program, config, sources.env ?? {}, surroundings, ({ source, shards, corruptShards }) =>
      use(source, shards.size, corruptShards),
    );
  };

/** Runs `use` while the directory is locked. */
export async function withStoppedNode<Result>(
  program: OfflineProgram,
  config: ClusterConfig,
  environment: Environment,
  { clock, random }: Pick<Cli, 'clock' | 'random'>,
  use: (node: StoppedNode) => Promise<Result>,
): Promise<Result> {
  requireNoUnfinishedRestore(config.data);
  const members = await readMembership(config.data);
  if (members === null || members.isWitness === true) {
    throw refused('nothingToSalvage', {
      problem: `${config.data} is not the data directory of a node that stores data.`,
      fix: 'name the directory of the stopped node with --data DIR.',
    });
  }
  const storeKey = await unlockDirectory(config, { clock, random, environment });
  const directory = openDataDirectory({ path: config.data, clock });
  try {
    const { mapBytesMax, compression: compresses } = config.store;
    // Only opening writes to the store, and it throws its own errors.
    const { tree } = await openNodeStore(directory, {
      storeKey,
      mapBytesMax,
      compresses,
      clock,
      random,
      fatal: () => undefined,
    });
    try {
      const { clusterId, shardCount, application } = directory.header;
      const { store, shards, corruptShards } = readOfflineState(tree, groupCount(shardCount));
      // The replicas end at different moments, as in a quorum recovery.
      for (const rows of repairedChannels(store, shardCount).values()) store.apply(rows);
      const { generation, features = [] } = members;
      const facts = {
        ...(application === 'library' && { application }),
        clusterId,
        generation,
        shardCount,
        replicas: replicasOfNewCluster,
        features,
        isStoreEncrypted: storeKey !== undefined,
      };
      const isInBackup = (shard: number): boolean => shard < shardCount;
      const { sizeBytes, reusableBytes } = tree.stats();
      return await use({
        members,
        facts,
        storeKey,
        store,
        usedBytes: sizeBytes - reusableBytes,
        source: storeSource(store, facts, shards, application === 'library' ? [] : program.server().kinds),
        shards: new Set([...shards].filter(isInBackup)),
        corruptShards: corruptShards.filter(isInBackup),
      });
    } finally {
      await tree.close();
    }
  } finally {
    directory.close();
  }
}
