/** Tells public addresses from private ones. A remote domain or a tenant must not direct requests into a private network. */
import { BlockList, isIPv4 } from 'node:net';

/** RFC 6890: unspecified, private, shared, loopback, link-local, protocol, benchmark, multicast and reserved addresses. */
const privateIpv4 = [
  ...['0.0.0.0/8', '10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12'],
  ...['192.0.0.0/24', '192.168.0.0/16', '198.18.0.0/15', '224.0.0.0/3'],
];

const refused = new BlockList();
for (const [address = '', prefix] of privateIpv4.map((network) => network.split('/'))) {
  refused.addSubnet(address, Number(prefix));
  refused.addSubnet(`64:ff9b::${address}`, 96 + Number(prefix), 'ipv6');
}
// Teredo and 6to4 addresses contain arbitrary IPv4 addresses.
refused.addSubnet('2001::', 32, 'ipv6');
refused.addSubnet('2002::', 16, 'ipv6');

/** Global unicast, and NAT64 (RFC 6052). */
const globalIpv6 = new BlockList();
globalIpv6.addSubnet('2000::', 3, 'ipv6');
globalIpv6.addSubnet('64:ff9b::', 96, 'ipv6');

export function isPublicAddress(ip: string): boolean {
  return isIPv4(ip) ? !refused.check(ip) : globalIpv6.check(ip, 'ipv6') && !refused.check(ip, 'ipv6');
}
