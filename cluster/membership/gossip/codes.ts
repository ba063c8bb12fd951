/** Operating errors of seed lookup. */
import { OperationError, tryLater } from '../../../runtime/base/errors.ts';

export const seedNotFound = (entry: string, cause: unknown): OperationError => {
  // An error about one entry of a seed file already names that entry.
  if (cause instanceof OperationError) return cause;
  const why = cause instanceof Error ? cause.message : String(cause);
  return tryLater(
    'seedNotFound',
    {
      problem: `Cannot resolve "${entry}" in mesh.seeds: ${why}. The lookup will be retried.`,
      fix: 'correct the name, its DNS records or the seed file.',
    },
    cause instanceof Error ? cause : undefined,
  );
};
