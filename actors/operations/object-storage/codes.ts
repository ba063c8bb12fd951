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
