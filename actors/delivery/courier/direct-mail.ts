/**
 * Sends one small ASCII message at once, without the queue, for when the cluster cannot commit. It follows the routes, the relay and
 * the TLS settings, but not MTA-STS or DANE, whose cache needs a quorum. The caller retries.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { type ClusterSettings, wayOf } from '../delivery-domain/policy.ts';
import { dnsResolver } from '../../base/dns/resolver.ts';
import { Dialer } from './dialer.ts';
import { courierLimits } from './limits.ts';
import { isLoopback } from './open-session.ts';
import { isPositive, noReply, type Reply } from './reply.ts';
import { Session } from './session.ts';
import { Sources } from './sources.ts';
import { opportunisticTls } from './tls-policy.ts';
import { WireBytes } from './wire-bytes.ts';

export interface DirectContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly hostname: string;
  readonly dnsServers: readonly string[];
  readonly settings: ClusterSettings;
  readonly signal: AbortSignal;
}

export interface DirectMail {
  readonly from: string;
  readonly to: string;
  readonly bytes: Uint8Array;
}

/** Short, so that a dead first MX leaves time for the second. */
const limits = { ...courierLimits, connectMsMax: 10_000 };

/** Returns the reply to the final dot, or the first failure. */
export async function sendDirectly(mail: DirectMail, context: DirectContext): Promise<Reply> {
  const { clock, random, hostname, dnsServers, settings, signal } = context;
  const domain = mail.to.slice(mail.to.lastIndexOf('@') + 1);
  let cut: (() => void) | null = null;
  const holds = (held: (() => void) | null): void => {
    cut = held;
    if (signal.aborted && held !== null) clock.soon(held);
  };
  signal.addEventListener('abort', () => cut?.());
  const dialer = new Dialer(domain, wayOf(domain, settings), null, {
    resolver: dnsResolver({ servers: dnsServers, clock }),
    random,
    own: { hostname, listening: [] },
    limits,
    smtpPort: 25,
    tlsPolicy: opportunisticTls,
    sources: new Sources([]),
    isOurs: () => Promise.resolve(false),
    relayHostOf: () => Promise.resolve(null),
    open: { hostname, clock, limits, isLoopback, holds },
    isOver: () => signal.aborted,
  });
  const session = await dialer.dial();
  if (!(session instanceof Session)) return session.reply;
  holds(() => session.end(noReply('4.4.2', 'timed out')));
  return await transact(session, mail);
}

/** Sends the message and ends the session. */
export async function transact(session: Session, { from, to, bytes }: DirectMail): Promise<Reply> {
  try {
    for (const line of [`MAIL FROM:<${from}>`, `RCPT TO:<${to}>`]) {
      const reply = await session.command(line);
      if (!isPositive(reply)) return reply;
    }
    const data = await session.command('DATA');
    if (data.code !== 354) return isPositive(data) ? noReply('4.5.0', `unexpected reply ${data.code} to DATA`) : data;
    const wire = new WireBytes();
    session.write(wire.next(bytes));
    return await session.command(`${wire.end()}.`);
  } finally {
    session.quit();
  }
}
