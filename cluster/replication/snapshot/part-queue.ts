/**
 * Holds the received parts of one snapshot until their bodies are here, and writes them in order.
 *
 *     received -> bodies looked up -> the missing ones fetched, for several parts at once -> written -> durable
 *
 * Guarantees: a reference is written only if its body is here, is in the object store, or is on no other node either. A body that is
 * already here is not fetched, unless a check finds it corrupt.
 * Leaves to others: requesting parts and recording the position (`snapshot-receiver.ts`).
 */
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import { isCovered, isCoveredKind, locationKey } from '../../../runtime/store/body-locations.ts';
import { bodyHeadKey } from '../../../runtime/store/body-rows.ts';
import type { RowKey } from '../../../runtime/store/keys.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import type { StoredRow } from '../../../runtime/store/store.ts';
import { findCorrupt } from '../bodies/body-chunks.ts';
import type { BodyStager } from '../bodies/body-stager.ts';
import type { Checkpoints } from '../log/checkpoints.ts';
import type { PendingBatch } from '../log/pending-batch.ts';
import type { CopyPart } from '../wire/wire.ts';
import type { BulkScheduler } from './bulk-scheduler.ts';
import { partBytesMax, partsPerBatch, type Reference, referenceOf } from './snapshot-parts.ts';

/** The parts whose bodies are fetched at once. After a crash, those bodies are fetched again. */
const fetchedPartsMax = 10;
/** A reference brings the head and the bytes of its body with it. */
const rowsPerReference = 3;

interface Item extends Pick<CopyPart, 'next' | 'end'> {
  readonly rows: readonly StoredRow[];
  readonly references: readonly Reference[];
  readonly bytes: number;
  /** The bodies that have not arrived. Null until they are looked up. */
  lacking: Set<string> | null;
}

export interface PartQueueOptions {
  readonly store: ReadableStore;
  readonly bodies: BodyTracker;
  readonly staging: BodyStager;
  readonly gathering: PendingBatch;
  readonly scheduler: BulkScheduler;
  readonly checkpoints: Pick<Checkpoints, 'whenCaughtUp' | 'snapshotWritten'>;
}

interface Snapshot {
  /** True if bodies that are already here must be read before they count. */
  readonly checksBodies: boolean;
  readonly isCurrent: () => boolean;
  readonly want: (hashes: readonly string[]) => void;
  /** Called when a part is in the pending batch. */
  readonly written: (part: Pick<CopyPart, 'next' | 'end'>, references: number) => void;
}

export class PartQueue {
  readonly #o: PartQueueOptions;
  readonly #snapshot: Snapshot;
  readonly #items: Item[] = [];
  /** Written, and not durable yet. */
  readonly #writing: Item[] = [];
  /** Bodies that no other node has. A later entry releases them. */
  readonly #gone = new Set<string>();
  #isBusy = false;

  constructor(options: PartQueueOptions, snapshot: Snapshot) {
    this.#o = options;
    this.#snapshot = snapshot;
  }

  get length(): number {
    return this.#items.length;
  }

  get bytes(): number {
    return bytesOf(this.#items);
  }

  get last(): Pick<CopyPart, 'next' | 'end'> | undefined {
    return this.#items.at(-1);
  }

  add({ rows: flat, next, end }: CopyPart, bytes: number): void {
    const rows: StoredRow[] = [];
    const references: Reference[] = [];
    for (let at = 0; at < flat.length; at += 2) {
      const key = flat[at] as RowKey;
      const reference = referenceOf(key);
      if (reference === null) rows.push({ key, value: flat[at + 1] as Uint8Array });
      else references.push(reference);
    }
    this.#items.push({ rows, references, next, end, bytes, lacking: references.length === 0 ? new Set() : null });
    this.#advance();
  }

  lacks(hash: string): boolean {
    return this.#items.some(({ lacking }) => lacking?.has(hash) === true);
  }

  /** Called when a body is here, or will not come. */
  arrived(hash: string, isHere: boolean): void {
    for (const { lacking } of this.#items) {
      if (lacking?.delete(hash) !== true) continue;
      if (!isHere) this.#gone.add(hash);
      if (lacking.size === 0) this.#advance();
    }
  }

  /** Asks for the missing bodies again, and keeps those that have arrived from expiring. */
  refresh(): void {
    for (const { references, lacking } of this.#items) {
      if (lacking === null) return;
      for (const { hash } of references) this.#o.staging.keep(hash);
      if (lacking.size > 0) this.#snapshot.want([...lacking]);
    }
  }

  #advance(): void {
    const [first] = this.#items;
    if (this.#isBusy || first === undefined || !this.#snapshot.isCurrent()) return;
    const hasRoom = this.#writing.length < partsPerBatch && bytesOf(this.#writing) < 2 * partBytesMax;
    if (first.lacking?.size === 0 && hasRoom) {
      this.#isBusy = true;
      return this.#o.checkpoints.whenCaughtUp(() => this.#lookUp(first, true));
    }

    const at = this.#items.findIndex(({ lacking }) => lacking === null);
    if (at < 0 || at >= fetchedPartsMax) return;
    // Earlier rows say which bodies are in the object store, so they must be readable first.
    if ([...this.#writing, ...this.#items.slice(0, at)].some(({ rows }) => rows.length > 0)) return;
    const item = this.#items[at]!;
    this.#isBusy = true;
    if (!this.#snapshot.checksBodies) return this.#lookUp(item, false);
    findCorrupt(this.#o, [...new Set(item.references.map(({ hash }) => hash))], (corrupt) => {
      for (const hash of corrupt) this.#o.staging.corrupt.add(hash);
      this.#lookUp(item, false);
    });
  }

  /** A part is looked up again in the step that writes it, because a body may have been swept while it waited. */
  #lookUp(item: Item, writes: boolean): void {
    const keysOf = ({ hash, owner }: Reference): RowKey[] => [bodyHeadKey(hash), locationKey(owner[0] as number, hash)];
    this.#o.scheduler.read({
      ...(writes ? {} : { rows: () => item.references.flatMap(keysOf) }),
      read: () => item.references.filter((reference) => this.#isLacking(reference)).map(({ hash }) => hash),
      done: (lacking) => {
        if (!this.#snapshot.isCurrent()) return;
        item.lacking = new Set(lacking);
        if (lacking.length > 0) this.#snapshot.want(lacking);
        else if (writes) this.#write(item);
        this.#isBusy = false;
        this.#advance();
      },
    });
  }

  #isLacking({ hash, owner }: Reference): boolean {
    const { store, bodies, staging } = this.#o;
    const isStored = bodies.has(hash) && !staging.corrupt.has(hash);
    // A location that has changed since its row was read did so in an entry after the base, which has the bytes.
    return !(isStored || staging.isWhole(hash) || this.#gone.has(hash) || isCovered(store, hash, owner));
  }

  #write(item: Item): void {
    const { gathering, scheduler, checkpoints } = this.#o;
    for (const row of item.rows) gathering.row(row);
    for (const reference of item.references) this.#hold(reference);
    scheduler.spend(item.rows.length + rowsPerReference * item.references.length);
    checkpoints.snapshotWritten(item.bytes);

    this.#items.shift();
    this.#writing.push(item);
    gathering.whenDurable(() => {
      this.#writing.shift();
      this.#advance();
    });
    this.#snapshot.written(item, item.references.length);
  }

  #hold({ hash, owner }: Reference): void {
    const { store, gathering, staging, bodies } = this.#o;
    if (isCovered(store, hash, owner)) gathering.add(bodies.hold(hash, owner, true));
    else if (staging.isWhole(hash)) gathering.add([...staging.claim(hash), ...bodies.hold(hash, owner)]);
    else if (!this.#gone.has(hash) || bodies.has(hash)) gathering.add(bodies.holdAgain(hash, owner));
    else if (isCoveredKind(owner[1])) {
      // The body may have been tiered instead of deleted. Without the reference, this replica would later retire its location.
      // The copied rows cannot rule that out, because tiering may have been turned on since they were read.
      gathering.add(bodies.hold(hash, owner, true));
    }
  }
}

const bytesOf = (items: readonly Item[]): number => items.reduce((sum, { bytes }) => sum + bytes, 0);
