/** The kind of value that names addresses of this machine: `name=address`, where several of one name are a pool. */
import { isIP } from 'node:net';
import type { z } from 'zod';
import { field, type FieldFacts, InvalidValueError } from './fields.ts';
import { entriesOf } from './host-ports.ts';

export interface SourceAddress {
  readonly name: string;
  /** IPv4 or IPv6. */
  readonly address: string;
}

const namePattern = /^[a-z0-9][a-z0-9-]{0,31}$/;

export function sourceAddresses(o: Pick<FieldFacts, 'does'>): z.ZodType<readonly SourceAddress[]> {
  return field({
    ...o,
    default: '',
    form: 'NAME=ADDRESS such as bulk=192.0.2.7, several of them with commas or as a list, or empty',
    read: (value) => entriesOf(value)?.map(sourceAddress),
  });
}

function sourceAddress(entry: string): SourceAddress {
  const equals = entry.indexOf('=');
  const [name, address] = [entry.slice(0, Math.max(0, equals)).trim(), entry.slice(equals + 1).trim()];
  if (!namePattern.test(name)) {
    throw new InvalidValueError(
      `${JSON.stringify(entry)} does not begin with a name of up to 32 of a-z, 0-9 and -, and "="`,
    );
  }
  if (isIP(address) === 0) throw new InvalidValueError(`${JSON.stringify(address)} is no IP address`);
  return { name, address: address.toLowerCase() };
}
