/**
 * A raw deflate stream (RFC 4978) that flushes after each write. All streams of a thread take turns on one thread of libuv's pool.
 *
 * `zlib.createDeflateRaw` queues a pool job per connection, so many compressed downloads would queue ahead of the journal's
 * fdatasync. Here each piece is compressed on its own, with the preceding bytes as its dictionary. The pieces form one valid
 * stream, and a client that does not read holds up no other.
 */
import { Transform, type TransformCallback } from 'node:stream';
import { promisify } from 'node:util';
import { constants, deflateRaw } from 'node:zlib';

const windowBits = 13;
/** About 2 ms of work, which is how long one connection delays each of the others. */
const pieceBytesMax = 64 * 1024;
/** An empty block with the BFINAL bit (RFC 1951 §3.2.3). */
const finalBlock = Buffer.from([0x03, 0x00]);

const deflate = promisify(deflateRaw);
/** The end of the thread's queue. Each stream has at most one piece in it. */
let lastJob: Promise<unknown> = Promise.resolve();

function compressInTurn(piece: Buffer, dictionary: Buffer): Promise<Buffer> {
  const options = { windowBits, memLevel: 5, dictionary, finishFlush: constants.Z_SYNC_FLUSH };
  const job = lastJob.then(() => deflate(piece, options));
  // The caller receives a failure through `job`. It must not fail the jobs of other connections.
  lastJob = job.catch(() => undefined);
  return job;
}

export class DeflateStream extends Transform {
  /** The most recent input, which the next piece may refer to. */
  #window: Buffer = Buffer.alloc(0);

  /** Corked writes are compressed and flushed together. */
  override _writev(writes: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this._write(Buffer.concat(writes.map(({ chunk }) => chunk)), 'binary', done);
  }

  override _transform(chunk: Buffer, _encoding: BufferEncoding, done: TransformCallback): void {
    this.#compress(chunk).then(() => done(), done);
  }

  override _flush(done: TransformCallback): void {
    done(null, finalBlock);
  }

  async #compress(chunk: Buffer): Promise<void> {
    const windowBytes = 2 ** windowBits;
    for (let at = 0; at < chunk.length && !this.destroyed; at += pieceBytesMax) {
      const piece = chunk.subarray(at, at + pieceBytesMax);
      this.push(await compressInTurn(piece, this.#window));
      this.#window = Buffer.concat([this.#window, piece.subarray(-windowBytes)]).subarray(-windowBytes);
    }
  }
}
