/** Shows setting values to people, with their units, and warns about values that were probably meant differently. */
import { OperationError } from '../../runtime/base/errors.ts';
import type { SettingKind } from './setting-kinds.ts';
import { settingOf } from './table.ts';

/** Formats a stored value with its unit: `432000000` of `queue.expire` is `5 days`. */
export function formatSetting(key: string, value: string): string {
  return value === '' ? value : (kindOf(key)?.format?.(value) ?? value);
}

/** Returns a warning about a value as it was typed, or null when it is plausible. */
export function settingWarning(key: string, typed: string): string | null {
  const warning = kindOf(key)?.warning?.(typed) ?? null;
  return warning === null ? null : `${key.trim()}: ${warning}`;
}

/** A node of a later version may report settings that this version does not know. */
function kindOf(key: string): SettingKind | null {
  try {
    return settingOf(key).is;
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
