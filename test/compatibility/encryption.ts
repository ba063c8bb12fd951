/** Gives upgraded nodes a store key, and looks for clear text in their data directories. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { nodeProgram } from '../../drill/harness/child.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { until } from '../../drill/harness/wait.ts';
import type { StoreStatus } from '../../runtime/store/conversion/store-status.ts';
import { readDataHeader } from '../../runtime/store/data-directory.ts';
import { currentProgram, type Release, releasedProgram } from './releases.ts';

const waitMsMax = 120_000;

export async function createKey(path: string): Promise<string> {
  expectDone(await runCommand(nodeProgram(), [currentProgram, 'store', 'keygen', path]), 'store keygen');
  return path;
}

/** From its next start, the node runs the current version with a key. */
export function useCurrent(node: ClusterNode, keyFile: string, ...sets: readonly string[]): void {
  node.program = currentProgram;
  node.moreSets = [`store.keyFile=${keyFile}`, ...sets];
}

/** The node keeps its key if the release supports one. */
export function useRelease(node: ClusterNode, { commit, dataFormat }: Release): void {
  node.program = releasedProgram(commit);
  if (dataFormat === 2) node.moreSets = [];
}

export async function storeStatusOf(node: ClusterNode): Promise<StoreStatus> {
  return (await node.life.admin<StoreStatus>('store-status', {})) ?? assert.fail(`${node.id} has no admin socket`);
}

export async function untilStore(
  node: ClusterNode,
  what: string,
  isReached: (status: StoreStatus) => boolean,
): Promise<void> {
  await until(`${node.id}: ${what}`, async () => isReached(await storeStatusOf(node)), waitMsMax, 50);
}

/** Returns the content of every file of the directory by its relative path. */
export function filesOf({ dir }: ClusterNode): Map<string, Buffer> {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  return new Map(paths.map((path) => [relative(dir, path), readIfPresent(path)]));
}

/** A running node renames its temporary files. */
function readIfPresent(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return Buffer.alloc(0);
    throw error;
  }
}

/** Returns `canary in file` for each canary, by its name, and each file that contains it. */
export function findCanaries(node: ClusterNode, canaries: Readonly<Record<string, string>>): string[] {
  return [...filesOf(node)].flatMap(([file, bytes]) =>
    Object.keys(canaries)
      .filter((name) => bytes.includes(canaries[name]!))
      .map((name) => `${name} in ${file}`),
  );
}

/** The node must be stopped. */
export async function assertReleaseRefuses(node: ClusterNode, release: Release): Promise<void> {
  const before = filesOf(node).get('store.lmdb')!;
  useRelease(node, release);
  await node.spawn();
  await until('the release ends', () => node.life.exit !== undefined, waitMsMax);
  assert.notEqual(node.life.exit?.code, 0);
  const { formatVersion } = readDataHeader(node.dir);
  if (release.dataFormat === formatVersion) return assert.match(node.life.lastWords, /featureMissing/);
  assert.match(node.life.lastWords, new RegExp(`newer .*format ${formatVersion}`));
  assert.ok(filesOf(node).get('store.lmdb')!.equals(before), 'the release leaves the store as it is');
}
