/**
 * Makes untrusted text harmless to display. Control characters could move the cursor or type a command, and bidirectional
 * overrides reorder the text after them. Right-to-left letters, direction marks and joiners are ordinary text.
 */

export const unsafeCharacters = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** Writes them as `\u….`, except those in `keep`. JSON keeps its meaning if its line ends are kept. */
export function safeText(text: string, keep = ''): string {
  return text.replace(unsafeCharacters, (character) =>
    keep.includes(character) ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
