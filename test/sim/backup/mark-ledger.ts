/**
 * The rows of each shard at each of its marks, taken from the leader's store and its uncommitted entries. A backup must equal them
 * byte for byte. No before-image is involved.
 */
import type { BackupRow } from '../../../runtime/backup/source.ts';
import { decodeIfIntact } from '../../../runtime/actor/damaged-rows.ts';
import type { ShardId } from '../../../runtime/base/ids.ts';
import { decodeRow } from '../../../runtime/codec/row.ts';
import { referenceOps } from '../../../runtime/store/bodies.ts';
import { below, type KeyPart, keyParts, type RowKey, rowKey } from '../../../runtime/store/keys.ts';
import type { SimNode } from '../../../library/simulator/sim-node.ts';
import type { AppendedEntry } from '../../../library/simulator/watched-log.ts';
import type { SimBackup } from './backup-client.ts';

type Rows = ReadonlyMap<RowKey, Uint8Array>;

const spaces = ['s', 't', 'n', 'o', 'p', 'i', 'e', 'x'];
/** A backup omits the stored replies to commands, and the term index, which the restored node builds again. */
const omittedSpaces: readonly KeyPart[] = ['d', 'k'];
const allRows = 1_000_000;

export const cutStateKey = (shard: number): RowKey => rowKey(['s', shard, 'cut', 'shard', 'cut']);

export class MarkLedger {
  readonly #uncommitted = new WeakMap<SimNode, Map<ShardId, AppendedEntry[]>>();
  /** By cut and shard. There are several if an attempt failed, or if a leader lost its mark in a failover. */
  readonly #marks = new Map<string, { readonly attempt: number; readonly rows: Rows }[]>();

  appended(node: SimNode, shard: ShardId, appended: AppendedEntry): void {
    const ofNode = this.#uncommitted.get(node) ?? new Map<ShardId, AppendedEntry[]>();
    const committed = node.log.committedIndex(shard);
    const entries = [...(ofNode.get(shard) ?? []), appended].filter(
      ({ term, index }) => term === appended.term && index > committed,
    );
    this.#uncommitted.set(node, ofNode.set(shard, entries));
    const row = appended.writeSet.rows.find(({ key }) => key === cutStateKey(shard))?.value;
    if (row == null) return;
    const { cutId, attempt, phase } = decodeRow(row).value as { cutId: string; attempt: number; phase: string };
    if (phase !== 'marked') return;
    const name = `${cutId} ${shard}`;
    this.#marks.set(name, [...(this.#marks.get(name) ?? []), { attempt, rows: rowsOf(node, shard, entries) }]);
  }

  /** Returns the first difference between a backup and the marks of its cut, or null. */
  whatDiffers({ cutId, shards }: SimBackup): string | null {
    for (const [shard, { rows, references }] of shards.entries()) {
      if (!isAscending(rows) || !isAscending(references)) return `the keys of shard ${shard} do not ascend`;
      const marks = this.#marks.get(`${cutId} ${shard}`) ?? [];
      const last = Math.max(...marks.map(({ attempt }) => attempt));
      const found = marks.flatMap((mark) =>
        mark.attempt === last ? [differs([...rows, ...references], mark.rows)] : [],
      );
      if (!found.includes(null)) return `shard ${shard} differs from its mark: ${found[0] ?? 'it has none'}`;
    }
    return null;
  }
}

function rowsOf({ store }: SimNode, shard: ShardId, uncommitted: readonly AppendedEntry[]): Rows {
  const prefixes = [...spaces.map((space) => rowKey([space, shard])), rowKey(['r'])];
  const stored = prefixes.flatMap((prefix) => store.range({ ...below(prefix), limit: allRows }));
  const pending = uncommitted.flatMap(({ writeSet: { rows, holds } }) => [
    ...rows,
    ...holds.flatMap(({ hash, owner, held }) => referenceOps(hash, owner, held)),
  ]);
  const rows = new Map<RowKey, Uint8Array>();
  for (const { key, value } of [...stored, ...pending]) {
    const parts = keyParts(key);
    const [owner, kind] = parts.slice(parts[0] === 'r' ? 2 : 1);
    if (owner !== shard || kind === 'cut' || kind === 'tiering' || omittedSpaces.includes(parts[0]!)) continue;
    if (value === null) rows.delete(key);
    else rows.set(key, Uint8Array.from(value));
  }
  return rows;
}

function differs(backup: readonly BackupRow[], mark: Rows): string | null {
  const name = (key: RowKey): string => `row ${keyParts(key).join(' ')}`;
  for (const { key, value } of backup) {
    const marked = mark.get(key);
    if (marked === undefined) return `${name(key)} was added later`;
    // The leader's copy may have had a flipped bit.
    const isIntact = decodeIfIntact(marked, () => undefined) !== undefined;
    if (isIntact && !Buffer.from(marked).equals(value)) return `${name(key)} has a later value`;
  }
  const keys = new Set(backup.map(({ key }) => key));
  const missing = [...mark.keys()].find((key) => !keys.has(key));
  return missing === undefined ? null : `${name(missing)} is missing`;
}

const isAscending = (rows: readonly BackupRow[]): boolean =>
  rows.every(({ key }, i) => i === 0 || rows[i - 1]!.key < key);
