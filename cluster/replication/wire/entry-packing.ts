/**
 * Packs entries into an append message and unpacks them.
 *
 * A small body that an entry introduces travels with it. A body that the entry only references (a message moved between
 * folders) is usually on the follower already; otherwise the follower fetches it (`../bodies/body-fetcher.ts`). Small bodies
 * are sent even if the follower has them from another shard's entry. That wastes about 10 KiB for a message delivered to two
 * shards, and saves a round trip for every message.
 *
 * The node that sent the command still has its bodies, of any size. It gets the entry without them, and adds its own.
 */
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import { type LogIndex, logIndex, type NodeId, term } from '../../../runtime/base/ids.ts';
import { verifyBody } from '../../../runtime/store/body-hash.ts';
import { verifiedChecksum } from '../../../runtime/store/compression/compressed-body.ts';
import type { Entry, Position } from '../../raft/protocol.ts';
import { kindNumber, kindOf } from '../log/batch.ts';
import { frameRefused } from '../codes.ts';
import type { EntryCache } from '../log/entry-cache.ts';
import type { HostedGroup } from '../hosted-group.ts';
import { headOnly, type Payload, readPayload } from '../log/payload.ts';
import type { WireEntries, WireEntry } from './wire.ts';

export interface PackedEntries extends WireEntries {
  readonly bytes: number;
  /** False if another follower needs other bodies. */
  readonly suitsAll: boolean;
}

export type FindBody = (hash: string) => BodyAttachment | undefined;

/** The most body bytes in one append. The follower fetches the rest. */
const appendBodyBytesMax = 2 * 1024 * 1024;

/** Returns null if an entry cannot be read back, or has been replaced since the core built the message. */
export function encodeEntries(
  group: HostedGroup,
  heads: readonly Entry[],
  of: {
    readonly to: NodeId;
    readonly cache: EntryCache;
    readonly bodyInlineBytesMax: number;
    /**
     * True if the follower is the witness at that index. Before the entry that makes it the witness, it is an ordinary learner
     * and may have lost that entry, so it receives all earlier payloads.
     */
    readonly isWitnessAt: (index: LogIndex) => boolean;
  },
): PackedEntries | null {
  const entries: WireEntry[] = [];
  const checksums: (number | null)[] = [];
  let bytes = 0;
  let bodyBytes = 0;
  let suitsAll = true;
  for (const head of heads) {
    const kept = group.entry(head.index);
    if (kept === undefined || kept.term !== head.term) return null;
    const { kind, timeMs, configuration } = kept;
    let { sum } = kept;
    let packed: Uint8Array | null = null;
    const bodies: WireEntry[8][number][] = [];
    const isWitness = of.isWitnessAt(head.index);
    if (kind === 'data' && isWitness) {
      sum = kept.payload?.sum ?? sum;
    } else if (kind === 'data') {
      const payload = kept.payload ?? of.cache.readBack(group, kept);
      if (payload === null || !payload.isWhole) return null;
      ({ packed, sum } = payload);
      for (const { hash, bytes: body, checksum, isCompressed, keptBy = null } of payload.bodies) {
        if (keptBy !== null) suitsAll = false;
        if (keptBy === of.to) continue;
        if (body.byteLength > of.bodyInlineBytesMax || bodyBytes + body.byteLength > appendBodyBytesMax) continue;
        bodies.push(isCompressed === true ? [hash, body, true] : [hash, body]);
        checksums.push(checksum ?? verifyBody(hash, body));
        bodyBytes += body.byteLength;
      }
      bytes += packed.byteLength;
    }
    const hashes = isWitness ? [] : kept.hashes;
    entries.push([kept.term, kindNumber(kind), kept.bytes, timeMs, sum, hashes, packed, configuration, bodies]);
  }
  return { entries, checksums, bytes: bytes + bodyBytes, suitsAll };
}

/**
 * @param group the receiving replica, which one of the entries may make the witness
 * @param wasWitness whether it is the witness before these entries
 * @throws {OperationError} `frameRefused`
 * @throws {CorruptRowError} if an entry fails its checksum
 */
export function decodeEntries(
  previous: Position,
  wire: readonly WireEntry[],
  { self, keepsPositions }: Pick<HostedGroup, 'self' | 'keepsPositions'>,
  wasWitness: boolean,
  keptBody?: FindBody,
): readonly Entry[] {
  let isWitness = wasWitness;
  return wire.map(([at, kindOfWire, bytes, timeMs, sum, hashes, packed, configuration, bodies], i): Entry => {
    const kind = kindOf(kindOfWire) ?? 'data';
    if (configuration !== null) isWitness = keepsPositions || configuration.witness === self;
    const payload = kind === 'data' ? payloadOf({ timeMs, sum, hashes, packed, bodies, isWitness }, keptBody) : null;
    return { index: logIndex(previous.index + 1 + i), term: term(at), kind, bytes, configuration, payload };
  });
}

function payloadOf(
  of: {
    readonly timeMs: number;
    readonly sum: number;
    readonly hashes: readonly string[];
    readonly packed: Uint8Array | null;
    readonly bodies: WireEntry[8];
    readonly isWitness: boolean;
  },
  keptBody: FindBody | undefined,
): Payload {
  const { timeMs, sum, hashes, packed, bodies, isWitness } = of;
  if (isWitness) return headOnly(timeMs, sum);
  if (packed === null) throw frameRefused('an entry has no payload, and this node is not a witness');
  const brought = bodies.map(([hash, bytes, isCompressed = false, checksum = null]): BodyAttachment => {
    if (!hashes.includes(hash)) throw frameRefused('a body is not referenced by its entry');
    const body = { hash, bytes, checksum, isCompressed };
    if (verifiedChecksum(body) === null) throw frameRefused('a body does not match its hash');
    return body;
  });

  if (keptBody !== undefined && bodies.length < hashes.length) {
    for (const hash of hashes) {
      const kept = keptBody(hash);
      if (kept !== undefined && !brought.some((body) => body.hash === hash)) brought.push(kept);
    }
  }
  return readPayload(packed, { timeMs, sum, hashes }, brought);
}
