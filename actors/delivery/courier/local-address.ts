/** Addresses that lead to this machine or its link. The owner of a remote domain must not make us connect to them. */
import { BlockList, isIPv4 } from 'node:net';

const local = new BlockList();
// RFC 6890: "this network" (0.0.0.0 reaches the local host), loopback and link-local.
local.addSubnet('0.0.0.0', 8);
local.addSubnet('127.0.0.0', 8);
local.addSubnet('169.254.0.0', 16);
local.addAddress('::', 'ipv6');
local.addAddress('::1', 'ipv6');
local.addSubnet('fe80::', 10, 'ipv6');

/** True for loopback, unspecified and link-local addresses, also in IPv4-mapped form. */
export function isLocalAddress(ip: string): boolean {
  return local.check(ip.replace(/%.*/, ''), isIPv4(ip) ? 'ipv4' : 'ipv6');
}
