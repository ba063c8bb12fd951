/**
 * The methods behind `Buffer`'s `write` and `toString`. They skip the lookup of the encoding, which costs as much as converting a
 * key. They throw if an offset or a length is out of range.
 */
export interface TextBuffer extends Buffer {
  latin1Slice(start: number, end: number): string;
  utf8Slice(start: number, end: number): string;
  latin1Write(text: string, offset: number, length: number): number;
  utf8Write(text: string, offset: number, length: number): number;
}
