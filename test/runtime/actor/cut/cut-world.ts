/** A single-node engine with an actor that writes whatever a test asks for, and a backup source on top of it. */
import assert from 'node:assert/strict';
import { type ActorKind, type BodyRef, defineActor } from '../../../../runtime/actor/actor.ts';
import { backedUpKeyspaces } from '../../../../runtime/actor/cut/cut-rows.ts';
import type { Outcome } from '../../../../runtime/actor/request.ts';
import { shardOf } from '../../../../runtime/actor/shard.ts';
import { type CutCore, cutSource } from '../../../../runtime/backup/cut-source.ts';
import type { BackupSource, Section } from '../../../../runtime/backup/source.ts';
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { storedBodyMethods } from '../../../../runtime/node/stored-bodies.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import { readBody } from '../../../../runtime/store/body-rows.ts';
import { compressChunk, isWorthCompressing } from '../../../../runtime/store/compression/chunk-codec.ts';
import { keyParts, keyspace, type RowKey } from '../../../../runtime/store/keys.ts';
import { type EngineWorld, engineWorld, shardCount } from '../../../support/engine-world.ts';

export interface Change {
  readonly kind: 'change';
  readonly put?: readonly (readonly [name: string, value: unknown])[];
  readonly delete?: readonly string[];
  readonly hold?: readonly BodyRef[];
  readonly release?: readonly BodyRef[];
  /** The key of an actor that is told to count one more notice. */
  readonly tell?: string;
}

interface TableProtocol {
  command: Change;
  query: { readonly kind: 'notices' };
  notice: { readonly kind: 'count' };
  answers: object;
}

const tables = defineActor<TableProtocol>('table');

const table: ActorKind<TableProtocol> = {
  kind: tables.kind,
  rowVersion: 1,
  isDerivedRow: ([name]) => name === 'derived',
  runsOnFullDisk: () => true,
  command(turn, change) {
    for (const [name, value] of change.put ?? []) turn.put([name], value);
    for (const name of change.delete ?? []) turn.delete([name]);
    for (const body of change.hold ?? []) turn.holdBody(body, 'tag');
    for (const body of change.release ?? []) turn.releaseBody(body.hash, 'tag');
    if (change.tell !== undefined) turn.tell(tables.ref(change.tell), { kind: 'count' });
    return null;
  },
  query: (view) => view.get(['notices']) ?? 0,
  notice: (turn) => turn.put(['notices'], (turn.get<number>(['notices']) ?? 0) + 1),
};

export const shardOfTable = (key: string): number => shardOf(tables.kind, key, shardCount);

export function bodyOf(text: string): BodyRef & { readonly bytes: Uint8Array } {
  const bytes = Buffer.from(text);
  return { hash: bodyHash(bytes), sizeBytes: bytes.byteLength, bytes };
}

/** Rows as `key -> value in hex`, in the order in which they were read. */
export type Rows = [RowKey, string][];

export class CutWorld {
  readonly world: EngineWorld;
  readonly source: BackupSource;

  private constructor(world: EngineWorld) {
    this.world = world;
    this.source = cutSource(coreOf(world), world.clock);
  }

  static async open(options: Parameters<typeof engineWorld>[1] = {}): Promise<CutWorld> {
    return new CutWorld(await engineWorld([table], options));
  }

  /** Runs the engine until the call has settled. */
  async run<T>(call: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    const settled = (): void => void (state.isSettled = true);
    call.then(settled, settled);
    for (let round = 0; !state.isSettled; round++) {
      assert.ok(round < 10_000, 'the call settles');
      this.world.clock.advance(1);
      await this.world.settle();
    }
    assert.deepEqual(this.world.fatals, []);
    return call;
  }

  /** Starts a change, and commits nothing. */
  start(key: string, change: Omit<Change, 'kind'>): { readonly outcome: Outcome | undefined } {
    const bodies = (change.hold ?? []) as ReturnType<typeof bodyOf>[];
    return this.world.ask(tables.kind, key, { kind: 'change', ...change }, { bodies });
  }

  async change(key: string, change: Omit<Change, 'kind'>): Promise<void> {
    const asked = this.start(key, change);
    await this.world.settle();
    assert.deepEqual(asked.outcome, { ok: true, answer: null });
  }

  async advance(ms: number, stepMs = 100): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      this.world.clock.advance(stepMs);
      await this.world.settle();
    }
  }

  notices(key: string): unknown {
    return this.world.query(tables.kind, key, { kind: 'notices' });
  }

  /** Reads the whole cut. `betweenPages` runs after each page that is not the last. */
  async read(cutId: string, betweenPages?: () => Promise<void>): Promise<Rows> {
    const rows: Rows = [];
    for (let shard = 0; shard < shardCount; shard++) {
      for (const section of ['rows', 'references'] satisfies Section[]) {
        for (let cursor: string | null = null; ; await betweenPages?.()) {
          const page = await this.source.readRows(cutId, shard, section, cursor);
          assert.deepEqual(page.corrupt, []);
          for (const { key, value } of page.rows) rows.push([key, Buffer.from(value).toString('hex')]);
          cursor = page.next;
          if (cursor === null) break;
        }
      }
    }
    return rows;
  }

  /** Returns what `read` must return for a cut that is made now. It reads the store directly. */
  liveRows(): Rows {
    const rows = this.#allRows().filter(({ parts }) => !isOfCut(parts));
    return Array.from({ length: shardCount }, (_, shard) => [
      ...rows.filter(({ parts }) => backedUpKeyspaces.includes(parts[0] as string) && parts[1] === shard),
      ...rows.filter(({ parts }) => parts[0] === keyspace.bodyReference && parts[2] === shard),
    ]).flatMap((ofShard) => ofShard.map(({ key, hex }): Rows[number] => [key, hex]));
  }

  /** Counts the before-images and the body references of all cuts. */
  leftovers(): number {
    return this.#allRows().filter(({ parts }) => isOfCut(parts) && parts[4] !== 'cut').length;
  }

  #allRows(): { key: RowKey; parts: unknown[]; hex: string }[] {
    return this.world.store
      .range({ start: 'e' as RowKey, end: 'y' as RowKey, limit: 1_000_000 })
      .map(({ key, value }) => ({ key, parts: keyParts(key), hex: Buffer.from(value).toString('hex') }));
  }
}

const isOfCut = (parts: readonly unknown[]): boolean => parts[parts[0] === keyspace.bodyReference ? 3 : 2] === 'cut';

function coreOf({ engine, store }: EngineWorld): CutCore {
  let seq = 0;
  const facts = { clusterId: 'c', generation: 1, shardCount, replicas: 1, features: [] };
  const getContent = (key: RowKey) => {
    const chunk = store.get(key);
    return chunk !== undefined && isWorthCompressing(chunk) ? { codec: 1, bytes: compressChunk(chunk) } : undefined;
  };
  const methods = new Map(storedBodyMethods(store, { getContent }));
  const promised = (call: (settle: (outcome: Outcome) => void) => void): Promise<never> =>
    new Promise((resolve, reject) =>
      call((outcome) => (outcome.ok ? resolve(outcome.answer as never) : reject(new OperationError(outcome.error)))),
    );
  return {
    shardCount,
    ask: ({ kind, key }, command, { principal }) => {
      const request = { kind, key, command, principal, settledBelow: 0, trace: '', bodies: [], timeoutMs: 30_000 };
      return promised((settle) => engine.ask({ ...request, id: { caller: 'backup', seq: ++seq } }, settle));
    },
    query: ({ kind, key }, query, { principal }) =>
      promised((settle) => engine.query({ kind, key, query, principal }, settle)),
    inspect: (topic, argument) => Promise.resolve(methods.get(topic)?.(argument) ?? facts),
    readBody(hash) {
      const bytes = readBody(store, hash);
      return bytes === undefined ? Promise.reject(refused('bodyMissing', 'missing')) : Promise.resolve(bytes);
    },
  };
}
