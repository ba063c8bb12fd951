/**
 * The reasons for which a search sees only a part of a message.
 *
 * The index records them as words in capitals. Folded terms have no capitals, so no search of any version finds these words.
 */
import { fieldCharactersMax, textSeparator } from './fold.ts';
import type { Document, TextField, Texts } from './index-types.ts';
import { textVersion } from './indexer/schedule.ts';

/** The names are stored in the index and shown in exports. */
export const gapKinds = {
  longHeader: { field: 'header', text: 'A header is longer than a search reads.' },
  longText: { field: 'content', text: 'The text is longer than a search reads.' },
  manyParts: { field: 'content', text: 'The message has more parts than a search reads.' },
  unknownEncoding: { field: 'content', text: 'A text has an unknown transfer encoding.' },
  encryptedMessage: { field: 'content', text: 'The message is encrypted, or its S/MIME content cannot be opened.' },
  oldIndex: { field: 'content', text: 'An earlier version indexed it, and may have skipped some of it.' },
  encryptedFile: { field: 'attachment', text: 'A file needs a password.' },
  damagedFile: { field: 'attachment', text: 'A file is damaged, or is not in a known form of its format.' },
  unsupportedFile: { field: 'attachment', text: 'A file has a format that is not searched, such as an archive.' },
  image: { field: 'attachment', text: 'It has an image or a page without text, such as a scan.' },
  embeddedContent: { field: 'attachment', text: 'A file has a form, or embedded content that cannot be read.' },
  unknownFont: { field: 'attachment', text: 'A PDF file has text in an East Asian font that cannot be decoded.' },
  largeFile: { field: 'attachment', text: 'A file is too large, or needs too much memory.' },
  longFile: { field: 'attachment', text: 'The text of a file is longer than a search reads.' },
  manyFiles: { field: 'attachment', text: 'The message has more files than a search reads.' },
  timeout: { field: 'attachment', text: 'A file took too long to read.' },
} as const satisfies Record<string, { readonly field: TextField; readonly text: string }>;

export type Gap = keyof typeof gapKinds;

/** No limit cuts a header or a text up to this size. An embedded image up to this size counts as a logo. */
export const smallBytesMax = 64 * 1024;

/** Every document has it, unless an earlier version has indexed it. */
export const checkedWord = 'CHECKED';
/** Unlike a field of the manifest, it survives a merge by an older node. */
export const versionWord = `VERSION${'I'.repeat(textVersion)}`;
export const gapWordStart = 'GAP';
export const gapWord = (gap: Gap): string => `${gapWordStart}${gap.toUpperCase()}END`;

/** Adds the gaps that folding has made. */
export function withCuts(gaps: readonly Gap[], { content, attachment }: Omit<Texts, 'header'>): Gap[] {
  const all = new Set(gaps);
  if (content.length >= fieldCharactersMax) all.add('longText');
  if (attachment.length >= fieldCharactersMax) all.add('longFile');
  return [...all];
}

/** @param gaps null if they are unknown */
export function withGapWords({ texts, ...facts }: Document, gaps: readonly Gap[] | null): Document {
  const words = gaps === null ? [] : [checkedWord, ...withCuts(gaps, texts).map(gapWord)];
  const attachment = [texts.attachment, versionWord, ...words].join(textSeparator);
  return { ...facts, texts: { ...texts, attachment } };
}

/** Ends the reading of a file. Any other error means that the file is damaged. */
export class UnreadFile extends Error {
  readonly gap: Gap;

  constructor(gap: Gap) {
    super(gapKinds[gap].text);
    this.gap = gap;
  }
}
