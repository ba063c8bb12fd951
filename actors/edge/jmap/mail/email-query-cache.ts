/**
 * Remembers the start of long folder lists. A position is found only by reading all rows before it, which a client that scrolls
 * far down would otherwise wait for at every page. An entry is used only while no email has entered or left its folder.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { LruCache } from '../../../../runtime/base/lru-cache.ts';
import type { Call } from '../call.ts';
import type { EmailQuery } from './email-results.ts';

interface ListStart {
  /** The state of the emails when the read began. */
  readonly state: string;
  readonly total: number;
  readonly ids: readonly string[];
}

/** One string takes half the memory of an array. */
type Entry = Omit<ListStart, 'ids'> & { readonly joinedIds: string };

/** About 300,000 ids. */
const cacheBytesMax = 8 * 1024 * 1024;
const entryBytes = 200;
const eventsMax = 300;

const caches = new WeakMap<object, LruCache<string, Entry>>();

function cacheOf({ services: { core } }: Call): LruCache<string, Entry> {
  const weigh = ({ joinedIds }: Entry): number => entryBytes + joinedIds.length;
  const cache = caches.get(core) ?? new LruCache<string, Entry>(cacheBytesMax, { weigh });
  caches.set(core, cache);
  return cache;
}

const keyOf = ({ account, list, collapses }: EmailQuery): string =>
  JSON.stringify([account.mailboxId, account.viewer, list, collapses]);

export function rememberList(call: Call, query: EmailQuery, { state, total, ids }: ListStart): void {
  if (ids.length > 0) cacheOf(call).set(keyOf(query), { state, total, joinedIds: ids.join(' ') });
}

/** Returns at least the first `count` results, or all, with the current state. Null if they are not known. */
export async function recallList(call: Call, query: EmailQuery, count: number): Promise<ListStart | null> {
  const entry = cacheOf(call).get(keyOf(query));
  if (entry === undefined) return null;
  const ids = entry.joinedIds.split(' ');
  if (ids.length < Math.min(count, entry.total)) return null;
  const state = await stateIfUnchanged(call, query, entry);
  if (state === null) return null;
  cacheOf(call).set(keyOf(query), { ...entry, state });
  return { state, total: entry.total, ids };
}

async function stateIfUnchanged({ services: { core }, options }: Call, query: EmailQuery, entry: Entry) {
  const [{ ref, viewer }, list] = [query.account, query.list!];
  // A folder that is being deleted is empty before its events exist.
  const first = await core.query(ref, { kind: 'emailList', viewer, ...list, after: null, limit: 1 }, options);
  if ((query.collapses ? first.totalThreads : first.totalEmails) !== entry.total) return null;
  try {
    const request = { kind: 'emailEvents', viewer, since: entry.state, limit: eventsMax } as const;
    const { events, state, isMore } = await core.query(ref, request, options);
    return isMore || events.some(({ isMoved, folderId }) => isMoved && folderId === list.folderId) ? null : state;
  } catch (error) {
    if (error instanceof OperationError && error.code === 'cannotCalculateChanges') return null;
    throw error;
  }
}
