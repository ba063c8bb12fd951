/** Reads a restored data directory back, for `backup verify`: every row is decoded, and every body is compared with its hash. */
import { createHash } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { CorruptRowError, decodeRow } from '../../codec/row.ts';
import { confirmStore } from '../../node/core.ts';
import { bodyInfo, bodyKeysOf, bodyReadBytesMax, readBody } from '../../store/body-rows.ts';
import { openDataDirectory } from '../../store/data-directory.ts';
import { below, keyParts, keyspace, type RowKey, rowKey } from '../../store/keys.ts';
import { openLmdbStore } from '../../store/lmdb-store.ts';
import { KeyRing } from '../../store/sealing/key-ring.ts';
import { openFramedStore } from '../../store/sealing/open-framed-store.ts';
import type { StoreKey } from '../../store/sealing/store-key.ts';
import { type Store, warmed } from '../../store/store.ts';
import { readAhead } from '../../base/concurrency.ts';
import { referencedHash } from '../repository/row-blocks.ts';
import type { BackupRow } from '../source.ts';
import { warmPagesOf } from './batched-store.ts';

export interface StoreCheck {
  readonly clock: Clock;
  /** Receives the intact rows of all actors and of the outboxes. */
  readonly rows: (rows: readonly BackupRow[]) => void;
  /** Called with the size of what was read. It may throw to end the check. */
  readonly read: (bytes: number) => void;
}

const { state, timer, timerName, outbox, outboxHead, inbox, event, deadLetter } = keyspace;
const bodiesAhead = 4;
const rowSpaces = [state, timer, timerName, outbox, outboxHead, inbox, event, deadLetter];

/** Opens the directory with the checks of a node's start. Returns one sentence for each problem. @throws {OperationError} */
export async function checkDirectory(
  path: string,
  check: StoreCheck & { readonly storeKey: StoreKey; readonly random: Random },
): Promise<readonly string[]> {
  const { clock, storeKey, random } = check;
  const ring = new KeyRing(path, storeKey, random);
  // A failed write also rejects, which ends the check.
  const fatal = (): void => undefined;
  const directory = openDataDirectory({ path, clock });
  try {
    const tree = await openLmdbStore({ path: directory.storePath, clock, fatal });
    try {
      const store = await openFramedStore({ tree, directory, ring, clock, fatal });
      await confirmStore(directory, store);
      return await checkStore(store, check);
    } finally {
      await tree.close();
    }
  } finally {
    directory.close();
  }
}

export async function checkStore(store: Store, { clock, rows, read }: StoreCheck): Promise<readonly string[]> {
  const problems: string[] = [];
  // Signals are handled only between turns of the event loop.
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  for (const space of rowSpaces) {
    for await (const page of warmPagesOf(store, below(rowKey([space])))) {
      const intact = page.filter(({ key, value }) => {
        const problem = corruptionOf(() => void decodeRow(value));
        if (problem !== null) problems.push(`Row ${JSON.stringify(keyParts(key))} is corrupt: ${problem}.`);
        return problem === null;
      });
      rows(intact);
      read(page.reduce((bytes, { key, value }) => bytes + key.length + value.byteLength, 0));
      await pause();
    }
  }
  let previous = '';
  for await (const page of warmPagesOf(store, below(rowKey([keyspace.bodyReference])))) {
    const hashes = new Set(page.map(({ key }) => referencedHash(key)));
    hashes.delete(previous);
    for await (const hash of readAhead(hashes, bodiesAhead, (next) => warmBody(store, next))) {
      const problem = corruptionOf(() => read(checkBody(store, hash)));
      if (problem !== null) problems.push(`Message body ${hash} is corrupt: ${problem}.`);
      previous = hash;
    }
    await pause();
  }
  return problems;
}

/** Returns the hash. */
async function warmBody(store: Store, hash: string): Promise<string> {
  let keys: RowKey[] = [];
  // `checkBody` reports a corrupt head.
  corruptionOf(() => {
    const info = bodyInfo(store, hash);
    if (info !== undefined) keys = bodyKeysOf(info, 0, info.sizeBytes);
  });
  await warmed(store, keys);
  return hash;
}

/** Returns the size of the body. @throws {CorruptRowError} */
function checkBody(store: Store, hash: string): number {
  const info = bodyInfo(store, hash);
  if (info === undefined) throw new CorruptRowError('it has a reference but is not stored');
  const digest = createHash('sha256');
  for (let offset = 0; offset < info.sizeBytes; offset += bodyReadBytesMax) {
    digest.update(readBody(store, hash, { offset }, info)!);
  }
  if (digest.digest('base64url') !== hash) throw new CorruptRowError('it does not match its hash');
  return info.sizeBytes;
}

function corruptionOf(read: () => void): string | null {
  try {
    read();
    return null;
  } catch (error) {
    if (error instanceof CorruptRowError) return error.message;
    throw error;
  }
}
