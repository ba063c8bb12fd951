/** Matches keys against the per-domain settings (`routes.<domain>`, `domains.<domain>.…`), which are listed only when set. */
import { OperationError, refused } from '../../../runtime/base/errors.ts';
import { nearest } from '../../../runtime/base/suggest.ts';
import { parseDomain } from '../../mail/address.ts';
import type { SettingKind, SettingPattern } from '../setting-kinds.ts';

const placeholder = '<domain>';

export interface MatchedPattern {
  /** With the domain in A-labels. */
  readonly key: string;
  readonly is: SettingKind;
  readonly pattern: SettingPattern;
}

const partsOf = ({ name }: SettingPattern): readonly [string, string] => {
  const at = name.indexOf(placeholder);
  return [name.slice(0, at), name.slice(at + placeholder.length)];
};

/** Returns null when no pattern matches. @throws {OperationError} `badSetting` when the domain is invalid */
export function matchPattern(
  settingPatterns: readonly SettingPattern[],
  key: string,
  domainOf: (text: string, key: string) => string = requireDomain,
): MatchedPattern | null {
  for (const pattern of settingPatterns) {
    const [before, behind] = partsOf(pattern);
    if (key.length <= before.length + behind.length || !key.startsWith(before) || !key.endsWith(behind)) continue;
    const domain = domainOf(key.slice(before.length, key.length - behind.length), key);
    return { key: `${before}${domain}${behind}`, is: pattern.is, pattern };
  }
  return null;
}

function requireDomain(text: string, key: string): string {
  try {
    return parseDomain(text);
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    throw refused('badSetting', {
      problem: `${JSON.stringify(text)} in ${key.slice(0, 300)} is not a valid domain.`,
      fix: 'use a domain name such as example.org.',
    });
  }
}

/** Suggests a correction for a key that contains a domain: `domain.example.org.inDoubts` → `domains.example.org.inDoubt`. */
export function nearestPattern(settingPatterns: readonly SettingPattern[], key: string): string | null {
  const words = key.split('.');
  const [first = ''] = words;
  const last = words.at(-1) ?? '';
  for (const pattern of settingPatterns) {
    const [before, behind] = partsOf(pattern);
    const [head, tail] = [before.slice(0, -1), behind.slice(1)];
    if (words.length < (tail === '' ? 2 : 3) || nearest(first, [head]) === null) continue;
    if (tail === '') return `${before}${words.slice(1).join('.')}`;
    if (nearest(last, [tail]) !== null) return `${before}${words.slice(1, -1).join('.')}${behind}`;
  }
  // `domains.example.org`: the name of the setting is missing.
  const bare = settingPatterns.find(
    (pattern) => partsOf(pattern)[1] !== '' && nearest(first, [partsOf(pattern)[0].slice(0, -1)]) !== null,
  );
  return bare === undefined || words.length < 2 ? null : bare.name;
}
