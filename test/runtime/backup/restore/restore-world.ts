/** A node with mail and a queue on the real engine, a backup reader over its store, and the node that is restored from it. */
import assert from 'node:assert/strict';
import { kinds } from '../../../../app/kinds.ts';
import type { BackupReader, RowGap } from '../../../../runtime/backup/repository/protocol.ts';
import type { RestoredStore } from '../../../../runtime/backup/restore/restore-store.ts';
import type { BackupRow, Section } from '../../../../runtime/backup/source.ts';
import { restoreMailStore } from '../../../../app/restore-store.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import { readBody } from '../../../../runtime/store/body-rows.ts';
import { type KeyPart, keyParts, type RowKey } from '../../../../runtime/store/keys.ts';
import type { ReadableStore } from '../../../../runtime/store/layered-store.ts';
import { MemoryStore } from '../../../../runtime/store/memory-store.ts';
import { engineWorld, type EngineWorld, shardCount } from '../../../support/engine-world.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { sampleRecipient } from '../../../support/mail-samples.ts';
import { sampleOutgoing, to } from '../../../support/queue-bench.ts';

type Loose = { readonly kind: string } & Readonly<Record<string, unknown>>;
export const startMs = 1_800_000_000_000;

export function mailOf(text: string) {
  const bytes = new TextEncoder().encode(text);
  const hash = bodyHash(bytes);
  const message = { ...sampleOutgoing({ mailId: text }), body: { hash, sizeBytes: bytes.length } };
  return { message, hash, bodies: [{ hash, bytes }] };
}

export async function ask<T>(world: EngineWorld, kind: string, key: string, command: Loose, text?: string): Promise<T> {
  const asked = world.ask(kind, key, command, text === undefined ? {} : { bodies: mailOf(text).bodies });
  await world.settle();
  assert.ok(asked.outcome?.ok, JSON.stringify(asked.outcome));
  return asked.outcome.answer as T;
}

export const query = <T>(world: EngineWorld, kind: string, key: string, asked: Loose): T =>
  world.query(kind, key, asked) as T;

export async function deliver(world: EngineWorld, text: string, folder = 'INBOX'): Promise<number> {
  const recipient = sampleRecipient({ folder, createsFolder: true, fingerprint: text });
  const command = { kind: 'deliver', message: mailOf(text).message, recipient };
  return (await ask<{ uid: number }>(world, 'mailbox', 'box', command, text)).uid;
}

export const enqueue = (world: EngineWorld, text: string): Promise<unknown> => {
  const command = { kind: 'enqueue', message: mailOf(text).message, recipients: [to('far@example.net')] };
  return ask(world, 'delivery-domain', 'example.net', command, text);
};

/** Commits a message for the mailbox and for a remote domain. Its two notices stay in the outbox. */
export async function acceptWithoutDelivery(world: EngineWorld, text: string): Promise<void> {
  const { message, bodies } = mailOf(text);
  const remote = [{ domain: 'example.net', recipients: [to('late@example.net')] }];
  const command = { kind: 'accept', message, recipients: [sampleRecipient()], remote, outgoing: message };
  world.ask('spool', text, command, { bodies });
  await world.turn();
  await world.commit();
  assert.equal(allRows(world.store).filter(({ key }) => key.startsWith('o')).length, 2);
}

/** ann@example.org has "one", "two" and "three" in INBOX, of which "two" is seen and deleted, and "four" in Work/Old. */
export async function originalWorld(): Promise<EngineWorld> {
  const world = await engineWorld([...kinds.values()], { clock: new FakeClock(startMs) });
  const account = { address: 'ann@example.org', mailboxId: 'box', displayName: '', credential: null };
  await ask(world, 'account', 'ann', { kind: 'create', ...account });
  await ask(world, 'mailbox', 'box', { kind: 'create', accountId: 'ann', quotaBytes: 0 });
  for (const text of ['one', 'two', 'three']) await deliver(world, text);
  await deliver(world, 'four', 'Work/Old');
  const flags = ['\\Seen', '\\Deleted'];
  await ask(world, 'mailbox', 'box', {
    kind: 'setFlags',
    folderId: 1,
    uids: [2],
    mode: 'add',
    flags,
    unchangedSince: null,
  });
  await enqueue(world, 'outbound');
  return world;
}

export const allRows = (store: ReadableStore): BackupRow[] =>
  store.range({ start: '\0' as RowKey, end: '\xff' as RowKey, limit: 100_000 });

export interface Harm {
  readonly bodies?: readonly string[];
  /** Returns true for the rows and references that are lost. */
  readonly rows?: (key: readonly KeyPart[]) => boolean;
}

export function readerOf(store: ReadableStore, harm: Harm = {}): BackupReader {
  const rows = allRows(store).map((row) => ({ ...row, parts: keyParts(row.key) }));
  const isIn = (shard: number, section: Section, [space, second, third]: readonly KeyPart[]): boolean =>
    section === 'rows' ? 'stnopiex'.includes(String(space)) && second === shard : space === 'r' && third === shard;
  const damage = { object: 'packs/1', problem: 'it fails its checksum' };
  const lostHashes = new Set(harm.bodies?.map((text) => mailOf(text).hash));
  const cluster = { clusterId: 'cluster', generation: 1, shardCount, replicas: 3, features: [] };
  const sizes = { bodies: 0, dataBytes: 0, addedBytes: 0 };
  const times = { startedMs: startMs, finishedMs: startMs };
  return {
    summary: { id: 'b1', cluster, programVersion: '1', inventory: {}, omitted: [], ...sizes, ...times },
    async *readRows(shard, section, within): AsyncIterable<readonly BackupRow[] | RowGap> {
      for (const { key, value, parts } of rows.filter((row) => isIn(shard, section, row.parts))) {
        if (within !== undefined && (key < within.start || key >= within.end)) continue;
        yield harm.rows?.(parts) === true ? { ...damage, first: key, last: key } : [{ key, value }];
      }
    },
    async *readBodies(hashes) {
      for (const hash of hashes) {
        yield lostHashes.has(hash) ? { hash, bytes: null, damage } : { hash, bytes: readBody(store, hash)! };
      }
    },
    close: () => Promise.resolve(),
  };
}

export interface Restored extends RestoredStore {
  readonly world: EngineWorld;
  /** The rows before the node started. */
  readonly rows: readonly BackupRow[];
}

export async function restored(reader: BackupReader, afterMs = 60_000, generations = 1): Promise<Restored> {
  const store = new MemoryStore();
  const clock = new FakeClock(startMs + afterMs);
  const result = await restoreMailStore({ reader, store, nowMs: clock.nowMs(), generations });
  const rows = allRows(store);
  const world = await engineWorld([...kinds.values()], { disk: store.disk, clock });
  await pass(world, 1_000);
  return { ...result, world, rows };
}

export async function pass(world: EngineWorld, ms: number): Promise<void> {
  for (let step = 0; step < 10; step++) {
    await world.settle();
    world.clock.advance(ms / 10);
  }
  await world.settle();
  assert.deepEqual(world.fatals, []);
}
