/**
 * Parses the file of `ringpost account import`: one JSON object per line.
 *
 * Promises: every field is used or rejected by name, and an error never shows a password.
 */
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import { parseSize } from '../../../runtime/base/sizes.ts';
import { nearest } from '../../../runtime/base/suggest.ts';
import { safeText } from '../../../runtime/cli/units.ts';

export interface ImportedAccount {
  address: string;
  passwordHash: string | null;
  // Absent unless given, because a node of an earlier version rejects them.
  password?: string;
  displayName?: string;
  quotaBytes?: number;
}

const fieldNames = ['address', 'password', 'passwordHash', 'name', 'quota'] as const;
type FieldName = (typeof fieldNames)[number];

/** By spelling without case and separators. `account list --json` prints the two further names. */
const fieldsBySpelling: ReadonlyMap<string, FieldName> = new Map([
  ...fieldNames.map((name) => [name.toLowerCase(), name] as const),
  ['displayname', 'name'],
  ['quotabytes', 'quota'],
]);

const charactersMax = { address: 1_024, password: 1_024, passwordHash: 1_024, name: 200 } as const;
const lineCharactersMax = 64 * 1024;
const lineFormat = 'write one JSON object per line, such as {"address": "ann@example.org"}';

const badLine = (number: number, problem: string, fix: string): OperationError =>
  refused('badAccounts', { problem: `Line ${number} ${safeText(problem)}. No account was created.`, fix: `${fix}.` });

/**
 * @param onQuota receives each quota as it was written
 * @throws {OperationError} `badAccounts`
 */
export function parseAccounts(
  lines: readonly string[],
  onQuota: (text: string, lineNumber: number) => void,
): ImportedAccount[] {
  const accounts = new Map<string, { readonly account: ImportedAccount; readonly number: number }>();
  for (const [i, line] of lines.entries()) {
    // `trim` also removes the BOM that joining two files leaves at the start of a line.
    const text = line.trim();
    if (text === '') continue;
    const number = i + 1;
    const fields = parseFields(text, number);
    const account = accountOf(fields, number);
    if (fields.has('quota')) onQuota(String(fields.get('quota')), number);
    const address = account.address.toLowerCase();
    const earlier = accounts.get(address);
    if (earlier === undefined) accounts.set(address, { account, number });
    else if (JSON.stringify({ ...earlier.account, address }) !== JSON.stringify({ ...account, address })) {
      throw badLine(number, `repeats ${address} of line ${earlier.number} with other values`, 'remove one of them');
    }
  }
  return [...accounts.values()].map(({ account }) => account);
}

/** Leaves out the fields whose value is null. */
function parseFields(line: string, number: number): ReadonlyMap<FieldName, unknown> {
  if (line.length > lineCharactersMax) throw badLine(number, 'is longer than 64 KiB', lineFormat);
  if (line.startsWith('['))
    throw badLine(number, 'begins a JSON array', `${lineFormat}; jq -c '.[]' converts an array`);
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    throw badLine(number, 'is not valid JSON', lineFormat);
  }
  if (typeof value !== 'object' || value === null) throw badLine(number, 'is not a JSON object', lineFormat);
  const fields = new Map<FieldName, unknown>();
  for (const [key, given] of Object.entries(value)) {
    const name = fieldsBySpelling.get(key.toLowerCase().replace(/[\s_-]/g, ''));
    if (name === undefined) {
      const similar = nearest(key, fieldNames);
      const fix = similar === null ? `remove it; the fields are ${fieldNames.join(', ')}` : `write "${similar}"`;
      throw badLine(number, `has the unknown field "${key}"`, fix);
    }
    if (typeof given === 'object' && given !== null)
      throw badLine(number, `has a nested value in "${key}"`, lineFormat);
    if (fields.has(name)) throw badLine(number, `has the field "${name}" twice`, 'remove one of them');
    if (given !== null) fields.set(name, given);
  }
  // JSON.parse silently keeps the last of two equal keys.
  const keys = line.match(/"(?:[^"\\]|\\.)*"\s*:?/g)?.filter((token) => token.endsWith(':')) ?? [];
  if (keys.length > Object.keys(value).length) throw badLine(number, 'has a field twice', 'remove one of them');
  return fields;
}

function accountOf(fields: ReadonlyMap<FieldName, unknown>, number: number): ImportedAccount {
  const textOf = (name: keyof typeof charactersMax): string | null => {
    const value = fields.get(name);
    if (value === undefined) return null;
    if (typeof value !== 'string') throw badLine(number, `has a "${name}" that is not a string`, 'put it in quotes');
    const max = charactersMax[name];
    if (value.length > max) throw badLine(number, `has a "${name}" of more than ${max} characters`, 'shorten it');
    if (/\p{Cc}/u.test(name === 'password' ? value : value.trim())) {
      throw badLine(number, `has a control character in "${name}"`, 'remove it');
    }
    return value;
  };
  const address = textOf('address')?.trim() ?? '';
  if (address === '') throw badLine(number, 'has no "address"', lineFormat);
  const account: ImportedAccount = { address, passwordHash: textOf('passwordHash')?.trim() ?? null };
  const password = textOf('password');
  if (password === '') throw badLine(number, 'has an empty "password"', 'give a password or remove the field');
  if (password !== null && account.passwordHash !== null) {
    throw badLine(number, 'has both "password" and "passwordHash"', 'remove one of them');
  }
  if (
    password !== null &&
    /^(\$(argon2\w+|2[aby]|[156y])\$|\{(\w+-CRYPT|CRYPT|S?SHA\d*|ARGON2\w+|PLAIN)\})/.test(password)
  ) {
    throw badLine(number, 'has a password hash in "password"', 'give an argon2id hash as "passwordHash"');
  }
  if (password !== null) account.password = password;
  const name = textOf('name');
  if (name !== null) account.displayName = name.trim();
  if (fields.has('quota')) {
    const quota = String(fields.get('quota'));
    const bytes = parseSize(quota);
    if (bytes === null)
      throw badLine(number, `has the invalid quota "${quota}"`, 'write a size such as "2GB", or "none"');
    account.quotaBytes = bytes;
  }
  return account;
}
