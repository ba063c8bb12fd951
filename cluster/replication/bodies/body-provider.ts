/**
 * Answers requests for bodies. A request for entries gets one immediate answer, with about 256 KiB of small bodies or one piece of a
 * large one. A request for a snapshot gets a series of small answers, which yield to other work.
 *
 * The bytes are read off the event loop. A new node asks for cold data, and LMDB would block delivery while it pages that in.
 *
 * Leaves to others: requesting and pacing (`body-fetcher.ts`).
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import {
  bodyHeadKey,
  bodyInfo,
  bodyKeysOf,
  bodyReadBytesMax,
  chunkBytesMax,
  readBody,
} from '../../../runtime/store/body-rows.ts';
import type { RowKey } from '../../../runtime/store/keys.ts';
import { originalBytes } from '../../../runtime/store/compression/compressed-body.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import type { BulkScheduler } from '../snapshot/bulk-scheduler.ts';
import { requestBytesMax } from '../snapshot/snapshot-throttle.ts';
import { bytesIn, infoOrNone, isDamage, noPiece, readChunks } from './body-chunks.ts';
import { pieceBytesMax } from './body-stager.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { type BodyPiece, damagedHere, encodeHost, notHere, type WantedBodies } from '../wire/wire.ts';

/** Of several bodies in one answer. A large one alone may take more; mail waits behind what both ends do with it. */
const togetherBytesMax = 256 * 1024;
/** The bodies of one request that are answered. */
export const requestBodiesMax = 128;

export interface BodyProviderOptions {
  readonly store: ReadableStore;
  readonly scheduler: BulkScheduler;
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

  wanted(to: NodeId, all: WantedBodies, id = 0, bytesMax = 0): void {
    const { store, event } = this.#o;
    const wanted = all.slice(0, requestBodiesMax);
    if (bytesMax > 0) {
      return readChunks(this.#o, { wanted, bytesMax: Math.min(bytesMax, requestBytesMax), to }, (pieces, hasMore) =>
        this.#send(
          to,
          pieces.map((piece) => this.#orFromEntry(piece, wanted)),
          id,
          hasMore,
        ),
      );
    }

    const heads = wanted.map(([hash]) => bodyHeadKey(hash));
    const give = (): void => event(() => this.#send(to, this.#piecesFor(wanted), id, false));
    store.warm(heads, () => event(() => store.warm(this.#rowsOf(wanted), give, 'log')), 'log');
  }

  #send(to: NodeId, pieces: readonly BodyPiece[], id: number, hasMore: boolean): void {
    this.#o.outgoing.send(to, 'bulk', encodeHost(0, { kind: 'bodies', pieces, id, hasMore }), bytesIn(pieces));
  }

  /** A body that cannot be read from the store may still be on its way there. */
  #orFromEntry(piece: BodyPiece, wanted: WantedBodies): BodyPiece {
    if (piece.size !== notHere) return piece;
    const { hash } = piece;
    if (broughtBody(this.#o.groups, hash) !== undefined)
      return this.#piece(hash, new Map(wanted).get(hash)!, chunkBytesMax);
    if (piece.offset === damagedHere) this.#o.damaged(hash);
    return piece;
  }

  /** Of what will go into the answer. */
  #rowsOf(wanted: WantedBodies): RowKey[] {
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
  #piecesFor(wanted: WantedBodies): readonly BodyPiece[] {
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
    if (group.applied.index >= group.last) continue;
    for (const { payload } of group.notApplied) {
      const body = payload?.bodies.find((of) => of.hash === hash);
      if (body !== undefined) return originalBytes(body);
    }
  }
  return undefined;
}
