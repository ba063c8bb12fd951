/** A side thread for tests that answers, crashes or hangs as it is told. */
import { threadId } from 'node:worker_threads';
import { runSideThread } from '../../../runtime/threads/side-thread.ts';

runSideThread<null, { readonly does: string }, any>((core) => async ({ does }, link) => {
  const hoard: unknown[] = [];
  if (does === 'hoard') for (;;) hoard.push(Array.from({ length: 100_000 }, () => ({})));
  if (does === 'throw') throw new Error('a bug');
  if (does === 'hang') for (;;) hoard.length = 0;
  if (does === 'wait') while (!link.isAbandoned()) await link.confirm();
  return { threadId, bytes: await core.readBody('any', { offset: 7, length: 2 }) };
});
