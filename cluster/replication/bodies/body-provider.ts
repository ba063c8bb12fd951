/**
 * Answers requests for bodies with about 256 KiB of small ones, or one chunk of a large one.
 *
 * The bytes are read off the event loop. A new node asks for cold data, and LMDB would block delivery while it pages that in.
 *
 * Leaves to others: requesting and pacing (`body-fetcher.ts`).
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import {
  bodyHeadKey,
  bodyInfo,
  bodyKeysOf,
  bodyReadBytesMax,
  chunkBytesMax,
  readBody,
} from '../../../runtime/store/body-rows.ts';
import type { RowKey } from '../../../runtime/store/keys.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import { pieceBytesMax } from './body-stager.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { type BodyPiece, damagedHere, encodeHost, notHere } from '../wire/wire.ts';

/** Of several bodies in one answer. A large one alone may take more; mail waits behind what both ends do with it. */
const togetherBytesMax = 256 * 1024;
/** Heads that are looked up for one answer. Of bodies smaller than 2 KiB more may fit into it, and are read in the loop. */
const headsMax = 128;

type Wanted = readonly (readonly [hash: string, offset: number])[];

export interface BodyProviderOptions {
  readonly store: ReadableStore;
  readonly outgoing: MessageSender;
  /** Their entries may bring what is not in the tree yet. */
  readonly groups: readonly HostedGroup[];
  /** Somebody asked for a body that is rotten here. */
  readonly damaged: (hash: string) => void;
  /** Runs what came from outside the loop as one event of the host. */
  readonly event: (act: () => void) => void;
}

export class BodyProvider {
  readonly #o: BodyProviderOptions;

  constructor(options: BodyProviderOptions) {
    this.#o = options;
  }

  wanted(from: NodeId, wanted: Wanted): void {
    const { store, event } = this.#o;
    const first = wanted.slice(0, headsMax);
    const heads = first.map(([hash]) => bodyHeadKey(hash));
    store.warm(heads, () => event(() => store.warm(this.#rowsOf(first), () => event(() => this.#give(from, wanted)))));
  }

  #give(to: NodeId, wanted: Wanted): void {
    const pieces = this.#piecesFor(wanted);
    const bytes = pieces.reduce((sum, piece) => sum + piece.bytes.byteLength, 0);
    this.#o.outgoing.send(to, 'bulk', encodeHost(0, { kind: 'bodies', pieces }), bytes);
  }

  /** Of what will go into the answer. */
  #rowsOf(wanted: Wanted): RowKey[] {
    const keys: RowKey[] = [];
    let bytes = 0;
    for (const [hash, offset] of wanted) {
      if (bytes >= togetherBytesMax) break;
      const info = infoOrNone(this.#o.store, hash);
      if (info === undefined) continue;
      const length = Math.max(0, Math.min(info.sizeBytes - offset, pieceBytesMax - bytes));
      keys.push(...bodyKeysOf(info, offset, length));
      bytes += length;
    }
    return keys;
  }

  /** As far as it fits into one frame. */
  #piecesFor(wanted: Wanted): readonly BodyPiece[] {
    const pieces: BodyPiece[] = [];
    let room = pieceBytesMax;
    for (const [hash, offset] of wanted) {
      if (pieceBytesMax - room >= togetherBytesMax) break;
      const piece = this.#piece(hash, offset, room);
      pieces.push(piece);
      room -= piece.bytes.byteLength;
    }
    return pieces;
  }

  #piece(hash: string, offset: number, room: number): BodyPiece {
    const { store, groups } = this.#o;
    const whole = broughtBody(groups, hash);
    if (whole !== undefined) {
      const bytes = whole.subarray(offset, offset + pieceLength(whole.byteLength - offset, room));
      return { hash, size: whole.byteLength, offset, bytes };
    }
    try {
      return storedPiece(store, hash, offset, room) ?? noPiece(hash, 0);
    } catch (error) {
      // Another replica has to give it; who serves a mail from here finds the damage, too.
      if (isDamage(error)) {
        this.#o.damaged(hash);
        return noPiece(hash, damagedHere);
      }
      throw error;
    }
  }
}

const isDamage = (error: unknown): boolean => error instanceof CorruptRowError || error instanceof OperationError;

/** What is damaged is told of when it is given. */
function infoOrNone(store: ReadableStore, hash: string): ReturnType<typeof bodyInfo> {
  try {
    return bodyInfo(store, hash);
  } catch (error) {
    if (isDamage(error)) return undefined;
    throw error;
  }
}

const noPiece = (hash: string, offset: number): BodyPiece => ({
  hash,
  size: notHere,
  offset,
  bytes: new Uint8Array(0),
});

/** @throws {CorruptRowError} */
function storedPiece(store: ReadableStore, hash: string, offset: number, room: number): BodyPiece | undefined {
  const info = bodyInfo(store, hash);
  if (info === undefined || offset > info.sizeBytes) return undefined;
  const length = pieceLength(info.sizeBytes - offset, room);
  const parts: Uint8Array[] = [];
  for (let at = 0; at < length; at += bodyReadBytesMax) {
    const part = readBody(store, hash, { offset: offset + at, length: Math.min(bodyReadBytesMax, length - at) }, info);
    if (part !== undefined) parts.push(part);
  }
  return { hash, size: info.sizeBytes, offset, bytes: parts.length === 1 ? parts[0]! : Buffer.concat(parts) };
}

/** All of the rest, or whole rows of it. */
function pieceLength(rest: number, room: number): number {
  if (rest <= room) return Math.max(0, rest);
  return Math.min(pieceBytesMax, Math.floor(room / chunkBytesMax) * chunkBytesMax);
}

/** Of an entry that is not applied yet. Rare: a follower lacks a large body that has just come. */
function broughtBody(groups: readonly HostedGroup[], hash: string): Uint8Array | undefined {
  for (const group of groups) {
    for (const { payload } of group.notApplied) {
      const body = payload?.bodies.find((of) => of.hash === hash);
      if (body !== undefined) return body.bytes;
    }
  }
  return undefined;
}
