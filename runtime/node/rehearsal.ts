/**
 * The state of a process whose node belongs to a test cluster, which `restore --rehearsal` or `cluster fork` has made. It must
 * change nothing outside its cluster.
 *
 * The header of the data directory decides, so no configuration can end a rehearsal. There are two barriers. Only the workers
 * that listen and the services that declare `runsInRehearsal` are started, and the HTTP and SMTP clients refuse to connect.
 *
 * A library node shares its process, so it never enters this state. It reads the header instead (`library/start-node.ts`).
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { type OperationError, refused } from '../base/errors.ts';

const sharedName = 'ringpost.rehearsal';

/** Call this before the first thread starts, because threads inherit it. It cannot be undone. */
export function enterRehearsal(): void {
  setEnvironmentData(sharedName, true);
}

export const isRehearsal = (): boolean => getEnvironmentData(sharedName) === true;

export const offInRehearsal = (action: string): OperationError =>
  refused('offInRehearsal', {
    problem: `This is a test cluster (a rehearsal), so it does not ${action}.`,
    fix: 'use a node of the real cluster. To replace that cluster, restore into an empty directory without --rehearsal.',
  });

/** Returns the configuration without the keys that lead to the nodes of the original, whose file it may be. */
export const withoutPeers = <Config extends { readonly mesh: object; readonly join: object }>(
  config: Config,
): Config => ({
  ...config,
  mesh: { ...config.mesh, seeds: [], dial: [] },
  join: { ...config.join, peers: [] },
});

/** @param action completes "it does not …" @throws {OperationError} `offInRehearsal` */
export function refuseInRehearsal(action: string): void {
  if (isRehearsal()) throw offInRehearsal(action);
}
