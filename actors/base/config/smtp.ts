/** Configuration keys of the SMTP server: inbound mail, submission and local programs. Cluster settings are in `settings.ts`. */
import { badConfigValue } from '../../../runtime/config/codes.ts';
import { count, flag, milliseconds, text } from '../../../runtime/config/fields.ts';
import { listeners } from '../../../runtime/config/listeners.ts';
import { configPart } from '../../../runtime/config/schema.ts';
import { trustedNetworks } from '../../../runtime/config/trusted-networks.ts';

const bytesPerThread = 512 * 2 ** 20;

export const smtpConfig = configPart({
  keys: (machine) => ({
    smtp: {
      listen: listeners({
        default: ':25',
        tls: ['starttls', 'none', 'implicit'],
        does: 'Addresses for inbound mail from other servers. Ports below 1024 need CAP_NET_BIND_SERVICE.',
      }),
      trustedNetworks: trustedNetworks({
        does:
          'Networks whose clients may send to any recipient without a login, for printers and other devices. It ' +
          'applies to the SMTP and submission ports. Their mail is signed with DKIM when it is from a local domain. ' +
          'Never list a proxy or NAT gateway through which other clients connect: that makes an open relay.',
      }),
      threads: count({
        default: Math.min(8, Math.max(1, Math.floor(machine.cores / 2))),
        defaultText: 'half of the cores, 1 to 8',
        min: 1,
        max: 64,
        does:
          'Number of SMTP worker threads, which share the SMTP ports. More threads spread TLS and parsing over more ' +
          'cores, but they compete with the core thread, so use fewer threads than cores. The SMTP limits apply per ' +
          'thread. By default there is at most one for each 512 MiB of limits.memoryBytes.',
      }),
      greetingDelayMs: milliseconds({
        default: 0,
        min: 0,
        max: 30_000,
        does:
          'Delay before the greeting. A client that sends first is rejected. This catches some spam software but ' +
          'delays every connection: at 100 ms, a client that connects for each message sends at most 10 per second.',
      }),
      idleTimeoutMs: milliseconds({
        default: 300_000,
        min: 1_000,
        max: 3_600_000,
        does:
          'Time without a complete command after which a session is closed with 421. RFC 5321 §4.5.3.2.7 recommends ' +
          '5 minutes. It drops to 10 seconds while three quarters of smtp.connectionsMax are in use.',
      }),
      dataRateMinBytesPerS: count({
        default: 100,
        min: 1,
        max: 1_000_000,
        does:
          'Minimum average transfer rate during DATA, in bytes per second. A slower session is closed to free its ' +
          'memory. A higher value disconnects legitimate clients on slow links.',
      }),
      backlogMsMax: milliseconds({
        default: 1_000,
        min: 100,
        max: 600_000,
        does:
          'Expected wait for the cluster, beyond which the node is overloaded and answers MAIL with 451. Clients that ' +
          'have logged in or are trusted get twice as long. A backlog below 256 lookups or commits is never ' +
          'refused, unless the SMTP thread itself is short of CPU. Raise it if slow links make every commit take ' +
          'longer.',
      }),
      connectionsMax: count({
        default: 12_000,
        min: 1,
        max: 1_000_000,
        does:
          'Maximum number of open sessions per SMTP thread. Further connections receive 421. A session uses about ' +
          '20 KB. The open file limit of the process also applies.',
      }),
      connectionsPerClientMax: count({
        default: 1_000,
        min: 1,
        max: 1_000_000,
        does:
          'Maximum number of open sessions per client (an IPv4 address or an IPv6 /64) and SMTP thread. Further ' +
          'connections receive 421. Lower it if single clients crowd out others. Large senders open a few dozen ' +
          'sessions.',
      }),
    },
  }),
  derivedDefaults(config) {
    // `limitsConfig` declares this key.
    const { limits, smtp } = config as typeof config & { readonly limits: { readonly memoryBytes: number } };
    return { 'smtp.threads': Math.min(smtp.threads, Math.max(1, Math.round(limits.memoryBytes / bytesPerThread))) };
  },
  check({ smtp }) {
    if (smtp.connectionsPerClientMax <= smtp.connectionsMax) return;
    throw badConfigValue({
      problem: `smtp.connectionsPerClientMax (${smtp.connectionsPerClientMax}) is above smtp.connectionsMax (${smtp.connectionsMax}).`,
      fix: 'lower the first or raise the second.',
    });
  },
});

export const submissionConfig = configPart({
  keys: () => ({
    submission: {
      listen: listeners({
        default: 'off',
        tls: ['starttls'],
        does:
          'Addresses for message submission with STARTTLS and authentication (RFC 6409), usually ":587". An account ' +
          'can send to any recipient, but only from its own addresses. The SMTP threads serve this port, and their ' +
          'limits apply.',
      }),
      allowClearAuth: flag({
        default: 'false',
        does:
          'Whether to accept passwords without TLS on loopback addresses of submission.listen, for local programs ' +
          'without TLS support. Other addresses always require TLS.',
      }),
    },
    submissions: {
      listen: listeners({
        default: 'off',
        tls: ['implicit'],
        does:
          'Addresses for message submission with implicit TLS (RFC 8314), usually ":465". Mail clients should ' +
          'prefer it to submission.listen. The SMTP threads serve this port.',
      }),
    },
    sendmail: {
      socket: text({
        default: 'off',
        form: 'off, or an absolute path of at most 100 characters such as /run/ringpost/sendmail.sock',
        pattern: /^(?:off|\/[^\0]{0,98}[^\0/])$/,
        does:
          'Unix socket on which "ringpost sendmail" submits mail, usually "/run/ringpost/sendmail.sock". Every ' +
          'local user who can reach the path may send to any recipient and from any address, without a login.',
      }),
      spool: text({
        default: 'off',
        form: 'off, or an absolute path such as /var/spool/ringpost',
        pattern: /^(?:off|\/[^\0]+)$/,
        does:
          'Directory in which "ringpost sendmail" leaves a message while the node is down or defers it. It needs ' +
          'sendmail.socket, and must belong to the user and group of the node, with mode 3777. The node creates it if it is ' +
          'missing. Every local user who can reach it may send mail.',
      }),
    },
  }),
});
