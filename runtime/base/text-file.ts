/** Decodes a small text file in any of the ways that editors and shells save one. */

export interface DecodedText {
  /** Without a byte order mark, and with LF line ends. */
  readonly text: string;
  /** True when the bytes are neither UTF-8 nor UTF-16. They are then read as Windows-1252, which may be wrong outside ASCII. */
  readonly isEncodingGuessed: boolean;
}

export function decodeTextFile(bytes: Uint8Array): DecodedText {
  try {
    const text = new TextDecoder(unicodeEncodingOf(bytes), { fatal: true }).decode(bytes);
    return { text: withLineFeeds(text), isEncodingGuessed: false };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return { text: withLineFeeds(new TextDecoder('windows-1252').decode(bytes)), isEncodingGuessed: true };
  }
}

/** Without a byte order mark, UTF-16 is recognised by the zero byte of an ASCII first character. */
function unicodeEncodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

const withLineFeeds = (text: string): string => text.replaceAll(/\r\r?\n|\r/g, '\n');
