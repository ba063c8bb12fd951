/** Configuration keys of the IMAP server. */
import { count, flag, milliseconds } from '../../../runtime/config/fields.ts';
import { listeners } from '../../../runtime/config/listeners.ts';
import { configPart } from '../../../runtime/config/schema.ts';

export const imapConfig = configPart({
  keys: () => ({
    imap: {
      listen: listeners({
        default: 'off',
        tls: ['starttls'],
        does: 'Addresses for IMAP with STARTTLS (RFC 9051), usually ":143". One thread serves these and imaps.listen.',
      }),
      allowClearAuth: flag({
        default: 'false',
        does:
          'Whether to accept passwords without TLS on loopback addresses of imap.listen, for local programs without ' +
          'TLS support. Other addresses always require TLS.',
      }),
      connectionsMax: count({
        default: 12_000,
        min: 1,
        max: 1_000_000,
        does:
          'Maximum number of open IMAP sessions. Further connections receive BYE. A mail client opens two to ten ' +
          'sessions, mostly idle. Each uses about 30 KB, or twice that with TLS. The open file limit of the process ' +
          'also applies.',
      }),
      connectionsPerClientMax: count({
        default: 1_000,
        min: 1,
        max: 1_000_000,
        does:
          'Maximum number of open IMAP sessions per client (an IPv4 address or an IPv6 /64). Further connections ' +
          'receive BYE. An office behind one address can have hundreds.',
      }),
      drainMs: milliseconds({
        default: 30_000,
        min: 0,
        max: 3_600_000,
        does:
          'Period over which a drained node closes its IMAP sessions, so that the clients do not all log in to the ' +
          'other nodes at once. At least ten sessions are closed per second. With 0, sessions stay open until the ' +
          'node stops.',
      }),
    },
    imaps: {
      listen: listeners({
        default: 'off',
        tls: ['implicit'],
        does:
          'Addresses for IMAP with implicit TLS (RFC 8314), usually ":993". Mail clients should prefer it to ' +
          'imap.listen.',
      }),
    },
  }),
});
