/**
 * Turns the data directory of a stopped node into a test cluster: a rehearsal, restored from the node's own store under a new
 * cluster ID. The former files stay untouched until the new node is complete, and are then set aside.
 */
import { copyFileSync, existsSync, rmSync } from 'node:fs';
import { basename, join, resolve, sep } from 'node:path';
import type { ForkedDirectory, Forker, ForkOutcome } from '../admin/cli/fork-row.ts';
import { copyMarkerName } from '../identity/whereabouts.ts';
import { interruptible } from '../../runtime/backup/commands/interruption.ts';
import { withProgress } from '../../runtime/backup/commands/restore-report.ts';
import { storeBytesOf } from '../../runtime/backup/restore/directory.ts';
import type { RestoredNode } from '../../runtime/backup/restore/node-restore.ts';
import { storeReader } from '../../runtime/backup/store-reader.ts';
import { refused } from '../../runtime/base/errors.ts';
import { randomText } from '../../runtime/base/ids.ts';
import type { Cli } from '../../runtime/cli/cli-row.ts';
import type { Input } from '../../runtime/cli/input.ts';
import { sourcesOf } from '../../runtime/cli/node-rows.ts';
import { findNodeFile, keepInNodeFile } from '../../runtime/config/node-file.ts';
import { holdsNode, holdsRehearsal, readDataHeader, swapOrderName } from '../../runtime/store/data-directory.ts';
import { lockDirectory } from '../../runtime/store/directory-lock.ts';
import { beginSwap, finishSwap, formerFolder, type Swap, workFolder } from '../../runtime/store/directory-swap.ts';
import { freeBytesAt } from '../../runtime/store/file-system.ts';
import type { ClusterConfig } from '../membership/config.ts';
import type { OfflineProgram } from './offline-program.ts';
import { writeNode } from './restore-node.ts';
import { type StoppedNode, withStoppedNode } from './stopped-node.ts';

export const forker = (program: OfflineProgram): Forker => ({
  async fork(cli, input, approve) {
    const { config, path } = placeOf(program, cli, input);
    if (resume(path, input) === 'fork') return outcomeOf(path, 'forked');
    if (holdsRehearsal(path) && !existsSync(join(path, copyMarkerName))) return outcomeOf(path, 'unchanged');
    if (existsSync(join(path, formerFolder))) {
      throw refused('forkHasFormerNode', {
        problem: `${join(path, formerFolder)} is left from an earlier fork.`,
        fix: 'delete it or move it elsewhere, then run the command again.',
      });
    }

    const restored = await withStoppedNode(program, config, cli.io.environment, cli, async (node) => {
      // A killed run leaves it behind.
      if (!input.flag('dry-run')) discardWork(path);
      const { shardCount } = node.facts;
      const backup = backupOf(node, cli);
      const isApproved = await approve({
        ...describe(path),
        otherNodes: node.members.nodes.map(({ id }) => id).filter((id) => id !== readDataHeader(path).nodeId),
        shardCount,
        lackingShards: Array.from({ length: shardCount }, (_, shard) => shard).filter(
          (shard) => !node.shards.has(shard) || node.corruptShards.includes(shard),
        ),
        neededBytes: storeBytesOf(backup.summary) + config.store.freeBytesMin,
        freeBytes: freeBytesAt(path),
      });
      return isApproved ? await build(program, cli, input, config, backup, node) : null;
    });
    if (restored === null) return null;

    swap(path, 'fork', config);
    return {
      ...outcomeOf(path, 'forked'),
      heldQueueEntries: restored.queue.held,
      lost: restored.lost,
      meshAddress: restored.meshAddress,
    };
  },

  async undo(cli, input, approve) {
    const { config, path } = placeOf(program, cli, input);
    if (resume(path, input) === 'undo') return outcomeOf(path, 'undone');
    if (!holdsRehearsal(path) || !holdsNode(join(path, formerFolder))) {
      throw refused('forkNotFound', {
        problem: `${path} holds no test cluster with a folder ${formerFolder}, so there is nothing to undo.`,
        fix: 'name the directory of the fork with --data DIR.',
      });
    }

    // Refuses a running node before the question is asked.
    lockDirectory(path).release();
    if (!(await approve(describe(path)))) return null;
    swap(path, 'undo', config);
    return outcomeOf(path, 'undone');
  },
});

function placeOf(
  program: OfflineProgram,
  cli: Cli,
  input: Input,
): { readonly config: ClusterConfig; readonly path: string } {
  const { config } = program.configSchema.load(program.nodeSources(sourcesOf(input, cli.io.environment)));
  return { config, path: resolve(config.data) };
}

function describe(path: string): ForkedDirectory {
  const { nodeId: node, clusterId, application } = readDataHeader(path);
  const former = join(path, formerFolder);
  const formerDirectory = existsSync(former) ? former : null;
  return { dataDirectory: path, node, clusterId, isLibrary: application === 'library', formerDirectory };
}

const outcomeOf = (path: string, result: ForkOutcome['result']): ForkOutcome => ({
  ...describe(path),
  result,
  heldQueueEntries: 0,
  lost: [],
});

function backupOf({ store, source, shards, facts, usedBytes }: StoppedNode, { clock, random, version }: Cli) {
  const nowMs = clock.nowMs();
  return storeReader(store, source, shards, {
    id: `of ${facts.clusterId}`,
    cluster: { ...facts, clusterId: randomText(random, 26) },
    programVersion: version,
    startedMs: nowMs,
    finishedMs: nowMs,
    inventory: {},
    omitted: [],
    bodies: 0,
    dataBytes: usedBytes,
    addedBytes: 0,
  });
}

const discardWork = (path: string): void => rmSync(join(path, workFolder), { recursive: true, force: true });

/** Writes the new node into the work folder, and removes that after a failure. */
async function build(
  program: OfflineProgram,
  cli: Cli,
  input: Input,
  config: ClusterConfig,
  reader: ReturnType<typeof backupOf>,
  { storeKey }: StoppedNode,
): Promise<RestoredNode> {
  const { clock, random } = cli;
  const data = join(config.data, workFolder);
  const keepKeys = (): string | null => {
    const file = findNodeFile(config.data);
    if (file !== undefined) copyFileSync(file, join(data, basename(file)));
    return input.option('config') === null ? keepInNodeFile(data, input.options('set')) : null;
  };
  const own = { ...config, data, node: { ...config.node, id: readDataHeader(config.data).nodeId } };
  const order = { reader, clock, random, knownGenerations: [], isRehearsal: true, ...(storeKey && { storeKey }) };

  try {
    return await interruptible(cli, 'fork', (signal) =>
      withProgress({ cli, input, signal }, 'copied', (progress) =>
        writeNode(
          program,
          { ...order, sources: { env: cli.io.environment }, node: null, progress, signal },
          own,
          keepKeys,
        ),
      ),
    );
  } catch (error) {
    discardWork(config.data);
    throw error;
  }
}

function swap(path: string, direction: Swap, config: ClusterConfig): void {
  const named = pathsIn(config);
  const isNamed = (entry: string): boolean => named.some((each) => each === entry || each.startsWith(entry + sep));
  whileLocked(path, () => {
    beginSwap(path, direction, (name) => isNamed(join(path, name)));
    finishSwap(path);
  });
}

/** Returns each text of the configuration as a path, because a key file or a certificate may lie in the data directory. */
function pathsIn(value: unknown): string[] {
  if (typeof value === 'string') return [resolve(value)];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(pathsIn) : [];
}

function resume(path: string, input: Input): Swap | null {
  if (input.flag('dry-run') || !existsSync(join(path, swapOrderName))) return null;
  return whileLocked(path, () => finishSwap(path));
}

function whileLocked<Result>(path: string, work: () => Result): Result {
  const lock = lockDirectory(path);
  try {
    return work();
  } finally {
    lock.release();
  }
}
