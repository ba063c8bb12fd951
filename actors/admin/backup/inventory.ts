/**
 * The inventory of a backup: counts and digests of what an operator expects a restore to bring back.
 *
 * A digest is the sum of the hashes of its items, so rows may pass in any order and none is kept. It leaves out what a restore
 * changes on purpose: the next UID, MODSEQs and the state of queued messages. Manifests store the digests, so the items of a topic
 * must never change. Add a new topic instead.
 */
import { hash } from 'node:crypto';
import type { Inventory } from '../../../runtime/backup/repository/protocol.ts';
import type { BackupApplication, BackupRow } from '../../../runtime/backup/source.ts';
import { formatCount } from '../../../runtime/cli/units.ts';
import { decodeRow } from '../../../runtime/codec/row.ts';
import { keyParts, keyspace } from '../../../runtime/store/keys.ts';

type Fields = Readonly<Record<string, unknown>>;

interface Topic {
  readonly name: string;
  /** The kind of actor, and the first part of the row's key within the actor. */
  readonly kind: string;
  readonly row: string;
  /** Returns what identifies the item beside its key, or null if the row does not count. */
  item(value: Fields): readonly unknown[] | null;
}

const bodyHashOf = (holder: unknown): string => (holder as { body: { hash: string } }).body.hash;

const topics: readonly Topic[] = [
  { name: 'accounts', kind: 'account', row: 'f', item: (row) => [row.address, row.mailboxId, row.enabled] },
  { name: 'credentials', kind: 'account', row: 'k', item: (row) => [row.kind, row.hash] },
  { name: 'addresses', kind: 'address', row: 't', item: (row) => [row.target] },
  { name: 'dkimKeys', kind: 'local-domain', row: 'k', item: (row) => [row.privateKeyPem] },
  {
    name: 'folders',
    kind: 'mailbox',
    row: 'f',
    item: (row) => (row.isGone === true ? null : [row.parentId, row.name, row.uidValidity]),
  },
  { name: 'messages', kind: 'mailbox', row: 'm', item: (row) => [row.flags, row.internalDateMs, bodyHashOf(row)] },
  { name: 'queue', kind: 'delivery-domain', row: 'i', item: (row) => [row.recipients, bodyHashOf(row.message)] },
];

const statePrefix = `${keyspace.state}\0`;
const digestBits = 128;

class Total {
  #count = 0;
  #sum = 0n;

  add(item: string | Uint8Array): void {
    this.#count++;
    this.#sum += BigInt(`0x${hash('sha256', item).slice(0, digestBits / 4)}`);
  }

  finish(): Inventory[string] {
    const digest = BigInt.asUintN(digestBits, this.#sum).toString(16);
    return { count: this.#count, digest: digest.padStart(digestBits / 4, '0') };
  }
}

export const inventoryBuilderOf = (application: BackupApplication): InventoryBuilder | RawInventoryBuilder =>
  application === 'library' ? new RawInventoryBuilder() : new InventoryBuilder();

export class InventoryBuilder {
  readonly #totals = topics.map((topic) => ({ topic, total: new Total() }));

  /** Ignores rows that belong to no topic. @throws {CorruptRowError} */
  add(rows: Iterable<BackupRow>): void {
    for (const { key, value } of rows) {
      if (!key.startsWith(statePrefix)) continue;
      const [, , kind, ...own] = keyParts(key);
      const found = this.#totals.find(({ topic }) => topic.kind === kind && topic.row === own[1]);
      const item = found?.topic.item(decodeRow(value).value as Fields) ?? null;
      if (item !== null) found?.total.add(JSON.stringify([own, item]));
    }
  }

  finish(): Inventory {
    return Object.fromEntries(this.#totals.map(({ topic, total }) => [topic.name, total.finish()]));
  }
}

const rawTopics = {
  rows: keyspace.state,
  timers: keyspace.timer,
  notices: keyspace.outbox,
  deadLetters: keyspace.deadLetter,
};

/** The inventory of a library cluster. Its kinds are unknown and a restore changes no row, so the digests cover every byte. */
class RawInventoryBuilder {
  readonly #totals = Object.entries(rawTopics).map(([name, space]) => ({ name, space, total: new Total() }));

  add(rows: Iterable<BackupRow>): void {
    for (const { key, value } of rows) {
      const found = this.#totals.find(({ space }) => key.startsWith(space));
      found?.total.add(Buffer.concat([Buffer.from(key, 'latin1'), value]));
    }
  }

  finish(): Inventory {
    return Object.fromEntries(this.#totals.map(({ name, total }) => [name, total.finish()]));
  }
}

/** Returns one sentence for each topic that differs. Topics that only one side knows come from another version, and are skipped. */
export function inventoryDifferences(expected: Inventory, actual: Inventory): string[] {
  return Object.entries(expected).flatMap(([name, { count, digest }]) => {
    const found = actual[name];
    if (found === undefined) return [];
    if (found.count !== count) return [`${name}: expected ${formatCount(count)}, found ${formatCount(found.count)}.`];
    return found.digest === digest
      ? []
      : [`${name}: the count is right (${formatCount(count)}), but the contents differ.`];
  });
}
