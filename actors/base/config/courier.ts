/** Configuration keys of outbound delivery. The cluster-wide settings are in `settings.ts`. */
import { isIP } from 'node:net';
import { count, field, InvalidValueError, milliseconds } from '../../../runtime/config/fields.ts';
import { entriesOf } from '../../../runtime/config/host-ports.ts';
import { configPart } from '../../../runtime/config/schema.ts';

/** A local address to send from. Addresses with the same name form a pool. */
export interface SourceAddress {
  readonly name: string;
  /** IPv4 or IPv6. */
  readonly address: string;
}

export const courierConfig = configPart({
  keys: () => ({
    courier: {
      connectionsMax: count({
        default: 200,
        min: 1,
        max: 10_000,
        does:
          'Maximum number of concurrent outbound connections, over all domains. Each uses about 100 KB. ' +
          'Unresponsive domains can occupy only part of them.',
      }),
      sources: field<readonly SourceAddress[]>({
        default: '',
        form: 'NAME=ADDRESS such as bulk=192.0.2.7, several separated by commas or as a list, or empty',
        read: (value) => entriesOf(value)?.map(parseSourceAddress),
        does:
          'Local addresses for outbound mail, named for use in the settings pools.streams, pools.senders, ' +
          'queue.source and domains.<domain>.source. Addresses with the same name form an IP pool across all nodes, and are ' +
          'used in turn. Each needs forward-confirmed ' +
          'reverse DNS and its own ip4: or ip6: term in the SPF record of every sending domain. "ringpost dns" ' +
          'lists these terms, except for private addresses.',
      }),
    },
    rehearsal: {
      recipients: field<readonly string[]>({
        default: '',
        form: 'email addresses, separated by commas or as a list, or empty',
        read: (value) => entriesOf(value)?.map(parseRecipient),
        does:
          'The only outside addresses to which a node of a test cluster sends mail. Mail to any other stays in the queue. ' +
          'A real node ignores this key.',
      }),
    },
    shutdown: {
      graceMs: milliseconds({
        default: 60_000,
        min: 0,
        max: 600_000,
        does:
          'Maximum time that SIGTERM and "ringpost drain" wait for remote servers to confirm messages that are already ' +
          'sent. A message that is unconfirmed when the node stops is in doubt, and may be delivered twice. The stop ' +
          'timeout of the service manager should be at least 15 seconds longer.',
      }),
    },
  }),
});

function parseRecipient(entry: string): string {
  if (/^[^\s@*]+@[^\s@*]+$/.test(entry)) return entry.toLowerCase();
  throw new InvalidValueError(`${JSON.stringify(entry)} is not a complete email address`);
}

function parseSourceAddress(entry: string): SourceAddress {
  const equals = entry.indexOf('=');
  const [name, address] = [entry.slice(0, Math.max(0, equals)).trim(), entry.slice(equals + 1).trim()];
  if (!/^[a-z0-9][a-z0-9-]{0,31}$/.test(name)) {
    throw new InvalidValueError(
      `${JSON.stringify(entry)} does not begin with a name of up to 32 characters (a-z, 0-9 and -) and "="`,
    );
  }
  if (isIP(address) === 0) throw new InvalidValueError(`${JSON.stringify(address)} is not an IP address`);
  return { name, address: address.toLowerCase() };
}
