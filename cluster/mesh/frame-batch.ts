/**
 * Collects frames into one message: `[frame, frame, …]`.
 *
 * Guarantees: a frame is packed when it is added, so the sender may reuse it. Messages are built in reused buffers, because new
 * memory costs several times as much as a copy.
 */
import { packAgain, PackBuffer } from '../../runtime/codec/codec.ts';

/** The header of an array 16 (the MessagePack specification, "Array format family"). */
const headBytes = 3;
const bufferBytes = 512 * 1024;
const spareMax = 4;
/** Shared by all streams. */
const spare: Buffer[] = [];
let scratch: PackBuffer | undefined;

/** Returns bytes that the next call overwrites. */
export const packFrame = (frame: unknown): Uint8Array => packAgain(0, frame, (scratch ??= new PackBuffer()));

export class FrameBatch {
  #buffer: Buffer | null = null;
  #count = 0;
  #end = headBytes;

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#count === 0 ? 0 : this.#end;
  }

  add(packed: Uint8Array): void {
    const end = this.#end + packed.length;
    let buffer = this.#buffer ?? spare.pop() ?? Buffer.allocUnsafeSlow(bufferBytes);
    if (end > buffer.length) {
      const full = buffer;
      buffer = Buffer.allocUnsafeSlow(Math.max(end, 2 * full.length));
      full.copy(buffer, 0, 0, this.#end);
      recycle(full);
    }
    buffer.set(packed, this.#end);
    this.#buffer = buffer;
    this.#end = end;
    this.#count++;
  }

  /** Empties the batch, which must have a frame. The message is valid until `release` is called, which happens at most once. */
  take(): { readonly message: Uint8Array; readonly release: () => void } {
    const buffer = this.#buffer!;
    buffer[0] = 0xdc;
    buffer.writeUInt16BE(this.#count, 1);
    const message = buffer.subarray(0, this.#end);
    this.#buffer = null;
    this.#count = 0;
    this.#end = headBytes;
    return { message, release: () => recycle(buffer) };
  }
}

function recycle(buffer: Buffer): void {
  if (buffer.length === bufferBytes && spare.length < spareMax) spare.push(buffer);
}
