/**
 * Lists the actors of a kind, a page at a time.
 *
 * Guarantees: keys come in order and once each. An actor that exists during the entire listing is among them. A page that lacks a shard
 * fails (`cluster/rpc/scatter-gather.ts`).
 */
import type { Inspect } from '../cluster/rpc/scatter-gather.ts';
import type { Settle } from '../runtime/actor/request.ts';
import { errorData } from '../runtime/base/errors.ts';
import { rowKey } from '../runtime/store/keys.ts';
import type { ActorKind, Actors, ListOptions } from './actor-types.ts';
import { requireOptions } from './arguments.ts';
import { badArgument } from './codes.ts';
import { actorErrorOf } from './errors.ts';
import { refuseInHandler } from './handler-turn.ts';
import { encodeValue } from './values.ts';

export interface KeyPage {
  readonly keys: readonly string[];
  /** The key after which the next page starts, or null at the end. */
  readonly next: string | null;
}

/** Answers with an encoded `KeyPage`. */
export type ListPage = (kind: string, after: string | null, settle: Settle) => void;

/** Checks the arguments of a listing, and returns the function that reads its pages. */
type OpenListing = (kind: ActorKind, after: string | undefined) => (after: string | null) => Promise<KeyPage>;

/** By the `actor` function, which a node, a client and a simulation all have. */
export const listings = new WeakMap<Actors['actor'], OpenListing>();

/** The longest keys, with every character escaped, still fit into one value. */
const pageKeys = 500;

/** Yields the keys of a kind's actors, in the order of their UTF-8 bytes. It throws a transient error rather than skip a shard. */
export function listActors(actors: Actors, kind: ActorKind, options: ListOptions = {}): AsyncIterable<string> {
  refuseInHandler();
  try {
    const open = listings.get(actors?.actor);
    if (open === undefined) throw badArgument('actors', actors, 'a node, a client or a simulation');
    requireOptions(options, ['after']);

    const { after } = options;
    const read = open(kind, after);
    return {
      async *[Symbol.asyncIterator](): AsyncGenerator<string, void> {
        let cursor = after ?? null;
        do {
          const page = await read(cursor);
          yield* page.keys;
          cursor = page.next;
        } while (cursor !== null);
      },
    };
  } catch (error) {
    throw actorErrorOf(error);
  }
}

/** Serves pages from the inspections of a node. */
export const listThrough =
  (inspect: Inspect): ListPage =>
  (kind, after, settle) =>
    void readPage(inspect, kind, after).then(
      (page) => settle({ ok: true, answer: encodeValue(page, 'answer') }),
      (error: unknown) => settle({ ok: false, error: errorData(error) }),
    );

/** The first read fixes the end of the page, so that a long run of deleted actors cannot make the second one time out. */
async function readPage(inspect: Inspect, kind: string, after: string | null): Promise<KeyPage> {
  const query = { kind, after, limit: pageKeys, withTimers: true };
  const stored = (await inspect('actors', { ...query, withUnlisted: true })) as string[];
  const until = stored.at(-1);
  if (until === undefined) return { keys: [], next: null };

  // Nodes before 0.4.0 ignore `until`.
  const end = rowKey([until]);
  const keys = ((await inspect('actors', { ...query, until })) as string[]).filter((key) => rowKey([key]) <= end);
  if (keys.length === pageKeys) return { keys, next: keys.at(-1)! };
  return { keys, next: stored.length === pageKeys ? until : null };
}
