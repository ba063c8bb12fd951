/**
 * The replication frame: `[version, messages]`, with all messages of one turn, each an array `[kind, shard, …]`.
 *
 * Leaves to others: decoding (`wire-decoding.ts`), the meaning of messages, serialization (the transport).
 */
import type { Configuration, Position, RaftMessage } from '../../raft/protocol.ts';
import type { StateEnd } from '../log/batch.ts';

export const frameVersion = 1;
/** One entry in an append. */
export type WireEntry = readonly [
  term: number,
  kind: number,
  bytes: number,
  timeMs: number,
  sum: number,
  hashes: readonly string[],
  packed: Uint8Array | null,
  configuration: Configuration | null,
  /** The decoder adds `checksum`, which travels in `WireEntries`. A body that is not compressed has only two fields on the wire. */
  bodies: readonly (readonly [hash: string, bytes: Uint8Array, isCompressed?: boolean, checksum?: number | null])[],
];

/** The entries of an append. */
export interface WireEntries {
  readonly entries: readonly WireEntry[];
  /** The leader's `verifyBody` result for each body, in order. It is the last field, which older releases omit and ignore. */
  readonly checksums: readonly (number | null)[];
}

export type WireMessage = readonly unknown[];

export type WantedBodies = readonly (readonly [hash: string, offset: number])[];

/**
 * Messages between hosts that are not part of Raft itself.
 *
 * A request with `bytesMax` gets a series of answers, of which all but the last have `hasMore`. The optional fields come last, and
 * releases before 0.3.0 omit and ignore them, so such a node gives and gets one answer for each request.
 */
export type HostMessage =
  /** Requests bodies, each from an offset. */
  | { readonly kind: 'bodiesWanted'; readonly wanted: WantedBodies; readonly id?: number; readonly bytesMax?: number }
  | { readonly kind: 'bodies'; readonly pieces: readonly BodyPiece[]; readonly id?: number; readonly hasMore?: boolean }
  /** Requests the next parts of a snapshot, after a cursor. */
  | { readonly kind: 'copyWanted'; readonly base: number; readonly after: string | null; readonly bytesMax?: number }
  | { readonly kind: 'copy'; readonly base: number; readonly after: string | null; readonly part: CopyPart }
  /** Reports that the snapshot is installed. */
  | { readonly kind: 'copied'; readonly base: number }
  /** The sender's state hash at this index. */
  | { readonly kind: 'hash'; readonly index: number; readonly hash: number }
  /** The receiver's state differs from the majority's at this index and must be reinstalled. */
  | { readonly kind: 'quarantine'; readonly index: number }
  /** The receiver has reported this entry as committed, and its leader lacks it. */
  | { readonly kind: 'diverged'; readonly index: number }
  /** Asks whether the sender is still a member. Answered only if it is not. */
  | { readonly kind: 'memberAsked' }
  /** The receiver is not a member in the configuration committed at this position. */
  | { readonly kind: 'removed'; readonly at: Position; readonly configuration: Configuration };

/** Sent as the size when the sender does not have the body. */
export const notHere = -1;
/** Sent as the offset, with `notHere`, when the sender's copy is corrupt. Older versions treat it as missing. */
export const damagedHere = 1;

export interface BodyPiece {
  readonly hash: string;
  /** The size of the complete body, or `notHere`. */
  readonly size: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface CopyPart {
  /** Alternating keys and values. */
  readonly rows: readonly (string | Uint8Array)[];
  /** The cursor of the next part. */
  readonly next: string;
  /** Set on the last part: the sender's position when it read that part. */
  readonly end: StateEnd | null;
  readonly hasMore?: boolean;
}

export type Incoming =
  | {
      readonly kind: 'raft';
      readonly shard: number;
      readonly message: RaftMessage;
      readonly entries: readonly WireEntry[];
    }
  | { readonly kind: 'host'; readonly shard: number; readonly message: HostMessage };

export const raftKinds = [
  'append',
  'appendAnswer',
  'preVote',
  'preVoteAnswer',
  'vote',
  'voteAnswer',
  'wake',
  'timeoutNow',
  'readProbe',
  'readAnswer',
  'install',
] as const satisfies readonly RaftMessage['kind'][];
export const hostKinds = [
  'bodiesWanted',
  'bodies',
  'copyWanted',
  'copy',
  'copied',
  'hash',
  'quarantine',
  'memberAsked',
  'removed',
  'diverged',
] as const satisfies readonly HostMessage['kind'][];
export const firstHostKind = 32;

export function encodeRaft(shard: number, message: RaftMessage, { entries, checksums }: WireEntries): WireMessage {
  const at = raftKinds.indexOf(message.kind);
  switch (message.kind) {
    case 'append': {
      const { term, previous, committed } = message;
      if (checksums.length === 0) return [at, shard, term, previous.index, previous.term, committed, entries];
      return [at, shard, term, previous.index, previous.term, committed, entries, checksums];
    }
    case 'appendAnswer': {
      const { term, isTaken, at: place, refused, isInstalling } = message;
      return [at, shard, term, isTaken, place.index, place.term, refused, isInstalling];
    }
    case 'preVote':
      return [at, shard, message.term, message.last.index, message.last.term];
    case 'vote':
      return [at, shard, message.term, message.last.index, message.last.term, message.isTransfer];
    case 'preVoteAnswer':
    case 'voteAnswer':
      return [at, shard, message.term, message.isGranted, message.last.index, message.last.term];
    case 'wake':
    case 'timeoutNow':
      return [at, shard, message.term];
    case 'readProbe':
    case 'readAnswer':
      return [at, shard, message.term, message.round];
    case 'install': {
      const { term, base, configuration, committed } = message;
      return [at, shard, term, base.index, base.term, configuration, committed];
    }
  }
}

export function encodeHost(shard: number, message: HostMessage): WireMessage {
  const at = firstHostKind + hostKinds.indexOf(message.kind);
  switch (message.kind) {
    case 'bodiesWanted':
      return [at, shard, message.wanted, message.id ?? 0, message.bytesMax ?? 0];
    case 'bodies':
      return [
        at,
        shard,
        message.pieces.map(({ hash, size, offset, bytes }) => [hash, size, offset, bytes]),
        message.id ?? 0,
        message.hasMore === true,
      ];
    case 'copyWanted':
      return [at, shard, message.base, message.after, message.bytesMax ?? 0];
    case 'copy': {
      const { base, after, part } = message;
      const end = part.end === null ? null : [part.end.index, part.end.hash, part.end.timeMs];
      return [at, shard, base, after, part.rows, part.next, end, part.hasMore === true];
    }
    case 'copied':
      return [at, shard, message.base];
    case 'hash':
      return [at, shard, message.index, message.hash];
    case 'quarantine':
    case 'diverged':
      return [at, shard, message.index];
    case 'memberAsked':
      return [at, shard];
    case 'removed':
      return [at, shard, message.at.index, message.at.term, message.configuration];
  }
}
