/** Keys that grant a right to the clients in a list of IP networks. `../base/ip-networks.ts` matches the addresses. */
import { formatNetwork, networkBase, parseNetwork } from '../base/ip-networks.ts';
import { type Field, field, InvalidValueError } from './fields.ts';
import { entriesOf } from './host-ports.ts';

/** The value is a list of networks in their usual spelling. It is empty by default. */
export function trustedNetworks({ does }: { readonly does: string }): Field<readonly string[]> {
  return field({
    does,
    default: '',
    form:
      'IP addresses or networks such as 192.0.2.7, 10.1.0.0/24 or 2001:db8:1::/64, several separated by commas or ' +
      'as a list, or empty',
    read: (value) => entriesOf(value)?.map((each) => usualNetwork(each.trim())),
  });
}

const allNetworks = ['0.0.0.0/0', '::/0'];

/** For a key that restricts something that is open by default. `all` stands for every address, and an empty list for none. */
export function allowedNetworks({ does }: { readonly does: string }): Field<readonly string[]> {
  return field({
    does,
    default: 'all',
    form:
      'all, or IP addresses or networks such as 192.0.2.7, 10.1.0.0/24 or 2001:db8:1::/64, several separated by ' +
      'commas or as a list, or empty for none',
    read: (value) =>
      entriesOf(value)
        ?.flatMap((each) => (each.trim().toLowerCase() === 'all' ? allNetworks : [each.trim()]))
        .map((each) => (allNetworks.includes(each) ? each : usualNetwork(each))),
  });
}

/** @throws InvalidValueError */
export function usualNetwork(text: string): string {
  const quoted = JSON.stringify(text);
  // Postfix writes IPv6 networks as [2001:db8::]/32.
  const network = parseNetwork(text.replace(/^\[([^\]]*)\]/, '$1'));
  if (network === null) throw new InvalidValueError(`${quoted} is not an IP address or network`);
  if (network.prefixLength === 0) throw new InvalidValueError(`${quoted} would trust the whole internet`);
  const usual = formatNetwork(network);
  // 192.0.2.7/2 is more likely a typing error than a wish to trust a quarter of the internet.
  if (networkBase(network) !== network.address)
    throw new InvalidValueError(`${quoted} has bits set beyond its prefix (the network would be ${usual})`);
  return usual;
}
