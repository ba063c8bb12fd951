/** Reads the queue entries that match a filter, and changes lists of them. */
import { type Answer, type Args, call } from '../endpoints.ts';

export type Entry = Answer<'queue-list'>['rows'][number];
export type Action = Args<'queue-change'>['action'];
export type Filter = Omit<Args<'queue-list'>, 'after'>;
export type Changed = Answer<'queue-change'>['changed'];

/** A position in the list: a page of the server, and the last entry of it that was already returned. */
export interface Position {
  readonly after: Args<'queue-list'>['after'];
  readonly lastKey: string | null;
}

const entriesPerChange = 200;

/** Keys sort like the list, because a space sorts before every character of a queue's name. */
export const keyOf = ({ domain, itemId }: Pick<Entry, 'domain' | 'itemId'>): string => `${domain} ${itemId}`;

/** A busy domain has sub-queues, such as `example.com/2`. */
export const domainOf = (queue: string): string => queue.split('/')[0] ?? queue;

export function recipientsOf({ recipients }: Entry): string {
  return recipients.length > 3
    ? `${recipients.slice(0, 2).join(', ')} and ${recipients.length - 2} more`
    : recipients.join(', ');
}

/**
 * Returns up to `limit` entries. The server filters after it has cut a page, so several of its pages may be needed.
 * @param isWanted narrows the filter
 */
export async function readEntries(
  filter: Filter,
  limit: number,
  from: Position = { after: null, lastKey: null },
  isWanted: (entry: Entry) => boolean = () => true,
): Promise<{ readonly entries: readonly Entry[]; readonly next: Position | null }> {
  const entries: Entry[] = [];
  let { after } = from;
  do {
    const page = await call('queue-list', { ...filter, after });
    const rows = page.rows.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
    for (const entry of rows) {
      if ((from.lastKey !== null && keyOf(entry) <= from.lastKey) || !isWanted(entry)) continue;
      const last = entries[limit - 1];
      if (last !== undefined) return { entries, next: { after, lastKey: keyOf(last) } };
      entries.push(entry);
    }
    after = page.next;
  } while (after !== null);
  return { entries, next: null };
}

/** Mirrors the rules of the queue actor, which has the last word. */
export function applies(action: Action, { state, droppedUntilMs }: Entry): boolean {
  if (droppedUntilMs !== null) return action === 'undrop';
  if (state === 'held') return action === 'release' || action === 'drop';
  return state !== 'attempting' && (action === 'retry' || action === 'hold' || action === 'drop');
}

/** @param onChanged receives the result of each batch, so that the caller knows what changed before a failure */
export async function changeEntries(
  action: Action,
  entries: Args<'queue-change'>['entries'],
  onChanged: (changed: Changed) => void,
): Promise<void> {
  for (let start = 0; start < entries.length; start += entriesPerChange) {
    const { changed } = await call('queue-change', { action, entries: entries.slice(start, start + entriesPerChange) });
    onChanged(changed);
  }
}
