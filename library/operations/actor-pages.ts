/**
 * Reads one page of an actor's committed rows, timers or pending effects, on its leader. It runs no code of the application, so rows
 * keep their stored version. Each item is read by itself, so that large values never block the thread for long.
 */
import { isRowDamaged, notLeader, unknownKind } from '../../runtime/actor/codes.ts';
import { CommittedView, decodeActorRow, type KeyRange, ownParts, spanRange } from '../../runtime/actor/reader.ts';
import { type Clock, timeRangeOf } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { shardId } from '../../runtime/base/ids.ts';
import type { Core } from '../../runtime/node/core.ts';
import { readWithoutBlocking } from '../../runtime/store/cold-reads.ts';
import { after, below, type KeyPart, keyspace, type RowKey, rowKey, statePrefix } from '../../runtime/store/keys.ts';
import { pendingEffect, stateTable } from '../effect-rows.ts';
import { actorErrorOf } from '../errors.ts';
import { shownSchedule } from '../schedule-rows.ts';
import { generationOf, ownTimerName, rowTableOf, timerSpans } from '../generations.ts';
import { type StoredRow, timerPayload } from '../handler-turn.ts';
import { decodeValue } from '../values.ts';

export type Section = 'rows' | 'timers' | 'effects';

export interface PageRequest {
  readonly shard: number;
  readonly kind: string;
  readonly key: string;
  readonly section: Section;
  /** The `next` of the page before. */
  readonly after: string | null;
  readonly limit: number;
}

export interface ActorPage {
  /** As JSON, because the codec between nodes does not keep every property name. */
  readonly items: readonly string[];
  readonly next: string | null;
}

/** A page ends with the item that exceeds this. */
const pageCharactersMax = 512 * 1024;
const itemsPerPause = 50;

interface SectionReader {
  readonly range: (actor: readonly KeyPart[], generation: number) => KeyRange;
  /** The fields that come from the key, which a corrupt row still has. */
  readonly identity: (parts: KeyPart[]) => object;
  readonly content: (value: unknown, parts: KeyPart[], view: CommittedView) => object;
}

const readers: Readonly<Record<Section, SectionReader>> = {
  rows: {
    range: (actor, generation) => below(rowKey([keyspace.state, ...actor, rowTableOf(generation)])),
    identity: (parts) => ({ key: parts.slice(1) }),
    content: (row) => ({ version: (row as StoredRow)[0], value: decodeValue((row as StoredRow)[1]) }),
  },
  timers: {
    range: (actor, generation) =>
      spanRange(
        rowKey([keyspace.timerName, ...actor]),
        generation === 0 ? [null, null] : timerSpans(generation, generation + 1)[0]!,
      ),
    identity: ([name]) => ({ name: ownTimerName(name as string) }),
    content: (dueMs, [name], view) => ({
      dueMs,
      payload: timerPayload(view, name as string),
      schedule: shownSchedule(view, name as string),
    }),
  },
  effects: {
    range: (actor) => below(rowKey([keyspace.state, ...actor, stateTable])),
    identity: ([, idempotencyKey]) => ({ idempotencyKey }),
    content(_row, [, id], view) {
      const effect = pendingEffect(view, id as string);
      const error = effect.lastError && actorErrorOf(new OperationError(effect.lastError));
      return { ...effect, lastError: error && { code: error.code, message: error.message, data: error.data } };
    },
  },
};

const withBytes = (_name: string, value: unknown): unknown =>
  value instanceof Uint8Array ? { $base64: Buffer.from(value).toString('base64') } : value;

/** @throws {OperationError} `notLeader`, `unknownActorKind` */
export async function readPage({ engine, store, log }: Core, clock: Clock, request: PageRequest): Promise<ActorPage> {
  const { key, section, limit } = request;
  const shard = shardId(request.shard);
  const kind = engine.kinds.get(request.kind);
  if (kind === undefined) throw unknownKind(request.kind);

  const reader = readers[section];
  const actor = [shard, kind.kind, key];
  const view = new CommittedView({
    kind,
    key,
    prefix: statePrefix(shard, kind.kind, key),
    store,
    time: timeRangeOf(clock),
    principal: { kind: 'operator', id: 'local' },
    rowsReadMax: Number.POSITIVE_INFINITY,
  });

  const generation = await readWithoutBlocking('admin', () => generationOf(view));
  const all = reader.range(actor, generation);

  const itemFrom = (start: RowKey): { readonly at: RowKey; readonly item: object } | undefined => {
    if (!log.serves(shard)) throw notLeader();
    const [row] = store.range({ start, end: all.end, limit: 1 });
    if (row === undefined) return undefined;

    // The library's own timers are "$" and a letter, so one seek skips all of them.
    const parts = ownParts(row.key);
    if (section === 'timers' && generation === 0 && /^\$[a-z]/.test(parts[0] as string)) {
      return itemFrom(rowKey([keyspace.timerName, ...actor, '%']));
    }

    try {
      const content = reader.content(decodeActorRow(kind, row.key, row.value), parts, view);
      return { at: row.key, item: { ...reader.identity(parts), ...content } };
    } catch (error) {
      if (!isRowDamaged(error)) throw error;
      return { at: row.key, item: { ...reader.identity(parts), isCorrupt: true } };
    }
  };

  // A cursor is the rest of a key, so it cannot leave the section.
  const items: string[] = [];
  let start = (all.start + Buffer.from(request.after ?? '', 'hex').toString('latin1')) as RowKey;
  for (let characters = 0; ;) {
    const found = await readWithoutBlocking('admin', () => itemFrom(start));
    if (found === undefined) return { items, next: null };
    if (items.length === limit || characters > pageCharactersMax)
      return { items, next: Buffer.from(start.slice(all.start.length), 'latin1').toString('hex') };

    items.push(JSON.stringify(found.item, withBytes));
    characters += items.at(-1)!.length;
    start = after(found.at);
    if (items.length % itemsPerPause === 0) await new Promise<void>((resolve) => clock.soon(resolve));
  }
}
