/** The entries that the readers of imported files yield, and the state that they share during one import. */
import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import { detectEncoding } from '../../../../runtime/base/text-file.ts';
import { guessCharset } from '../../charset-guess.ts';
import { bufferOf, labelledText } from '../../charsets.ts';
import { type Component, linesOf } from '../content-lines.ts';
import type { CalendarLabel } from '../join.ts';

export interface ReadOptions {
  /** The charset of text that is not Unicode. Default: guessed. */
  readonly encoding?: string | null;
  /** For dates in CSV. Default: the order that the file proves. */
  readonly dateOrder?: 'dmy' | 'mdy' | null;
  /** The zone of times without one, unless the file has X-WR-TIMEZONE. */
  readonly timeZone?: string | null;
}

export interface Place {
  /** Null for the file itself. */
  readonly line: number | null;
  /** The summary of an event or the name of a person. */
  readonly title: string;
}

/** A refused entry is not imported. A note describes a decision of the reader. */
export interface Remark extends Place {
  readonly kind: 'refused' | 'note';
  readonly problem: string;
  /** The option that settles it. */
  readonly option?: keyof ReadOptions;
}

export interface ItemEntry extends Place {
  readonly kind: 'item';
  /** One VCALENDAR with one UID, or one VCARD. */
  readonly text: string;
  /** The part of the file that has been read, from 0 to 1. */
  readonly share: number;
  readonly collection?: CalendarLabel;
  /** The ORGANIZER, if that is the Google calendar from which the file was exported. */
  readonly ownOrganiser?: string | undefined;
}

export type Entry = ItemEntry | Remark;

export const entireFile: Place = { line: null, title: '' };
export const tooLarge = 'It has more than 1 MiB or 50,000 lines. Remove its attachments or its photo.';
export const truncated = 'It has no END line, so the file may be truncated. Export it again.';

/** Refuses the file or the row that is being read. */
export const unreadable = (problem: string): OperationError => refused('badFile', problem);

/** Hashes the content of events or cards, without what each export writes differently: time stamps, zones and the order of lines. */
export function contentHash(components: readonly Component[]): string {
  const texts = components
    .filter(({ name }) => name !== 'VTIMEZONE')
    .map((each) =>
      linesOf(each)
        .filter((line) => !/^(?:DTSTAMP|PRODID|REV)[;:]/i.test(line))
        .sort()
        .join('\n'),
    );
  return hash('sha256', texts.sort().join('\n')).slice(0, 32);
}

/** Derives UIDs from the fields that rarely change, so that the next export of the same source gets the same ones. */
export class Uids {
  readonly #contents = new Set<string>();
  readonly #counts = new Map<string, number>();

  /** Returns false if this import has had the same content. */
  add(content: string): boolean {
    return this.#contents.size < this.#contents.add(content).size;
  }

  /** Returns how many earlier entries had this key. */
  count(key: string): number {
    const count = this.#counts.get(key) ?? 0;
    this.#counts.set(key, count + 1);
    return count;
  }

  derive(...identity: string[]): string {
    const key = hash('sha256', identity.join('\n').normalize().toLowerCase());
    return hash('sha256', `${key} ${this.count(key)}`).replace(
      /^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/,
      '$1-$2-8$3-8$4-$5',
    );
  }
}

/** The lines from BEGIN to END, not yet decoded. */
export interface Block {
  readonly name: string;
  readonly raw: string;
  readonly line: number;
  readonly share: number;
  readonly isComplete: boolean;
}

/** A file that is split before it is decoded: a fold can split a character, and each line of vCard 2.1 has its own charset. */
export class FileText {
  /** One character per byte, with LF line ends. */
  readonly raw: string;
  readonly charset: string;
  /** True once `decode` has relied on a guess. */
  hasGuessed = false;
  readonly #isCharsetGiven: boolean;

  constructor(bytes: Uint8Array, encoding: string | null) {
    const { name } = detectEncoding(bytes);
    if (name === 'utf-32') throw unreadable('The file is encoded as UTF-32. Save it as UTF-8.');

    const narrow = name === 'utf-8' ? bufferOf(bytes) : Buffer.from(new TextDecoder(name).decode(bytes));
    this.raw = narrow
      .toString('latin1')
      .replace(/\r{1,2}\n|\r/g, '\n')
      .replace(/^END:V(?:CARD|CALENDAR)(?=BEGIN:|\xef\xbb\xbf)/gim, '$&\n')
      .replace(/^(?:\xef\xbb\xbf)+/gm, '')
      .replaceAll('\x1a', '');
    this.#isCharsetGiven = encoding !== null;
    this.charset = encoding ?? (isUtf8(narrow) ? null : guessCharset(this.raw)) ?? 'windows-1252';
  }

  decode(raw: string, label = ''): string {
    const bytes = Buffer.from(raw, 'latin1');
    if (isUtf8(bytes) && !label.includes('2022')) return bytes.toString();

    this.hasGuessed ||= label === '' && !this.#isCharsetGiven;
    return labelledText(bytes, label || this.charset);
  }

  /** The block of a VCALENDAR ends at its first component. */
  *blocks(): Generator<Block> {
    const { raw } = this;
    const borders =
      /^(AGENT:\n)?(BEGIN|END): ?(VCARD|VCALENDAR|VEVENT|VTODO|VJOURNAL|VTIMEZONE|VFREEBUSY|VAVAILABILITY)[ \t]*$/gim;
    let open: { name: string; from: number } | null = null;
    let isInAgent = false;
    let line = 1;
    let lineEnd = raw.indexOf('\n');
    const block = ({ name, from }: { name: string; from: number }, to: number, isComplete: boolean): Block => {
      for (; lineEnd !== -1 && lineEnd < from; lineEnd = raw.indexOf('\n', lineEnd + 1)) line++;
      return { name, raw: raw.slice(from, to), line, share: to / raw.length, isComplete };
    };

    for (const { 0: border, 1: agent, 2: word = '', 3: name = '', index } of raw.matchAll(borders)) {
      // vCard 2.1 nests the card of an assistant.
      if (agent !== undefined || isInAgent) {
        isInAgent = agent !== undefined;
        continue;
      }

      const isEnd = word.toUpperCase() === 'END';
      if (open !== null) yield block(open, isEnd ? index + border.length : index, isEnd);
      open = isEnd ? null : { name: name.toUpperCase(), from: index };
    }
    if (open !== null) yield block(open, raw.length, false);
  }
}
