/** Settings for outbound mail: the relay and the queue. */
import { dayMs, hourMs, minuteMs } from '../../runtime/base/durations.ts';
import { permission, type Setting } from './setting.ts';
import { choice, count, duration, durations, hostPortOrNone, secret, sourceName, text } from './setting-kinds.ts';

/** Shorter waits would keep a courier busy with one dead server. */
const wait = duration('a duration', 100, 7 * dayMs);

export const relaying: Readonly<Record<string, Setting>> = {
  relay: {
    is: hostPortOrNone,
    byDefault: '',
    does: 'Server that takes all mail for other domains, except those with a route; none: it goes to their own servers (MX).',
    permission,
  },
  'relay.user': {
    is: text('a user name of at most 320 characters, or nothing', 320),
    byDefault: '',
    does: 'User name at the relay. Empty: nobody logs in.',
    permission,
  },
  'relay.password': {
    is: secret('a password of at most 1,000 characters without control characters', 1_000),
    byDefault: '',
    does: 'Password at the relay. It is never shown again, and is sent only to a relay whose certificate is good.',
    permission,
  },
  'relay.tls': {
    is: choice('opportunistic', 'required', 'implicit', 'none'),
    byDefault: 'opportunistic',
    does:
      'TLS with the relay. opportunistic: STARTTLS where it is offered. required: STARTTLS with a valid certificate, or mail ' +
      'waits. implicit: TLS from the first byte on any port, with a valid certificate. none: no STARTTLS.',
    permission,
  },
};

export const queueing: Readonly<Record<string, Setting>> = {
  'queue.retry': {
    is: durations('one to 50 durations, such as 5m 15m 1h 4h', wait, 50),
    byDefault: [...[1, 5, 15, 30].map((minutes) => minutes * minuteMs), hourMs, 2 * hourMs, 4 * hourMs].join(' '),
    does: 'Waits between the attempts at a mail; the last one repeats. Shorter ones cost attempts at servers that are down.',
    permission,
  },
  'queue.expire': {
    is: duration('a duration from 1s to 30d, such as 5d', 1_000, 30 * dayMs),
    byDefault: String(5 * dayMs),
    does: 'Age at which a mail is given up and its sender told. RFC 5321 §4.5.4.1 advises 4 to 5 days.',
    permission,
  },
  'queue.delayWarn': {
    is: duration('a duration up to 30d, such as 4h, or none', 0, 30 * dayMs),
    byDefault: String(4 * hourMs),
    does: 'Age at which a sender is told that the mail still waits; 0: never.',
    permission,
  },
  'queue.attemptTimeout': {
    is: duration('a duration from 1s to 1h, such as 10m', 1_000, hourMs),
    byDefault: String(10 * minuteMs),
    does:
      'Time that an attempt may go without progress. It caps the wait for each SMTP step, and an attempt whose node is lost ' +
      'is in doubt after it. RFC 5321 §4.5.3.2.6 gives a server ten minutes for its last reply: less means more doubt.',
    permission,
  },
  'queue.inDoubt': {
    is: choice('retry', 'hold', 'drop'),
    byDefault: 'retry',
    does: 'What becomes of a mail whose remote reply was lost: retry may deliver it twice, drop may lose it, hold waits for you.',
    permission,
  },
  'queue.concurrency': {
    is: count(1, 1_000),
    byDefault: '20',
    does: 'Dialogues at a time with the servers of one domain, of the whole cluster. More is faster, and more refuse it.',
    permission,
  },
  'queue.perMinute': {
    is: count(0, 1_000_000),
    byDefault: '0',
    does: 'Attempts at mails for one domain that are begun in any minute, of the whole cluster; 0: no limit.',
    permission,
  },
  'queue.mailsPerConnection': {
    is: count(1, 10_000),
    byDefault: '100',
    does: 'Mails that go over one connection. More save handshakes; some servers end a connection after so many.',
    permission,
  },
  'queue.ipVersions': {
    is: choice('any', 'ipv4', 'ipv6'),
    byDefault: 'any',
    does: 'IP versions used for outbound mail. any tries IPv4 first. A relay or route given as an IP address is always used.',
    permission,
  },
  'queue.allowLocalMx': {
    is: choice('true', 'false'),
    byDefault: 'false',
    does:
      'Whether mail may go to an MX host or address literal with a loopback, unspecified or link-local address. ' +
      'The relay and routes may always have one.',
    permission,
  },
  'queue.source': {
    is: sourceName,
    byDefault: '',
    does:
      'Name of the addresses that mail is sent from (courier.sources of each node). A node that has none of that name ' +
      'sends from its usual address, as all do when this is none.',
    permission,
  },
};
