/** The errors of the object storage service. Those of the store itself are in `runtime/objects/tier/codes.ts`. */
import { type OperationError, tryLater } from '../../runtime/base/errors.ts';

export const objectsStarting = (): OperationError =>
  tryLater('objectStoreStarting', {
    problem: 'This node cannot use the object store yet, because it is still starting.',
    fix: 'try again shortly. If the error persists, run "ringpost cluster status".',
  });
