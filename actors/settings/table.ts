/**
 * All cluster-wide settings (plan §11): what each is for, what it may be, what holds until somebody sets it.
 *
 * A value is kept as text in one canonical spelling, so that whoever needs a number takes `Number(value)`.
 * To add one, add a row. What belongs to one node is not here but in its TOML (`runtime/config/`).
 */
import type { SettingsAnswers } from './protocol.ts';
import { refused } from '../../runtime/base/errors.ts';
import { nearest } from '../../runtime/base/suggest.ts';
import { type MatchedPattern, matchPattern, nearestPattern } from './patterns.ts';
import { dayMs, minuteMs } from '../../runtime/base/durations.ts';
import { receiving } from './receiving.ts';
import { queueing, relaying } from './sending.ts';
import { permission, type Setting } from './setting.ts';
import { duration, type SettingKind, size } from './setting-kinds.ts';

/** Of the copies that a cluster keeps; who keeps them reads the two settings by these names. */
const copying: Readonly<Record<string, Setting>> = {
  'copies.repairAfter': {
    is: duration('a duration up to 30d, such as 15m, or none', 0, 30 * dayMs),
    byDefault: String(15 * minuteMs),
    does:
      'Time after which copies of a node that is dead are made on others, where there are any; 0: only ringpost remove does. ' +
      'Less means that a long restart is paid with copies, more that mail has a copy less for longer.',
    permission,
  },
  'copies.bytesPerSecond': {
    is: size('a size, such as 20MB, or none', 0, Number.MAX_SAFE_INTEGER),
    byDefault: '0',
    does: 'Bytes that each node takes a second of copies of shards; 0: what mail leaves room for. Less disturbs mail less, and takes longer.',
    permission,
  },
};

export const settingsTable: Readonly<Record<string, Setting>> = { ...receiving, ...relaying, ...queueing, ...copying };

/** An earlier program that leads the settings names none that is new since: these hold then. */
export const defaultSettings: SettingsAnswers['all'] = Object.fromEntries(
  Object.entries(settingsTable).map(([key, { byDefault }]) => [key, { value: byDefault, isDefault: true }]),
);

/** What a key means: a row of the table, or one of a domain. */
export type KnownSetting =
  | { readonly key: string; readonly is: SettingKind; readonly byDefault: string; readonly pattern: null }
  | MatchedPattern;

/**
 * `key` of the answer is the canonical one: domains are in A-labels.
 * @throws {OperationError} `unknownSetting`, which names the nearest one; `badSetting` when its domain is none
 */
export function settingOf(typed: string): KnownSetting {
  const key = tidyKey(typed);
  const setting = Object.hasOwn(settingsTable, key) ? settingsTable[key] : undefined;
  if (setting !== undefined) return { key, is: setting.is, byDefault: setting.byDefault, pattern: null };
  const matched = matchPattern(key);
  if (matched !== null) return matched;
  const near = nearestPattern(key) ?? nearest(key, Object.keys(settingsTable));
  const hint = near === null ? '`ringpost settings` lists them' : `did you mean ${near}?`;
  throw refused('unknownSetting', `there is no setting "${key}"; ${hint}`);
}

/** Removes stray blanks, and the final dot of a domain inside the key. */
const tidyKey = (typed: string): string => typed.trim().replace(/\.(?=\.|$)/, '');

/** Whether `key` is the name of a setting of the cluster, however its value may be. */
export function isSettingKey(typed: string): boolean {
  const key = tidyKey(typed);
  return Object.hasOwn(settingsTable, key) || matchPattern(key, (domain) => domain) !== null;
}

/** The canonical spellings. @throws {OperationError} `unknownSetting`; `badSetting`, which says what it may be */
export function parseSetting(key: string, given: string): { readonly key: string; readonly value: string } {
  const known = settingOf(key);
  const { is } = known;
  const value = is.canonical(is.isSecret === true ? given : given.trim());
  if (value !== null) return { key: known.key, value };
  const shown = is.isSecret === true ? 'this' : JSON.stringify(given.slice(0, 100));
  const byDefault =
    known.pattern === null ? `; the default is ${is.format?.(known.byDefault) ?? (known.byDefault || 'none')}` : '';
  const warning = is.warning?.(given) ?? null;
  const hint = warning === null ? '' : `. ${warning}`;
  throw refused('badSetting', `${shown} is not right for ${known.key}: it is ${is.what}${byDefault}${hint}`);
}
