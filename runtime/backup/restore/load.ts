/** Copies the rows, body references and bodies of a backup into a store, unchanged. */
import type { ActorKind } from '../../actor/actor.ts';
import { decodeActorRow } from '../../actor/reader.ts';
import { referenceOps } from '../../store/bodies.ts';
import { bodyOps } from '../../store/body-rows.ts';
import { below, keyParts, keyspace, rowKey } from '../../store/keys.ts';
import type { Store } from '../../store/store.ts';
import type { BackupReader } from '../repository/protocol.ts';
import type { Section } from '../source.ts';
import { type BatchedStore, pagesOf } from './batched-store.ts';
import type { Damage } from './damage.ts';
import { noticeReferences } from './notices.ts';
import type { RestoreSteps } from './protocol.ts';

export interface Loading {
  readonly reader: BackupReader;
  readonly batches: BatchedStore;
  readonly damage: Damage;
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly steps: RestoreSteps;
  /** Called with the size of each page of rows and of each body. */
  readonly loaded: (bytes: number) => void;
}

/** Returns the highest log index in the keys of each shard. */
export async function loadRows(loading: Loading): Promise<readonly number[]> {
  const { reader, batches, damage } = loading;
  const lastIndexes: number[] = [];
  for (let shard = 0; shard < reader.summary.cluster.shardCount; shard++) {
    lastIndexes.push(await loadSection(loading, shard, 'rows'));
    await loadSection(loading, shard, 'references');
    if (damage.lostReferencesOf(shard)) await deriveReferences(loading, shard);
  }
  await batches.flush();
  return lastIndexes;
}

async function loadSection(loading: Loading, shard: number, section: Section): Promise<number> {
  const { reader, batches, damage, loaded } = loading;
  let lastIndex = 0;
  for await (const page of reader.readRows(shard, section)) {
    if ('problem' in page) {
      damage.addGap(shard, section, page);
      continue;
    }
    let bytes = 0;
    for (const { key, value } of page) {
      bytes += key.length + value.byteLength;
      const endsWithIndex = key.startsWith(keyspace.event) || key.startsWith(keyspace.deadLetter);
      if (endsWithIndex) lastIndex = Math.max(lastIndex, keyParts(key).at(-1) as number);
    }
    batches.add(page);
    loaded(bytes);
    await batches.flushIfFull();
  }
  return lastIndex;
}

async function deriveReferences({ batches, kinds, steps }: Loading, shard: number): Promise<void> {
  await batches.flush();
  for (const [name, step] of steps) {
    if (step.bodyOf === undefined) continue;
    for await (const { key, value } of batches.rows(below(rowKey([keyspace.state, shard, name])))) {
      const [, , , actorKey, ...own] = keyParts(key);
      const body = step.bodyOf(own, decodeActorRow(kinds.get(name)!, key, value) as never);
      if (body !== null) batches.add(referenceOps(body.hash, [shard, name, actorKey!, body.tag], true));
    }
  }
  for await (const { hash, owner } of noticeReferences(batches, shard)) batches.add(referenceOps(hash, owner, true));
}

/** Stores every body that has a reference. Returns how many were stored and how many were not. */
export async function loadBodies(loading: Loading): Promise<{ readonly stored: number; readonly missing: number }> {
  const { reader, batches, damage, loaded } = loading;
  let [stored, missing] = [0, 0];
  for await (const body of reader.readBodies(referencedHashes(batches.store))) {
    if (body.bytes === null) {
      damage.addObject(body.damage);
      missing++;
      continue;
    }
    batches.add(bodyOps(body.hash, ++stored, body.bytes));
    loaded(body.bytes.byteLength);
    await batches.flushIfFull();
  }
  await batches.flush();
  return { stored, missing };
}

function* referencedHashes(store: Store): Iterable<string> {
  let previous = '';
  for (const page of pagesOf(store, below(rowKey([keyspace.bodyReference])))) {
    for (const { key } of page) {
      const hash = keyParts(key)[1] as string;
      if (hash !== previous) yield hash;
      previous = hash;
    }
  }
}
