/** Finds the object of a request, and the domains that it concerns, in its arguments. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { parseDomain } from '../../mail/address.ts';
import { harmlessText, isFields } from './redact.ts';

const targetFields = ['address', 'account', 'domain', 'key', 'name', 'id', 'alert', 'from'];
const addressFields = ['address', 'newAddress', 'account'];
/** A request about more domains counts as one about the cluster. */
const domainsMax = 20;

export function targetOf(args: unknown): string | null {
  if (!isFields(args)) return null;
  const target = targetFields.map((name) => args[name]).find((value) => typeof value === 'string');
  return target === undefined ? null : harmlessText(target);
}

/** @param given domains or addresses that the caller knows to be concerned */
export function domainsOf(args: unknown, given: readonly string[] = []): string[] {
  const names = given.length > 0 ? given : namesIn(args);
  const domains = new Set(names.flatMap((name) => domainIn(name) ?? []));
  return domains.size > domainsMax ? [] : [...domains].sort();
}

function namesIn(args: unknown): string[] {
  if (!isFields(args)) return [];
  const addresses = addressFields
    .map((name) => args[name])
    .filter((text) => typeof text === 'string' && text.includes('@'));
  const imported = Array.isArray(args['accounts'])
    ? args['accounts'].filter(isFields).map(({ address }) => address)
    : [];
  return [...addresses, ...imported, args['domain']].filter((text) => typeof text === 'string');
}

function domainIn(text: string): string | null {
  try {
    return parseDomain(text.slice(text.lastIndexOf('@') + 1).trim());
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
