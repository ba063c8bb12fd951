/** Finds a setting by its key, and parses and formats its values. The settings are listed in `../../settings-table.ts`. */
import { OperationError, refused } from '../../../runtime/base/errors.ts';
import { nearest } from '../../../runtime/base/suggest.ts';
import type { SettingKind } from '../setting-kinds.ts';
import { settingsTable } from '../../settings-table.ts';
import { type MatchedPattern, matchPattern, nearestPattern } from './patterns.ts';
import type { SettingsAnswers } from './protocol.ts';

/** These apply to settings that the leader of the settings actor does not report because it runs an older version. */
export const defaultSettings: SettingsAnswers['all'] = Object.fromEntries(
  Object.entries(settingsTable).map(([key, { byDefault }]) => [key, { value: byDefault, isDefault: true }]),
);

/** A setting of the table, or a per-domain setting. */
export type KnownSetting =
  | { readonly key: string; readonly is: SettingKind; readonly byDefault: string; readonly pattern: null }
  | MatchedPattern;

/**
 * Returns the setting with its canonical key, in which a domain is in A-labels.
 * @throws {OperationError} `unknownSetting`, which names the nearest one; `badSetting` when the domain is invalid
 */
export function settingOf(typed: string): KnownSetting {
  const key = tidySettingKey(typed);
  const setting = Object.hasOwn(settingsTable, key) ? settingsTable[key] : undefined;
  if (setting !== undefined) return { key, is: setting.is, byDefault: setting.byDefault, pattern: null };
  const matched = matchPattern(key);
  if (matched !== null) return matched;
  const near = nearestPattern(key) ?? nearest(key, Object.keys(settingsTable));
  throw refused('unknownSetting', {
    problem: `Unknown setting "${key}".`,
    fix: near === null ? 'run "ringpost settings" to list the settings.' : `did you mean ${near}?`,
  });
}

/** Removes stray blanks, and the final dot of a domain inside the key. */
export const tidySettingKey = (typed: string): string => typed.trim().replace(/\.(?=\.|$)/, '');

/** Whether a key names a cluster-wide setting. */
export function isSettingKey(typed: string): boolean {
  const key = tidySettingKey(typed);
  return Object.hasOwn(settingsTable, key) || matchPattern(key, (domain) => domain) !== null;
}

/** Returns the canonical key and value. @throws {OperationError} `unknownSetting`, `badSetting` */
export function parseSetting(key: string, given: string): { readonly key: string; readonly value: string } {
  const known = settingOf(key);
  const { is } = known;
  const value = is.canonical(is.isSecret === true ? given : given.trim());
  if (value !== null) return { key: known.key, value };
  const shown = is.isSecret === true ? '' : ` ${JSON.stringify(given.slice(0, 100))}`;
  const warning = is.warning?.(given) ?? null;
  const byDefault =
    known.pattern === null ? ` The default is ${is.format?.(known.byDefault) ?? (known.byDefault || 'none')}.` : '';
  throw refused('badSetting', {
    problem: `Invalid value${shown} for ${known.key}.${warning === null ? '' : ` ${warning}`}`,
    fix: `use ${is.what}.${byDefault}`,
  });
}

/** Formats a stored value with its unit: `432000000` of `queue.expire` is `5 days`. */
export function formatSetting(key: string, value: string): string {
  return value === '' ? value : (kindOf(key)?.format?.(value) ?? value);
}

/** Hides the secret parts of a value that is not a secret as a whole. */
export const redactSetting = (key: string, value: string): string => kindOf(key)?.redact?.(value) ?? value;

/** Returns a warning about a value as it was typed, or null when it is plausible. */
export function settingWarning(key: string, typed: string): string | null {
  const warning = kindOf(key)?.warning?.(typed) ?? null;
  return warning === null ? null : `${key.trim()}: ${warning}`;
}

export interface SettingDescription {
  readonly does: string;
  /** The allowed values, as in "an integer from 1 to 100". */
  readonly allowed: string;
  /** The default with its unit. Null for a per-domain setting, which has none. */
  readonly defaultText: string | null;
  readonly isSecret: boolean;
}

/** Returns null for a setting that this version does not know. */
export function describeSetting(key: string): SettingDescription | null {
  const known = knownOrNull(key);
  if (known === null) return null;
  return {
    does: (known.pattern ?? settingsTable[known.key])?.does ?? '',
    allowed: known.is.what,
    defaultText: known.pattern === null ? formatSetting(key, known.byDefault) : null,
    isSecret: known.is.isSecret === true,
  };
}

const kindOf = (key: string): SettingKind | null => knownOrNull(key)?.is ?? null;

/** A node of a later version may report settings that this version does not know. */
function knownOrNull(key: string): KnownSetting | null {
  try {
    return settingOf(key);
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
