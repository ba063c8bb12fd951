/**
 * Assertions that stay on in production. A broken invariant is never caught: the node stops, because continuing would replicate
 * bad state.
 *
 * A failure that an operator or a client can cause is an `OperationError` instead (`errors.ts`).
 */

/** A bug in Ringpost or damaged hardware; never an operating error. Only `main.ts` sees it, and exits. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/**
 * @param statement what must hold, in words that an operator can report
 * @throws {InvariantError} when `condition` is false
 */
export function invariant(condition: unknown, statement: string): asserts condition {
  if (!condition) throw new InvariantError(`broken invariant: ${statement}`);
}
