/**
 * The state of a process whose node was made by `restore --rehearsal`, or has joined such a node. It must change nothing outside its cluster.
 *
 * The header of the data directory decides, so no configuration can end a rehearsal. There are two barriers. Only the workers
 * that listen and the services that declare `runsInRehearsal` are started, and the HTTP and SMTP clients refuse to connect.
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
    problem: `This is a rehearsal of a restore, so it does not ${action}.`,
    fix: 'use a node of the real cluster. To replace that cluster, restore into an empty directory without --rehearsal.',
  });

/** @param action completes "it does not …" @throws {OperationError} `offInRehearsal` */
export function refuseInRehearsal(action: string): void {
  if (isRehearsal()) throw offInRehearsal(action);
}
