/** The errors of the object storage service. Those of the store itself are in `runtime/objects/tier/codes.ts`. */
import { explained, OperationError, tryLater } from '../../../runtime/base/errors.ts';

export const objectsStarting = (): OperationError =>
  tryLater('objectStoreStarting', {
    problem: 'This node cannot use the object store yet, because it is still starting.',
    fix: 'try again shortly. If the error persists, run "ringpost cluster status".',
  });

/** Mail clients see the text of a failed read, and must not learn the bucket, the endpoint or what the server said. */
export function withoutDetails(error: OperationError): OperationError {
  const text = explained({
    problem: 'The message is in object storage, and cannot be read at the moment.',
    fix: 'try again later. An operator can see the cause with "ringpost objects status".',
  });
  return new OperationError({ code: error.code, transient: true, ...text }, error);
}

export const storeShared = (): OperationError =>
  tryLater('objectStoreShared', {
    problem: 'Another copy of this cluster has used the object store, so no objects are deleted.',
    fix: 'stop and discard all copies but one, such as cloned machines. Then run "ringpost objects claim" on the one that remains.',
  });

export const ownerUnconfirmed = (): OperationError =>
  tryLater('objectOwnerUnconfirmed', {
    problem: 'The data directory was copied or moved, so no objects are deleted. Its original may still need them.',
    fix: 'if the original will never run again, run "ringpost objects claim". Otherwise stop this copy.',
  });

export const copyRunning = (waitSeconds: number): OperationError =>
  tryLater('objectCopyRunning', {
    problem: 'Another copy of this cluster has just used the object store, and may still be running.',
    fix: `check that this is the copy to keep. Stop the other one, and try again in ${waitSeconds} s.`,
  });
