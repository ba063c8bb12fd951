/** The reverse names (PTR) that a sending host needs. Pure. */
import { isIP, isIPv4 } from 'node:net';
import type { DnsRecord } from './dns-records.ts';

/** The PTR records that the given addresses of a host need. */
export function reverseRecords(host: string, addresses: readonly string[]): DnsRecord[] {
  return addresses
    .filter((address) => isIP(address) !== 0)
    .map((address) => ({
      purpose: 'ptr',
      type: 'PTR',
      name: reverseName(address),
      value: `${host}.`,
      isNeeded: false,
      why: `many receivers reject mail from ${address} without it; the provider of the address sets it`,
    }));
}

/** RFC 1035 §3.5, RFC 3596 §2.5. */
function reverseName(address: string): string {
  if (isIPv4(address)) return `${address.split('.').reverse().join('.')}.in-addr.arpa`;
  // A URL writes an embedded IPv4 address in hexadecimal.
  const [head = '', tail = ''] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const digits = (groups: string): string =>
    groups
      .split(':')
      .map((group) => group.padStart(4, '0'))
      .join('');
  const all = digits(head).padEnd(32 - digits(tail).length, '0') + digits(tail);
  return `${all.slice(0, 32).split('').reverse().join('.')}.ip6.arpa`;
}
