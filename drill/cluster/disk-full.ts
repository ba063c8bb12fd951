/** Gives each node a tmpfs of its own, and takes its free space away in one step. Needs the privilege to mount. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, statfsSync } from 'node:fs';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import type { Probe } from './failover.ts';

const mebibyte = 1024 * 1024;
/** An upper limit. A tmpfs takes only as much memory as it stores. */
const diskBytes = 4096 * mebibyte;
/** Just below the level at which a node with default settings counts as full. */
export const nearlyFullBytes = 61 * mebibyte;
const resizeTriesMax = 20;

const mounted = new Set<string>();
// Before the sandbox removes its directory.
process.prependOnceListener('exit', unmountDisks);

/** Mounts a disk on each directory. Returns false, with nothing mounted, if this process may not mount. */
export function mountDisks(directories: readonly string[]): boolean {
  try {
    for (const path of directories) {
      mkdirSync(path, { recursive: true });
      run('mount', ['-t', 'tmpfs', '-o', `size=${diskBytes},mode=0700`, 'ringpost-drill', path]);
      mounted.add(path);
    }
    return true;
  } catch {
    unmountDisks();
    return false;
  }
}

export function unmountDisks(): void {
  for (const path of mounted) run('umount', ['--lazy', path]);
  mounted.clear();
}

/** Shrinks the disk until only `freeBytes` are left. @returns a function that restores its size */
export function fillDisk(path: string, freeBytes: number): () => void {
  for (let tries = 1; ; tries++) {
    const { blocks, bfree, bsize } = statfsSync(path);
    try {
      // A refusal means that the node has written more meanwhile, so each try leaves a little more.
      resize(path, (blocks - bfree + 16 * (tries - 1)) * bsize + freeBytes);
      return () => resize(path, diskBytes);
    } catch (error) {
      if (tries === resizeTriesMax) throw error;
    }
  }
}

/**
 * Checks a node whose disk has been full for ten seconds.
 * @param probes go through healthy nodes to mailboxes that the full node used to lead
 * @returns what is wrong
 */
export async function judgeFullNode(
  victim: ClusterNode,
  healthy: ClusterNode,
  probes: readonly Probe[],
): Promise<string[]> {
  const results = await Promise.all(probes.map((probe) => probe.run()));
  const refusals = results.flatMap(({ told }) => told).filter((answer) => /\b452\b/.test(answer));
  const led = (await healthy.report())?.claims.filter(({ node }) => node === victim.id).length ?? 0;
  return [
    ...(led > 0 ? [`${victim.id} still leads ${led} shards on a full disk`] : []),
    ...(refusals.length > 0 ? [`a healthy node refused mail while ${victim.id} was full: ${refusals[0]}`] : []),
  ];
}

function resize(path: string, bytes: number): void {
  run('mount', ['-o', `remount,size=${bytes}`, path]);
}

function run(program: string, words: readonly string[]): void {
  execFileSync(program, words, { stdio: 'pipe' });
}
