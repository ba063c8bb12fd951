/**
 * Gathers the bytes of one mail and accounts for them in the edge's common memory.
 *
 * Promises: a body that came in one chunk is copied once, into a buffer of its own, and any other twice; memory stays within
 * twice the body's size however small the client's packets are; nothing is kept of a mail that will be refused.
 */
import { createHash, hash, type Hash } from 'node:crypto';
import type { MailMemory } from '../listener/mail-memory.ts';
import type { DataSink } from './data-scan.ts';

export interface CollectedBody {
  /** Over an ArrayBuffer of its own, so that it can be handed to the core's thread without a copy. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** SHA-256 in base64url. */
  readonly hash: string;
}

/** A smaller piece is copied behind the one before it, since a Buffer of its own costs more than its bytes. */
const keptPieceBytesMin = 4096;
const blockBytes = 16 * 1024;
/** Above it the hash is computed as the bytes come in, so that a large mail does not stall the loop at its end. */
const hashedAtOnceBytesMax = 256 * 1024;

export class BodyCollector implements DataSink {
  sizeBytes = 0;
  /** Why the bytes are no longer kept; null while they are. */
  dropped: 'tooBig' | 'memoryFull' | 'unwanted' | null = null;
  readonly #bytesMax: number;
  readonly #memory: MailMemory;
  readonly #client: string;
  #pieces: Buffer<ArrayBuffer>[] = [];
  #block: Buffer<ArrayBuffer> | null = null;
  #blockFrom = 0;
  #blockUsed = 0;
  #heldBytes = 0;
  #hash: Hash | null = null;

  /** @param client whose share of the memory it takes (`clientOf`) */
  constructor(bytesMax: number, memory: MailMemory, client: string) {
    this.#bytesMax = bytesMax;
    this.#memory = memory;
    this.#client = client;
  }

  take(bytes: Buffer, from: number, to: number): void {
    const count = to - from;
    this.sizeBytes += count;
    if (this.dropped !== null) return;
    if (this.sizeBytes > this.#bytesMax) return this.drop('tooBig');
    if (!this.#memory.take(this.#client, count)) return this.drop('memoryFull');
    this.#heldBytes += count;
    // Looking for room may have cut off this very session.
    if (this.dropped !== null) return this.release();
    if (count >= keptPieceBytesMin || this.#pieces.length === 0) {
      this.#closeBlock();
      const piece = Buffer.allocUnsafeSlow(count);
      piece.set(bytes.subarray(from, to));
      this.#pieces.push(piece);
    } else {
      this.#append(bytes, from, to);
    }
    if (this.sizeBytes > hashedAtOnceBytesMax) this.#hashOn(bytes, from, to);
  }

  /** What it has of the memory. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Forgets the bytes and takes no more; they are still counted, to know when enough is enough. */
  drop(why: 'tooBig' | 'memoryFull' | 'unwanted'): void {
    this.dropped ??= why;
    this.#pieces = [];
    this.#block = null;
    this.release();
  }

  /** Gives the memory back: once the mail is committed or refused. */
  release(): void {
    this.#memory.giveBack(this.#client, this.#heldBytes);
    this.#heldBytes = 0;
  }

  finish(): CollectedBody {
    this.#closeBlock();
    const bytes = this.#whole();
    this.#pieces = [];
    this.#block = null;
    return { bytes, hash: this.#hash?.digest('base64url') ?? hash('sha256', bytes, 'base64url') };
  }

  #whole(): Buffer<ArrayBuffer> {
    // The first piece is never one of a block.
    if (this.#pieces.length === 1) return this.#pieces[0]!;
    const bytes = Buffer.allocUnsafeSlow(this.sizeBytes);
    let at = 0;
    for (const piece of this.#pieces) at += piece.copy(bytes, at);
    return bytes;
  }

  #append(bytes: Buffer, from: number, to: number): void {
    let at = from;
    while (at < to) {
      if (this.#block === null || this.#blockUsed === this.#block.length) {
        this.#closeBlock();
        this.#block = Buffer.allocUnsafeSlow(blockBytes);
        this.#blockFrom = 0;
        this.#blockUsed = 0;
      }
      const copied = bytes.copy(this.#block, this.#blockUsed, at, to);
      this.#blockUsed += copied;
      at += copied;
    }
  }

  #closeBlock(): void {
    if (this.#block === null || this.#blockUsed === this.#blockFrom) return;
    this.#pieces.push(this.#block.subarray(this.#blockFrom, this.#blockUsed));
    this.#blockFrom = this.#blockUsed;
  }

  #hashOn(bytes: Buffer, from: number, to: number): void {
    if (this.#hash === null) {
      this.#hash = createHash('sha256');
      this.#closeBlock();
      for (const piece of this.#pieces) this.#hash.update(piece);
      return;
    }
    this.#hash.update(bytes.subarray(from, to));
  }
}
