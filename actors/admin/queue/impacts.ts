/** What a change of queue entries destroys, for the command line and the console. */
import { type Impact, massMessagesMin, type NoImpact } from '../../operations/impacts/protocol.ts';
import type { AdminContext } from '../admin-context.ts';

/** @param count counts the entries that would change */
export async function queueImpacts(
  { caller }: AdminContext,
  action: string,
  route: string | null,
  count: () => Promise<NonNullable<Impact['counts']>>,
): Promise<(Impact | NoImpact)[]> {
  const domains = caller.domains ?? [];
  const id = ['queue', action === 'reroute' ? action : 'drop', ...domains.slice(0, 1)].join(' ');
  if (action === 'undrop' || (action === 'reroute' && route === null)) return [{ id, effect: 'none' }];

  const wordings: Readonly<Record<string, Pick<Impact, 'effect' | 'what' | 'undo'>>> = {
    drop: { effect: 'destroy', what: 'Queued mail is dropped without a bounce.', undo: 'run "ringpost queue undrop"' },
    purge: { effect: 'destroy', what: 'Dropped mail is erased.', undo: null },
    reroute: {
      effect: 'refuse',
      what: `Queued mail goes to ${route}, and bounces if that server rejects it.`,
      undo: 'run "ringpost queue reroute --to none", and "ringpost quarantine undelete" for what has bounced',
    },
  };
  const wording = wordings[action];
  if (wording === undefined) return [];

  const counts = await count();
  // A small change must not replace the entry of a large one.
  const ownId = counts.soon < massMessagesMin ? `${id} of few` : id;
  return counts.soon === 0 ? [] : [{ id: ownId, ...wording, counts, domains }];
}
