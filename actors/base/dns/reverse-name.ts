/** The name under which the PTR record of an address is published. */
import { isIPv4 } from 'node:net';

/** RFC 1035 §3.5, RFC 3596 §2.5. */
export function reverseName(address: string): string {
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
