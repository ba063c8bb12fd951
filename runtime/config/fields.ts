/**
 * The kinds of values that a key can have. Each takes what TOML gives (a string, a number, a list …) as well as the text
 * that the environment and `--set` give, and says in words what it allows.
 */
import { durationQuantity, type Quantity, sizeQuantity, unitWarning } from '../base/quantities.ts';
import { formatSize } from '../base/sizes.ts';

export const kibibyte = 1024;
export const mebibyte = 1024 * kibibyte;
export const gibibyte = 1024 * mebibyte;

/** What the reference prints for a key. */
export interface FieldFacts {
  /** What it does, when to change it, and the cost of raising it, in complete sentences. */
  readonly does: string;
  /** What is allowed, to complete "it must be …". */
  readonly form: string;
  readonly defaultText: string;
  readonly unit?: FieldUnit | undefined;
  /** True if an invalid value may hold a secret, so that its error must not repeat it. */
  readonly isSecret?: boolean | undefined;
}

/** Describes a key whose value is a duration or a size. */
export interface FieldUnit {
  readonly quantity: Quantity;
  readonly max: number;
}

/** How one value is read: the value, or undefined when it is not allowed. */
export type Reading<T> = (value: unknown) => T | undefined;

export interface FieldOptions<T> {
  readonly does: string;
  /** Given as an operator would write it, and read like any other value. */
  readonly default: string | number;
  /** For the reference, where the default depends on the machine. */
  readonly defaultText?: string;
  readonly form: string;
  readonly read: Reading<T>;
  readonly unit?: FieldUnit;
  /** See `FieldFacts`. To hide a valid value too, let `read` return a `Secret`. */
  readonly isSecret?: boolean;
}

/** Thrown by a reading to explain more than `form` does. */
export class InvalidValueError extends Error {}

/** One configuration key, without its name. */
export class Field<T = unknown> {
  readonly facts: FieldFacts;
  readonly #o: FieldOptions<T>;

  constructor(options: FieldOptions<T>) {
    const { does, form, unit, isSecret, defaultText = String(options.default) } = options;
    this.#o = options;
    this.facts = { does, form, defaultText: defaultText === '' ? 'none' : defaultText, unit, isSecret };
  }

  /** Returns either the value, or the reason why it is not allowed. */
  read(given: unknown = this.#o.default): { readonly value?: T; readonly problem?: string } {
    const { read, form } = this.#o;
    try {
      const value = read(given);
      return value === undefined ? { problem: `it must be ${form}` } : { value };
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      return { problem: `${error.message}; it must be ${form}` };
    }
  }
}

export const field = <T>(options: FieldOptions<T>): Field<T> => new Field(options);

type Common = Pick<FieldOptions<never>, 'does' | 'defaultText'>;

interface TextOptions extends Common {
  readonly default: string;
  readonly form: string;
  readonly pattern?: RegExp;
  /** Runs before the pattern is checked. Absent for paths, in which any character may be meant. */
  readonly tidy?: (value: unknown) => unknown;
}

export function text(o: TextOptions): Field<string> {
  const { pattern = /^[^\0]*$/s, tidy = (value) => value } = o;
  return field({
    ...o,
    read(given) {
      const value = tidy(given);
      return typeof value === 'string' && pattern.test(value) ? value : undefined;
    },
  });
}

export const trimmed = (value: unknown): unknown => (typeof value === 'string' ? value.trim() : value);

/** A keyword may be written in any letter case, and with blanks around it. */
export const keywordOf = (value: unknown): unknown => (typeof value === 'string' ? value.trim().toLowerCase() : value);

export function oneOf<const T extends string>(o: Common & { default: T; values: readonly T[] }): Field<T> {
  return field({
    ...o,
    form: `one of ${o.values.join(', ')}`,
    read: (value) => o.values.find((each) => each.toLowerCase() === keywordOf(value)),
  });
}

const flagValues: ReadonlyMap<unknown, boolean> = new Map([
  ...[true, 'true', 'yes', 'on'].map((spelling) => [spelling, true] as const),
  ...[false, 'false', 'no', 'off'].map((spelling) => [spelling, false] as const),
]);

export function flag(o: Common & { default: 'true' | 'false' }): Field<boolean> {
  return field({ ...o, form: 'true or false', read: (value) => flagValues.get(keywordOf(value)) });
}

interface Range {
  readonly default: number;
  readonly min: number;
  readonly max: number;
}

export function count(o: Common & Range): Field<number> {
  const { min, max } = o;
  return field({
    ...o,
    form: `an integer from ${min} to ${max}`,
    read: (value) => within(o, typeof value === 'string' && /^\d{1,15}$/.test(value.trim()) ? Number(value) : value),
  });
}

export function milliseconds(o: Common & Range): Field<number> {
  return field({
    ...o,
    form: `milliseconds from ${o.min} to ${o.max}, or with a unit: 500ms, 30s, 5min`,
    ...withUnit(durationQuantity, o),
  });
}

export function sizeBytes(o: Common & Range): Field<number> {
  return field({
    ...o,
    defaultText: o.defaultText ?? `${o.default} (${formatSize(o.default)})`,
    form: `bytes from ${formatSize(o.min)} to ${formatSize(o.max)}, or with a unit: 512KB, 25MB, 2GB (1 KB is 1,024 bytes)`,
    ...withUnit(sizeQuantity, o),
  });
}

function within({ min, max }: Range, value: unknown): number | undefined {
  const fits = typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max;
  return fits ? value : undefined;
}

function withUnit(quantity: Quantity, range: Range): Pick<FieldOptions<number>, 'read' | 'unit'> {
  return {
    unit: { quantity, max: range.max },
    read(given) {
      if (typeof given !== 'string' && typeof given !== 'number') return undefined;
      const value = within(range, typeof given === 'string' ? quantity.parse(given) : given);
      const warning = value === undefined ? unitWarning(quantity, String(given), range.max) : null;
      if (warning !== null) throw new InvalidValueError(warning.replace(/\.$/, ''));
      return value;
    },
  };
}
