/** Decodes a small text file in any of the ways that editors and shells save one. */

export interface DecodedText {
  /** Without a byte order mark, and with LF line ends. */
  readonly text: string;
  /** True when the bytes are neither UTF-8 nor UTF-16. They are then read as Windows-1252, which may be wrong outside ASCII. */
  readonly isEncodingGuessed: boolean;
}

export function decodeTextFile(bytes: Uint8Array): DecodedText {
  const { name } = detectEncoding(bytes);
  try {
    const text = new TextDecoder(name === 'utf-32' ? 'utf-8' : name, { fatal: true }).decode(bytes);
    return { text: withLineFeeds(text), isEncodingGuessed: false };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return { text: withLineFeeds(new TextDecoder('windows-1252').decode(bytes)), isEncodingGuessed: true };
  }
}

export interface TextEncoding {
  /** `utf-8` stands for every encoding that has ASCII as a subset. */
  readonly name: 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32';
  readonly bomBytes: number;
}

/** Each pattern matches the first bytes in hex: a BOM, or two Latin-1 characters with their zero bytes. */
const encodings: readonly (readonly [RegExp, TextEncoding])[] = [
  [/^efbbbf/, { name: 'utf-8', bomBytes: 3 }],
  [/^(fffe0000|0000feff)/, { name: 'utf-32', bomBytes: 4 }],
  [/^fffe/, { name: 'utf-16le', bomBytes: 2 }],
  [/^feff/, { name: 'utf-16be', bomBytes: 2 }],
  [/^((?!00)..00){2}/, { name: 'utf-16le', bomBytes: 0 }],
  [/^(00(?!00)..){2}/, { name: 'utf-16be', bomBytes: 0 }],
];

export function detectEncoding(head: Uint8Array): TextEncoding {
  const hex = Buffer.from(head.subarray(0, 4)).toString('hex');
  return encodings.find(([pattern]) => pattern.test(hex))?.[1] ?? { name: 'utf-8', bomBytes: 0 };
}

const withLineFeeds = (text: string): string => text.replaceAll(/\r\r?\n|\r/g, '\n');
