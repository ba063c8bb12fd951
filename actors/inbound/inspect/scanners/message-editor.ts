/**
 * Applies the changes that a content filter asks for. Untouched fields keep their bytes, and a value cannot end its field or the
 * header. Text is Latin-1, one character per byte.
 */
import { withCrlf } from '../../../mail/crlf.ts';
import { headerBytesMax, headerFields } from '../../../mail/header-fields.ts';
import { lineBytesMax } from '../../../mail/long-lines.ts';
import { printable, ScannerError } from './scanner-error.ts';

export interface Field {
  /** In lower case. Empty for a line that is not a field. */
  readonly name: string;
  /** With its name and its final line end. */
  readonly text: string;
}

const editsMax = 1_000;
const addedBytesMax = 128 * 1024;

export class MessageEditor {
  /** False if the header is longer than `headerBytesMax`. Only the fields before that limit can then be changed. */
  readonly hasWholeHeader: boolean;
  readonly #onlyAdds: boolean;
  #fields: Field[];
  /** What follows the fields, from the empty line on. */
  #rest: Uint8Array;
  #edits = 0;
  #addedBytes = 0;
  #isChanged = false;

  /** @param onlyAdds ignores all changes but new fields, for when the checks are not enforced */
  constructor(message: Uint8Array, onlyAdds: boolean) {
    const start = Buffer.from(message.buffer, message.byteOffset, Math.min(message.length, headerBytesMax));
    const { fields, end } = headerFields(start);
    this.hasWholeHeader = end < start.length || start.length === message.length;
    const complete = this.hasWholeHeader ? fields : fields.slice(0, -1);
    this.#fields = complete.map(({ name, from, to }) => ({ name, text: start.toString('latin1', from, to) }));
    this.#rest = message.subarray(complete.at(-1)?.to ?? 0);
    this.#onlyAdds = onlyAdds;
  }

  get fields(): readonly Field[] {
    return this.#fields;
  }

  get body(): Uint8Array {
    return this.#rest.subarray(this.#rest.indexOf(0x0a) + 1);
  }

  count(name: string): number {
    const lower = name.toLowerCase();
    return this.#fields.filter((field) => field.name === lower).length;
  }

  /**
   * @param position 0 is the top, and any position after the last field is the bottom
   * @param value what follows the colon, including any space
   */
  insert(position: number, name: string, value: string): void {
    this.#countEdit();
    // A message that starts with white space would continue a field that is put before it.
    const first = /^[ \t]/.test(this.#fields[0]?.text ?? '') ? 1 : 0;
    this.#fields.splice(Math.max(position, first), 0, this.#field(name, value));
    this.#isChanged = true;
  }

  /** Replaces the field of that name with this number (from 1), or adds it if there are fewer. */
  change(name: string, occurrence: number, value: string): void {
    const at = this.#indexOf(name, occurrence);
    if (at === undefined) return this.insert(Infinity, name, value);
    this.#countEdit();
    if (this.#onlyAdds) return;
    this.#fields[at] = this.#field(name, value);
    this.#isChanged = true;
  }

  /** Removes the fields of that name with these numbers (from 1), or all of them. */
  remove(name: string, occurrences: readonly number[] | 'all'): void {
    this.#countEdit();
    if (this.#onlyAdds || name === '') return;
    const lower = name.toLowerCase();
    const numbers = occurrences === 'all' ? null : new Set(occurrences);
    let seen = 0;
    const kept = this.#fields.filter((field) => field.name !== lower || numbers?.has(++seen) === false);
    this.#isChanged ||= kept.length < this.#fields.length;
    this.#fields = kept;
  }

  replaceBody(chunks: readonly Uint8Array[]): void {
    if (this.#onlyAdds) return;
    const lineEnd = Buffer.from('\r\n');
    const rest = withCrlf(Buffer.concat([lineEnd, ...chunks]));
    this.#rest = rest.at(-1) === 0x0a ? rest : Buffer.concat([rest, lineEnd]);
    this.#isChanged = true;
  }

  /** Returns the changed message in the form of a verdict, or nothing if there was no change. */
  result(): { readonly bytes?: Uint8Array<ArrayBuffer> } {
    if (!this.#isChanged) return {};
    const header = Buffer.from(this.#fields.map(({ text }) => text).join(''), 'latin1');
    return { bytes: Buffer.concat([header, this.#rest]) };
  }

  #indexOf(name: string, occurrence: number): number | undefined {
    const lower = name.toLowerCase();
    let seen = 0;
    const at = this.#fields.findIndex((field) => field.name === lower && ++seen === occurrence);
    return at < 0 ? undefined : at;
  }

  #countEdit(): void {
    if (++this.#edits > editsMax) throw new ScannerError(`more than ${editsMax} header changes`);
  }

  #field(name: string, value: string): Field {
    if (!/^[!-9;-~]{1,128}$/.test(name)) throw new ScannerError(`invalid header name "${printable(name, 40)}"`);
    this.#addedBytes += name.length + value.length;
    if (this.#addedBytes > addedBytesMax) throw new ScannerError(`more than ${addedBytesMax} bytes of header fields`);
    const lines = `${name}:${value.replaceAll('\0', ' ')}`
      .split(/[\r\n]+/)
      .flatMap((line) => line.match(linePieces) ?? [])
      .filter((line) => /[^ \t]/.test(line))
      .map((line, i) => (i === 0 || /^[ \t]/.test(line) ? line : `\t${line}`));
    return { name: name.toLowerCase(), text: `${lines.join('\r\n')}\r\n` };
  }
}

/** Cuts a line that is too long, before white space if it can. It leaves room for the tab of a folded line. */
const linePieces = new RegExp(`.{1,${lineBytesMax - 1}}(?=[ \\t]|$)|.{${lineBytesMax - 1}}`, 'gs');
