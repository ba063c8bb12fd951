/**
 * Builds long texts in memory that is proportional to their length.
 *
 * V8 keeps the result of `+=` and of a global `replace` as a tree, with up to 64 bytes for each match. A few megabytes of short
 * lines would fill the heap of a thread. `join` gives a flat string.
 */
const pieceCharacters = 64 * 1024;

export class TextBuilder {
  length = 0;
  #flat = '';
  #pieces: string[] = [];

  add(piece: string): void {
    if (piece === '') return;
    this.#pieces.push(piece);
    this.length += piece.length;
    // `join` returns a single piece unchanged.
    if (this.#pieces.length < 2 || this.length - this.#flat.length < pieceCharacters) return;
    this.#flat = this.text();
    this.#pieces = [];
  }

  text(): string {
    return this.#flat + this.#pieces.join('');
  }
}

/** @param boundary a global pattern that matches where the text can be cut without changing the result */
export function convertInPieces(text: string, boundary: RegExp, convert: (piece: string) => string): string {
  if (text.length <= pieceCharacters) return convert(text);
  const result = new TextBuilder();
  for (let from = 0, to = 0; from < text.length; from = to) {
    boundary.lastIndex = from + pieceCharacters;
    to = boundary.exec(text)?.index ?? text.length;
    result.add(convert(text.slice(from, to)));
  }
  return result.text();
}

let sharedUnits: Buffer | undefined;

/**
 * Returns the UTF-16 code units of a text, which are valid until the next call. V8 has many representations of strings, and
 * `charCodeAt` is several times slower than this in a loop that has seen more than four.
 */
export function borrowCodeUnits(text: string): Uint16Array {
  sharedUnits ??= Buffer.allocUnsafeSlow(pieceCharacters);
  const bytes = 2 * text.length <= sharedUnits.length ? sharedUnits : Buffer.allocUnsafeSlow(2 * text.length);
  bytes.write(text, 'utf16le');
  return new Uint16Array(bytes.buffer, 0, text.length);
}
