/**
 * Compiles the rules of the filter builder to a Sieve script, and reads them back from it.
 *
 * The script carries its rules in a comment, so it is the only record and moves with backups and renames. A checksum shows
 * whether it was edited elsewhere. An edited script counts as the user's own work and is never overwritten.
 *
 * A user's text appears only in quoted strings and in that JSON comment. The script requires neither "variables" nor
 * "encoded-character", so `${…}` in a string has no meaning.
 */
import { digest } from '../../../mail/fingerprint.ts';
import { filterRules } from './filter-rules.ts';
import type { FilterAction, FilterCondition, FilterRule } from './shapes.ts';

const notice = '# Written by the account page. If you edit this script, the page will no longer show or change it.';
const layout = /^[^\n]*\n# checksum: (\S+)\n(# rules: ([^\n]*)\n[^]*)$/;
const extensions = ['body', 'copy', 'fileinto', 'imap4flags', 'mailbox'];

const headerNames = { from: ['from'], to: ['to', 'cc'], subject: ['subject'], list: ['list-id'] } as const;

/** Flags come first, because `fileinto` stores the flags that are set when it runs (RFC 5232 §5). */
const actionOrder: readonly FilterAction['kind'][] = ['markRead', 'flag', 'forward', 'move', 'discard'];

export function scriptOfRules(rules: readonly FilterRule[]): string {
  const blocks = rules.filter(({ isEnabled }) => isEnabled).map(blockOf);
  const content = [`# rules: ${JSON.stringify(rules)}`, `require ${list(extensions)};`, ...blocks].join('\n');
  return `${notice}\n# checksum: ${digest([content])}\n${content}\n`;
}

/** Returns null for a script that the builder did not write, or that was edited since. */
export function rulesOfScript(source: string): readonly FilterRule[] | null {
  // An editor that only opens and saves a script may change its line ends.
  const text = source.replaceAll('\r\n', '\n').trimEnd();
  const [, checksum, content = '', json = ''] = layout.exec(text) ?? [];
  if (!text.startsWith(`${notice}\n`) || checksum !== digest([content])) return null;
  try {
    return filterRules.safeParse(JSON.parse(json)).data ?? null;
  } catch (error) {
    // Any user can compute the checksum of a script that is not ours.
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function blockOf({ match, conditions, actions, stops }: FilterRule): string {
  const ordered = actions.toSorted((a, b) => actionOrder.indexOf(a.kind) - actionOrder.indexOf(b.kind));
  const commands = [...ordered.map(commandOf), ...(stops ? ['stop'] : [])];
  const tests = conditions.map(testOf).join(',\n    ');
  return `\nif ${match}of (${tests}) {\n${commands.map((command) => `  ${command};\n`).join('')}}`;
}

function testOf(condition: FilterCondition): string {
  if (condition.field === 'size') return `size :${condition.test} ${condition.kilobytes}K`;
  const { field, test, text } = condition;
  const negation = test === 'lacks' ? 'not ' : '';
  if (field === 'body') return `${negation}body :text :contains ${list(spellings(text))}`;
  const names = list(headerNames[field]);
  if (test === 'contains' || test === 'lacks') {
    return `${negation}header :contains ${names} ${list(spellings(text))}`;
  }
  // "From ends with example.com" is about the address, and not the closing bracket after it.
  const subject = field === 'from' || field === 'to' ? 'address' : 'header';
  const literal = text.replace(/[\\*?]/g, '\\$&');
  const pattern = { is: literal, startsWith: `${literal}*`, endsWith: `*${literal}` }[test];
  return `${subject} :matches ${names} ${list(spellings(pattern))}`;
}

/** Sieve ignores the case of ASCII letters only, so a text with other letters is also looked for in its usual spellings. */
function spellings(text: string): string[] {
  const recased = (change: (letter: string) => string): string => text.replace(/\P{ASCII}/gu, change);
  const lower = recased((letter) => letter.toLowerCase());
  const capitalised = lower.replace(/(?<!\p{L})\P{ASCII}/gu, (letter) => letter.toUpperCase());
  return [...new Set([text, lower, capitalised, recased((letter) => letter.toUpperCase())])];
}

function commandOf(action: FilterAction): string {
  if (action.kind === 'move') return `fileinto :create ${quoted(action.folder)}`;
  if (action.kind === 'forward') return `redirect :copy ${quoted(action.address)}`;
  if (action.kind === 'discard') return 'discard';
  return `addflag ${quoted(action.kind === 'markRead' ? '\\Seen' : '\\Flagged')}`;
}

/** RFC 5228 §2.4.2. */
const quoted = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;

const list = (texts: readonly string[]): string => `[${texts.map(quoted).join(', ')}]`;
