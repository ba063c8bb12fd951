/**
 * Reads message bodies for a backup, several at a time and in order.
 *
 * Sizes are not known in advance, so only the first piece of each body is read ahead. Memory is bounded by those pieces and the
 * one body that is next.
 */
import { OperationError } from '../base/errors.ts';
import { chunkBytesMax } from '../store/body-rows.ts';
import type { CoreApi } from '../threads/core-api.ts';
import type { SourceBody } from './source.ts';

type BodyReader = Pick<CoreApi, 'readBody'>;

const readAheadMax = 16;
const firstPiece = { offset: 0, length: 4 * chunkBytesMax };
/** No body is longer than this. */
const remainder = { offset: firstPiece.length, length: 2 ** 30 };
/**
 * The backup lists such a body as omitted. The object errors are transient for readers, because an operator can put the object
 * back, but they are definite answers of the store, and one lost object must not prevent all further backups.
 */
const lostCodes: ReadonlySet<string> = new Set(['bodyMissing', 'bodyDamaged', 'objectMissing', 'objectCorrupt']);

/** @throws {OperationError} a transient error if a node that may have a body, or the object store, is unreachable */
export async function* readBodies(core: BodyReader, hashes: readonly string[]): AsyncIterable<SourceBody> {
  const ahead: Promise<Uint8Array | null>[] = [];
  let started = 0;
  for (const hash of hashes) {
    while (started < hashes.length && ahead.length < readAheadMax) {
      const read = readPiece(core, hashes[started++]!, firstPiece);
      // The error is thrown when this body is next. The caller may stop before that.
      read.catch(() => undefined);
      ahead.push(read);
    }
    const first = await ahead.shift()!;
    if (first === null || first.byteLength < firstPiece.length) yield { hash, bytes: first };
    else {
      const rest = await readPiece(core, hash, remainder);
      yield { hash, bytes: rest === null ? null : Buffer.concat([first, rest]) };
    }
  }
}

/** Nodes are asked one after another, so a body that moves between them can be missed once. */
async function readPiece(core: BodyReader, hash: string, range: typeof firstPiece): Promise<Uint8Array | null> {
  const read = (): Promise<Uint8Array | null> => core.readBody(hash, range, 'background').catch(nullIfLost);
  return (await read()) ?? (await read());
}

function nullIfLost(error: unknown): null {
  if (error instanceof OperationError && lostCodes.has(error.code)) return null;
  throw error;
}
