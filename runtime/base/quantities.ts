/**
 * Durations and sizes as an operator types them: how each is parsed and echoed, and when a bare number looks like a mistake.
 *
 * A bare number always means milliseconds or bytes. Other mail servers read it as seconds, kilobytes or megabytes, so a number
 * that makes more sense in such a unit gets a warning.
 */
import { durationInWords, minuteMs, parseDuration } from './durations.ts';
import { formatSize, parseSize } from './sizes.ts';

export interface Quantity {
  /** Returns null when the text is not a quantity of this kind. */
  parse(text: string): number | null;
  /** Formats a value with its unit. */
  format(value: number): string;
  /** The unit of a bare number, in the plural. */
  readonly bareUnit: string;
  /** Returns what a bare number was probably meant to be, or null when it is plausible as it stands. */
  probablyMeant(value: number): string | null;
}

const mebibyte = 1024 * 1024;

export const durationQuantity: Quantity = {
  parse: parseDuration,
  format: durationInWords,
  bareUnit: 'milliseconds',
  // Whole minutes are what a script that counts in milliseconds passes.
  probablyMeant: (ms) => (ms % minuteMs === 0 ? null : `${ms}s`),
};

export const sizeQuantity: Quantity = {
  parse: parseSize,
  format: formatSize,
  bareUnit: 'bytes',
  probablyMeant: (bytes) => (bytes === 0 || bytes >= mebibyte ? null : `${bytes}${bytes < 100_000 ? 'MB' : 'KB'}`),
};

/**
 * Returns a warning when `text` is a bare number that was probably meant in a larger unit, and null otherwise.
 * @param max the largest allowed value; a reading above it is not suggested
 */
export function unitWarning(quantity: Quantity, text: string, max = Number.MAX_SAFE_INTEGER): string | null {
  const bare = text.trim();
  if (!/^\d{1,15}(?:\.\d{1,6})?$/.test(bare)) return null;
  const suggestion = quantity.probablyMeant(Number(bare));
  const suggested = suggestion === null ? null : quantity.parse(suggestion);
  if (suggested === null || suggested > max) return null;
  const actual = quantity.format(Math.round(Number(bare)));
  return (
    `A number without a unit is ${quantity.bareUnit}, so ${bare} is ${actual}. ` +
    `If you meant ${quantity.format(suggested)}, write ${suggestion}.`
  );
}
