/** Every operating error of this folder. Each text says what is wrong and what cures it. */
import { OperationError, tryLater } from '../../../runtime/base/errors.ts';

export const seedNotFound = (entry: string, cause: unknown): OperationError => {
  // Of a word in a file: that one is what to look at.
  if (cause instanceof OperationError) return cause;
  const why = cause instanceof Error ? cause.message : String(cause);
  return tryLater(
    'seedNotFound',
    `no node is found by "${entry}" of mesh.seeds: ${why}. It is looked up again; correct the name, the records or the file`,
    cause instanceof Error ? cause : undefined,
  );
};
