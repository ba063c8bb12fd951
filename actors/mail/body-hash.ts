/**
 * Feeds a body to one of mailauth's DKIM body hashes, with the same result as its `update`.
 *
 * The relaxed hash (RFC 6376 §3.4.4) looks at every byte in JavaScript. Lines that end with CRLF and have no space or tab are
 * canonical already, so they bypass that loop. Most bytes of mail are such lines, in base64.
 */

interface BodyHash {
  update(chunk: Uint8Array): void;
}

/** The internals of mailauth's `RelaxedHash`. The test compares the results, so it notices if a new version changes them. */
interface RelaxedHash extends BodyHash {
  /** The start of a line whose end has not arrived. */
  readonly remainder: Buffer | false;
  byteLength: number;
  _pushBodyHash(canonicalLines: Buffer): void;
}

const tab = 0x09;
const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const space = 0x20;

/** @param pieceBytes the body is judged in pieces of about this size */
export function updateBodyHash(hash: BodyHash, chunk: Buffer, pieceBytes: number = 16 * 1024): void {
  if (!isRelaxed(hash)) return hash.update(chunk);

  for (let from = 0; from < chunk.length;) {
    const to = chunk.indexOf(lineFeed, from + pieceBytes) + 1 || chunk.length;
    const piece = chunk.subarray(from, to);
    if (hash.remainder === false && isCanonical(piece)) {
      hash.byteLength += piece.length;
      hash._pushBodyHash(piece);
    } else hash.update(piece);
    from = to;
  }
}

const isRelaxed = (hash: BodyHash): hash is RelaxedHash => '_pushBodyHash' in hash;

function isCanonical(piece: Buffer): boolean {
  if (piece.at(-1) !== lineFeed || piece.includes(space) || piece.includes(tab)) return false;

  for (let at = piece.indexOf(lineFeed); at >= 0; at = piece.indexOf(lineFeed, at + 1))
    if (piece[at - 1] !== carriageReturn) return false;
  return true;
}
