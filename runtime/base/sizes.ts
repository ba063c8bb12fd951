/** Sizes in bytes as people read and write them: powers of 1024, everywhere in the program. */
const sizeUnits = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** `10.4 MiB`; below 1 KiB exact. */
export function formatSize(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < sizeUnits.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${unit === 0 ? value : value.toFixed(1)} ${sizeUnits[unit]}`;
}

const unitPattern = /^(?:b|bytes?|([kmgt])(?:i?b)?|(kilo|kibi|mega|mebi|giga|gibi|tera|tebi)bytes?)?$/;

/**
 * Parses `500M`, `2 GiB` or `10 gigabytes`. A bare number is bytes. `none` and `unlimited` are 0, which means no limit.
 * @returns null when the text is not a size
 */
export function parseSize(text: string): number | null {
  const lower = text.trim().toLowerCase();
  if (lower === 'none' || lower === 'unlimited') return 0;
  const [, amount, spelling = ''] = /^(\d+(?:\.\d+)?)\s*([a-z]*)$/.exec(lower) ?? [];
  const unit = unitPattern.exec(spelling);
  if (amount === undefined || unit === null) return null;
  const prefix = unit[1] ?? unit[2];
  const power = prefix === undefined ? 0 : 'kmgt'.indexOf(prefix.charAt(0)) + 1;
  const bytes = Math.round(Number(amount) * 1024 ** power);
  return Number.isSafeInteger(bytes) ? bytes : null;
}
