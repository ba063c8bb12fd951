/**
 * The payload of a data entry: the engine's write set, and the packed bytes that are stored and sent.
 *
 * Guarantees: a payload is packed at most once, however many followers receive it. One from disk or from a peer is validated
 * before it is applied.
 * Leaves to others: bodies (`../bodies/body-stager.ts`), retaining entries (`../hosted-group.ts`).
 */
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import type { BodyHold, WriteSet } from '../../../runtime/actor/log.ts';
import { crc32 } from '../../../runtime/codec/checksum.ts';
import { pack, unpackShared } from '../../../runtime/codec/codec.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import { keyBytesMax } from '../../../runtime/store/check-ops.ts';
import { originalSize } from '../../../runtime/store/compression/compressed-body.ts';
import { keyspace } from '../../../runtime/store/keys.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { isStoredValue, opsOf, type StoredOps, storedOps } from './stored-ops.ts';

const noBodies: readonly BodyAttachment[] = [];
const noHashes: readonly string[] = [];
/** The owner key of a body is shard, kind, actor key and tag. A key longer than this limit is malformed. */
const ownerPartsMax = 8;
/**
 * The keyspaces that entries may write, each below `[keyspace, shard]`. All others belong to the host. A snapshot of a shard
 * contains exactly these, in this order.
 */
export const entryKeyspaces = [
  keyspace.state,
  keyspace.timer,
  keyspace.timerName,
  keyspace.outbox,
  keyspace.outboxHead,
  keyspace.inbox,
  keyspace.dedup,
  keyspace.event,
  keyspace.deadLetter,
  keyspace.term,
];
const writable = new Set<string>(entryKeyspaces);

export type PayloadParts = readonly [rows: StoredOps, holds: readonly BodyHold[]];

export class Payload {
  readonly timeMs: number;
  readonly rows: readonly StoreOp[];
  readonly holds: readonly BodyHold[];
  /** All bodies that must be on this node before it accepts the entry. */
  readonly hashes: readonly string[];
  /** The bodies that the entry carries itself, held until they are durable. */
  bodies: readonly BodyAttachment[];
  /** Row bytes, as counted against limits. */
  readonly rowBytes: number;
  /** False on a witness, which keeps no rows or bodies. */
  readonly isWhole: boolean;
  #packed: Uint8Array | undefined;
  #sum = 0;

  constructor(
    writeSet: Pick<WriteSet, 'timeMs' | 'rows' | 'holds' | 'bodies'>,
    hashes: readonly string[],
    packed?: Uint8Array,
    sum = 0,
    isWhole = true,
  ) {
    this.isWhole = isWhole;
    this.timeMs = writeSet.timeMs;
    this.rows = writeSet.rows;
    this.holds = writeSet.holds;
    this.bodies = writeSet.bodies;
    this.hashes = hashes;
    this.rowBytes = packed?.byteLength ?? bytesOfRows(this.rows);
    this.#packed = packed;
    this.#sum = sum;
  }

  /** The unpacked form, stored when the group has no other member. The checksum of the batch row covers it. */
  get parts(): PayloadParts {
    return [storedOps(this.rows), this.holds];
  }

  get isPacked(): boolean {
    return this.#packed !== undefined;
  }

  get packed(): Uint8Array {
    if (this.#packed === undefined) {
      this.#packed = pack(this.parts);
      this.#sum = crc32(this.#packed);
    }
    return this.#packed;
  }

  /** CRC-32 of the packed bytes. */
  get sum(): number {
    if (this.#packed === undefined) void this.packed;
    return this.#sum;
  }

  /** Returns the bytes of the bodies that travel with the entry. */
  inlineBytes(bodyBytesMax: number): number {
    let bytes = 0;
    for (const body of this.bodies) if (body.bytes.byteLength <= bodyBytesMax) bytes += body.bytes.byteLength;
    return bytes;
  }

  /** Counts compressed bodies at their original size, because a store may need them in that form. */
  get bodyBytes(): number {
    let bytes = 0;
    for (const body of this.bodies) bytes += originalSize(body);
    return bytes;
  }
}

/** Creates the payload for a turn that ran on this node. */
export function payloadOf(writeSet: WriteSet): Payload {
  return new Payload(writeSet, namedBodies(writeSet));
}

function bytesOfRows(rows: readonly StoreOp[]): number {
  let bytes = 0;
  for (const { key, value } of rows) bytes += key.length + (value?.byteLength ?? 0);
  return bytes;
}

const nothing = new Uint8Array(0);

/** Creates the empty payload that a witness keeps. */
export function headOnly(timeMs: number, sum: number): Payload {
  return new Payload({ timeMs, rows: [], holds: [], bodies: noBodies }, noHashes, nothing, sum, false);
}

/**
 * Validates and unpacks a payload from disk or from a peer.
 * @throws {CorruptRowError} if the checksum or the structure is wrong
 */
export function readPayload(
  packed: Uint8Array | PayloadParts,
  of: { readonly timeMs: number; readonly sum: number; readonly hashes: readonly string[] },
  bodies: readonly BodyAttachment[] = noBodies,
): Payload {
  if (!(packed instanceof Uint8Array)) return payloadOfParts(packed, of, bodies);
  if (crc32(packed) !== of.sum) throw new CorruptRowError('the checksum of an entry does not match its bytes');
  let value: unknown;
  try {
    value = unpackShared(packed);
  } catch (cause) {
    throw new CorruptRowError('an entry with a valid checksum cannot be decoded', { cause });
  }
  return payloadOfParts(value, of, bodies, packed);
}

function payloadOfParts(
  value: unknown,
  { timeMs, sum, hashes }: { readonly timeMs: number; readonly sum: number; readonly hashes: readonly string[] },
  bodies: readonly BodyAttachment[],
  packed?: Uint8Array,
): Payload {
  if (!Array.isArray(value) || !isStoredOps(value[0]) || !isHolds(value[1])) {
    throw new CorruptRowError('an entry with a valid checksum is not a write set');
  }
  return new Payload({ timeMs, rows: storable(opsOf(value[0])), holds: value[1], bodies }, hashes, packed, sum);
}

/**
 * Drops rows whose keys are too long for the store. Early versions committed such rows, for example for a folder name of 2,000
 * bytes. Treating the entry as corrupt would stop the shard permanently, so every replica applies it without those rows.
 */
function storable(ops: readonly StoreOp[]): readonly StoreOp[] {
  return ops.every(({ key }) => key.length <= keyBytesMax) ? ops : ops.filter(({ key }) => key.length <= keyBytesMax);
}

function isStoredOps(value: unknown): value is StoredOps {
  if (!Array.isArray(value) || value.length % 2 !== 0) return false;
  for (let at = 0; at < value.length; at += 2) {
    const key: unknown = value[at];
    if (typeof key !== 'string' || key.length < 3) return false;
    if (!writable.has(key.charAt(0)) || key.charAt(1) !== '\0') return false;
    if (!isStoredValue(value[at + 1])) return false;
  }
  return true;
}

function isHolds(value: unknown): value is readonly BodyHold[] {
  return (
    Array.isArray(value) &&
    value.every((hold: unknown) => {
      if (typeof hold !== 'object' || hold === null) return false;
      const { hash, owner, held } = hold as Record<string, unknown>;
      if (typeof hash !== 'string' || typeof held !== 'boolean') return false;
      return Array.isArray(owner) && owner.length <= ownerPartsMax && owner.every(isKeyPart);
    })
  );
}

const isKeyPart = (part: unknown): boolean => typeof part === 'string' || typeof part === 'number';

function namedBodies({ bodies, holds }: WriteSet): readonly string[] {
  if (bodies.length === 0 && holds.length === 0) return noHashes;
  const hashes = new Set(bodies.map(({ hash }) => hash));
  for (const { hash, held, isCovered } of holds) if (held && isCovered !== true) hashes.add(hash);
  return [...hashes];
}
