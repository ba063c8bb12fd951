/**
 * Makes the commands in help, errors and advice runnable as the user started the program (`bin/program-name.mjs`).
 *
 * Sources and nodes always write `ringpost COMMAND`, in quotes, after a colon or at the start of a line. The command line replaces
 * the first word when it prints text for people. JSON, table cells, logs and messages of users do not pass through here.
 */

/** The name where a shell command can begin, and the word after it. Help may wrap a line between the two. */
const mention =
  /(?<=^ *|["`]|\$\(|(?:[:$|]|&&|Did you mean|[A-Z]=\S+) +| {2})ringpost(?=(?: |(?<="ringpost)\n *)(?!or\b)([a-z[-]+))/gm;

/** The fields of a result in which Ringpost gives advice. Any other field may hold data of a user. */
const adviceFields: ReadonlySet<string> = new Set([
  'advice',
  'checks',
  'cure',
  'fix',
  'notes',
  'problem',
  'refusal',
  'undo',
  'warnings',
  'why',
]);

/** @param data the values that `text` may quote. A command that occurs in them stays as it is, everywhere in the text. */
export function withProgram(text: string, program: string, data?: unknown): string {
  if (program === 'ringpost') return text;
  let quoted: string[] | undefined;
  return text.replace(mention, (name: string, word: string) => {
    quoted ??= wordsAfterName(data);
    // A screen may shorten a value.
    return quoted.some((each) => each.startsWith(word)) ? name : program;
  });
}

function wordsAfterName(data: unknown): string[] {
  if (typeof data === 'string') return Array.from(data.matchAll(/ringpost(?=\s+([a-z[-]+))/g), (match) => match[1]!);
  if (typeof data !== 'object' || data === null || ArrayBuffer.isView(data)) return [];
  return Object.entries(data).flatMap(([field, value]) => (adviceFields.has(field) ? [] : wordsAfterName(value)));
}

/** POSIX shells: within single quotes nothing is special but the single quote. */
export function shellQuoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Writes a command for an operator to paste. An intruder may have chosen the values, so none can act as shell syntax or an option. */
export function commandLine(
  name: string,
  args: readonly string[],
  options: Readonly<Record<string, boolean | string | readonly string[]>> = {},
): string {
  const hasDash = (words: readonly string[]): boolean => words.some((word) => word.startsWith('-'));
  const flags = Object.entries(options).flatMap(([flag, value]) => {
    if (typeof value === 'boolean') return value ? [`--${flag}`] : [];
    const values = [value].flat();
    return hasDash(values) ? values.map((each) => `--${flag}=${each}`) : [`--${flag}`, ...values];
  });
  const words = hasDash(args) ? [...flags, '--', ...args] : [...args, ...flags];
  return ['ringpost', name, ...words.map(shellQuoted)].join(' ');
}
