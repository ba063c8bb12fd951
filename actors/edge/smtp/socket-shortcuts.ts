/**
 * Reading and writing a socket past Node's streams, while nothing waits in them.
 *
 * Why: a mail is four reads and four writes of mostly a few bytes. For each read Node makes a buffer of 64 KiB and then one that fits,
 * and for each write a request and a callback in the next tick.
 *
 * Promises: bytes keep their order, and whatever does not go at once goes the stream's way, with its back-pressure and its errors.
 * Node offers `onread` to who connects and not to who accepts, so this sets what that option sets. Where a later Node has named it
 * otherwise, all goes the stream's way, and the test of this file says so.
 */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';

interface Innards {
  readonly _handle: { readonly fd?: number; useUserBuffer?(buffer: Buffer): void } | null;
  readonly encrypted?: boolean;
  [field: symbol]: unknown;
}

const fields = Object.getOwnPropertySymbols(new Socket());
const bufferField = fields.find(({ description }) => description === 'kBuffer');
const callbackField = fields.find(({ description }) => description === 'kBufferCb');

/**
 * All sockets of the thread read into it: each read is dealt with before the next. No larger than Node's own: a socket is read up to 32
 * times in a row, and with 256 KiB a mail of dots kept all other sessions waiting for a second.
 */
const shared = Buffer.allocUnsafeSlow(64 * 1024);

/** @param take is lent what has come, until it returns. False: it has taken nothing, and gets it from the stream. */
export function lendReads(socket: Socket, take: (lent: Buffer) => boolean): void {
  const innards = socket as unknown as Innards;
  if (bufferField === undefined || callbackField === undefined || innards._handle?.useUserBuffer === undefined) return;
  innards[bufferField] = shared;
  innards[callbackField] = (count: number): boolean => {
    const lent = shared.subarray(0, count);
    const isNext = socket.readableFlowing === true && socket.readableLength === 0;
    return (isNext && take(lent)) || socket.push(Buffer.from(lent));
  };
  innards._handle.useUserBuffer(shared);
}

/** As `socket.write(text, 'latin1')`, of a socket that is writable. */
export function writeText(socket: Socket, text: string): void {
  const { _handle: handle, encrypted } = socket as unknown as Innards;
  const fd = encrypted === true || socket.writableLength > 0 ? -1 : (handle?.fd ?? -1);
  const written = fd < 0 ? 0 : writtenAtOnce(fd, text);
  if (written < text.length) socket.write(text.slice(written), 'latin1');
}

function writtenAtOnce(fd: number, text: string): number {
  try {
    return writeSync(fd, text, null, 'latin1');
  } catch {
    // There is no room, or the connection is broken: the stream meets the same, and knows what to do.
    return 0;
  }
}
