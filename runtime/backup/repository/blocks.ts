/**
 * Blocks, the unit of compression, encryption and damage. Every object except the descriptor is a sequence of them.
 *
 * The tag of a block covers all its bytes, the name of its object and its offset, so a block is valid only where it was written.
 */
import { createCipheriv, createDecipheriv, createHash, createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';
import { countPassingBytes, freeBytes } from '../../base/memory.ts';
import type { Random } from '../../base/random.ts';
import { zstdCompressor, zstdDecompressor } from '../../codec/zstd.ts';
import { Limiter } from '../../base/concurrency.ts';
import type { BackupKey } from './key-file.ts';

/** The length of the whole block, and its mode. */
export const blockHeaderBytes = 5;
const plainMode = 0;
const encryptedMode = 1;
const nonceBytes = 12;
const tagBytes = 16;

const compressAsync = promisify(zstdCompress);
const decompressAsync = promisify(zstdDecompress);
/** Leaves threads of the libuv pool free for file I/O and name lookups. */
const zstdCalls = new Limiter(2);
/** Up to this input size, the round trip to the thread pool costs more than the work. */
const inlineBytesMax = 48 * 1024;
const inlineFrameBytesMax = 64 * 1024;

/** The default level 3 takes about two thirds more CPU, to save a twentieth of the size of text and nothing of attachments. */
const fastLevel = { [constants.ZSTD_c_compressionLevel]: 1 };
const compressInline = zstdCompressor({ params: fastLevel });
const decompressInline = zstdDecompressor();
/** Far more than any block holds. */
const contentBytesMax = 2 ** 31;

export const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/** Each filled output chunk costs a round trip to the thread pool, so one chunk should hold the result. */
const chunkSizeFor = (expectedBytes: number): number => Math.min(expectedBytes + 1024, 1024 * 1024);

export async function compress(content: Uint8Array): Promise<Buffer> {
  const options = { chunkSize: chunkSizeFor(content.length), pledgedSrcSize: content.length, params: fastLevel };
  if (content.length <= inlineBytesMax) return compressInline(content);
  return zstdCalls.run(() => compressAsync(content, options));
}

/** Frees a result of `compress` without waiting for a full collection. Small ones share a pool, and stay. */
export function freeFrame({ buffer }: Uint8Array): void {
  if (buffer.byteLength > 2 * Buffer.poolSize) freeBytes(new Uint8Array(buffer));
}

/** Returns the length that the block at `offset` declares, or 0 if its header is incomplete. */
export function declaredLength(bytes: Uint8Array, offset: number): number {
  return offset + blockHeaderBytes > bytes.byteLength ? 0 : asBuffer(bytes).readUInt32BE(offset);
}

export const declaresEncryption = (block: Uint8Array): boolean => block[4] === encryptedMode;

export class BlockCodec {
  readonly #key: BackupKey | null;
  readonly #random: Random;
  #latest: { readonly name: string; readonly key: KeyObject } | undefined;

  constructor(key: BackupKey | null, random: Random) {
    this.#key = key;
    this.#random = random;
  }

  /** Identifies the key without revealing it. Null without a key. */
  get keyId(): string | null {
    return this.#key === null ? null : createHmac('sha256', this.#key).update('key id').digest('hex').slice(0, 16);
  }

  /** The length of the block that `seal` makes of a zstd frame. */
  sealedLength(frame: Uint8Array): number {
    return blockHeaderBytes + (this.#key === null ? 0 : nonceBytes) + frame.byteLength + tagBytes;
  }

  /** Returns the object that consists of one block for each zstd frame. */
  seal(
    name: string,
    frames: readonly Uint8Array[],
    allocate = (bytes: number): Buffer => Buffer.allocUnsafe(bytes),
  ): Buffer {
    const object = allocate(frames.reduce((sum, frame) => sum + this.sealedLength(frame), 0));
    let offset = 0;
    for (const frame of frames) {
      const block = object.subarray(offset, offset + this.sealedLength(frame));
      block.writeUInt32BE(block.length);
      block[4] = this.#key === null ? plainMode : encryptedMode;
      const context = contextOf(name, offset, block);
      if (this.#key === null) {
        block.set(frame, blockHeaderBytes);
        block.set(plainTag(context, frame), block.length - tagBytes);
      } else {
        const nonce = this.#random.bytes(nonceBytes);
        const cipher = createCipheriv('aes-256-gcm', this.#keyOf(this.#key, name), nonce).setAAD(context);
        block.set(nonce, blockHeaderBytes);
        block.set(cipher.update(frame), blockHeaderBytes + nonceBytes);
        cipher.final();
        block.set(cipher.getAuthTag(), block.length - tagBytes);
      }
      offset += block.length;
    }
    return object;
  }

  /** Returns the zstd frame of a block, or null if the block is damaged. */
  unseal(name: string, offset: number, block: Uint8Array): Uint8Array | null {
    const start = blockHeaderBytes + (this.#key === null ? 0 : nonceBytes);
    if (block.length < start + tagBytes || declaredLength(block, 0) !== block.length) return null;
    const context = contextOf(name, offset, block);
    const payload = block.subarray(start, -tagBytes);
    const tag = block.subarray(-tagBytes);
    if (this.#key === null) return plainTag(context, payload).equals(tag) ? payload : null;
    const nonce = block.subarray(blockHeaderBytes, start);
    const decipher = createDecipheriv('aes-256-gcm', this.#keyOf(this.#key, name), nonce);
    const frame = decipher.setAAD(context).setAuthTag(tag).update(payload);
    try {
      decipher.final();
      return frame;
    } catch {
      return null;
    }
  }

  /** Deriving and importing a key costs more than encrypting a block. */
  #keyOf(key: BackupKey, name: string): KeyObject {
    if (this.#latest?.name !== name) this.#latest = { name, key: createSecretKey(objectKey(key, name)) };
    return this.#latest.key;
  }

  /** Returns the content of a block, or null if the block is damaged. */
  async open(name: string, offset: number, block: Uint8Array, contentBytes = 4 * block.length): Promise<Buffer | null> {
    const frame = this.unseal(name, offset, block);
    if (frame === null) return null;
    countPassingBytes(contentBytes);
    const options = { chunkSize: chunkSizeFor(contentBytes) };
    if (frame.length <= inlineFrameBytesMax) return decompressInline(frame, contentBytesMax);
    return zstdCalls.run(() => decompressAsync(frame, options));
  }

  /** Returns the offset of the first damaged block of an object, or null if all are intact. */
  findDamage(name: string, object: Uint8Array): number | null {
    let offset = 0;
    do {
      const end = offset + declaredLength(object, offset);
      if (this.unseal(name, offset, object.subarray(offset, end)) === null) return offset;
      offset = end;
    } while (offset < object.length);
    return null;
  }
}

function contextOf(name: string, offset: number, block: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(`${name}\0${offset}\0`), block.subarray(0, blockHeaderBytes)]);
}

function plainTag(context: Uint8Array, frame: Uint8Array): Buffer {
  return createHash('sha256').update(context).update(frame).digest().subarray(0, tagBytes);
}

/** One key per object keeps the number of random nonces per key far below the limit of GCM (NIST SP 800-38D §8.3). */
function objectKey(key: BackupKey, name: string): Buffer {
  return createHmac('sha256', key).update(`object ${name}`).digest();
}
