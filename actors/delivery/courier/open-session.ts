/**
 * Opens an SMTP or LMTP session to one address: connection, greeting, EHLO, STARTTLS, AUTH.
 *
 * It ends within the limits whatever the server does, and a failure names its step. `dialer.ts` chooses the next address and
 * decides whether to retry without TLS.
 */
import { connect, isIP, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { TlsFailure } from '../../mail/tls-result.ts';
import { extensionsOf } from './extensions.ts';
import { OpeningConnection, takeSocket } from './library.ts';
import type { CourierLimits } from './limits.ts';
import type { HostPolicy } from './policy/host-policy.ts';
import { peerOf } from './policy/peer.ts';
import { noReply, parseReply, printable, type Reply } from './reply.ts';
import { Session } from './session.ts';
import type { TlsDecision } from './tls-policy.ts';
import { isRehearsal } from '../../../runtime/node/rehearsal.ts';

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

export interface OpenTarget {
  readonly host: string;
  readonly ip: string;
  readonly port: number;
  readonly isLmtp: boolean;
  readonly tls: TlsDecision;
  /** What to write into the result when TLS is left out on purpose; null: TLS as decided. */
  readonly inClearBecause: string | null;
  readonly auth: Credentials | null;
  /** Address of ours to connect from; null: as the system chooses. */
  readonly from: string | null;
  /** The policy of the recipient domain. Null for a relay or a route. */
  readonly policy: HostPolicy | null;
}

export interface OpenContext {
  /** For EHLO. */
  readonly hostname: string;
  readonly clock: Clock;
  readonly limits: CourierLimits;
  /** Whether the way to an address is within this machine. */
  readonly isLoopback: (ip: string) => boolean;
  /** Told what may be cut off meanwhile, and null when nothing more. */
  readonly holds: (cut: (() => void) | null) => void;
  /** Without this, a rehearsal does not connect. */
  readonly runsInRehearsal?: boolean;
}

/** `connect`: nothing answered; `tls`: STARTTLS or the handshake failed; `refused`: the server does not want us now. */
export interface OpenFailure {
  readonly step: 'connect' | 'tls' | 'auth' | 'refused';
  readonly reply: Reply;
}

export interface Opened {
  readonly result: Session | OpenFailure;
  /** How TLS went, measured against the policy. Null if the session ended for another reason. */
  readonly tls: { readonly failure: TlsFailure | null; readonly sendingIp: string | null } | null;
}

export async function openSession(target: OpenTarget, context: OpenContext): Promise<Opened> {
  const isBarred = isRehearsal() && context.runsInRehearsal !== true;
  const socket = isBarred ? new Error('a rehearsal connects to no mail server') : await connected(target, context);
  return socket instanceof Error
    ? { result: { step: 'connect', reply: unconnected(socket, target) }, tls: null }
    : await introduced(socket, target, context);
}

function unconnected(error: Error, { host, ip, from }: OpenTarget): Reply {
  // It is about us, so the domain does not rest for it.
  if (from !== null && (error as { readonly syscall?: string }).syscall === 'bind') {
    return noReply(
      '4.3.5',
      `this node does not have the source address ${from}: add it to a network interface, or correct courier.sources`,
    );
  }
  return noReply('4.4.1', `${host} [${ip}]: ${error.message}`);
}

function connected({ ip, port, from }: OpenTarget, { clock, limits, holds }: OpenContext): Promise<Socket | Error> {
  return new Promise((resolve) => {
    const own = from === null ? {} : { localAddress: from };
    const socket = connect({ host: ip, port, noDelay: true, keepAlive: true, ...own });
    const settle = (result: Socket | Error): void => {
      cancel();
      holds(null);
      // One that comes later must not be thrown at nobody.
      socket.on('error', () => {});
      resolve(result);
    };
    const fail = (error: Error): void => {
      socket.destroy();
      settle(error);
    };
    const cancel = clock.after(limits.connectMsMax, () => fail(new Error('connection timed out')));
    holds(() => fail(new Error('connection timed out early because other deliveries are waiting')));
    socket.once('error', fail);
    socket.once('connect', () => {
      socket.off('error', fail);
      settle(socket);
    });
  });
}

function introduced(socket: Socket, target: OpenTarget, context: OpenContext): Promise<Opened> {
  const { clock, limits, holds } = context;
  const sendingIp = socket.localAddress ?? null;
  const connection = libraryConnection(socket, target, context);
  return new Promise((resolve) => {
    let ehlo = '';
    let isSettled = false;
    let tls: Opened['tls'] = null;
    const settle = (result: Session | OpenFailure): void => {
      if (isSettled) return;
      isSettled = true;
      cancel();
      holds(null);
      if (!(result instanceof Session)) {
        connection.close();
        socket.destroy();
      }
      resolve({ result, tls });
    };
    const fail = (error: Error): void => {
      const failed = failure(error, target, connection.upgrading === true);
      if (failed.step === 'tls') tls = { failure: negotiationFailure(failed.reply), sendingIp };
      settle(withTlsAdvice(failed, target));
    };
    const ready = (): void => settle(sessionOf(connection, ehlo, tls?.failure ?? null, target, context));
    const cancel = clock.after(limits.openMsMax, () => fail(new Error('SMTP session setup timed out')));
    holds(() => fail(new Error('greeting timed out early because other deliveries are waiting')));
    connection.on('error', fail);
    connection.on('end', () => fail(new Error('the server closed the connection')));
    connection.connect((error) => {
      if (error != null) return fail(error);
      ehlo = connection.lastServerResponse || '';
      const unmet = policyFailure(connection, target.policy);
      tls = { failure: unmet, sendingIp };
      if (unmet !== null && target.policy?.isEnforced === true) {
        return settle({ step: 'tls', reply: noReply('4.7.5', unmet.reason) });
      }
      if (target.auth === null) return ready();
      // A handshake with an unverified one would have failed.
      const mayLogIn = context.isLoopback(target.ip) || (connection.secure && target.tls.isVerified);
      if (!mayLogIn) return settle(passwordInClear);
      const { user, password: pass } = target.auth;
      connection.login({ user, pass }, (error) => {
        if (error != null) settle({ ...failure(error, target), step: 'auth' });
        else ready();
      });
    });
  });
}

function policyFailure(connection: OpeningConnection, policy: HostPolicy | null): TlsFailure | null {
  if (!connection.secure) return { type: 'starttls-not-supported', reason: 'the server does not offer STARTTLS' };
  return policy?.failure ?? policy?.check?.(peerOf(connection._socket as TLSSocket)) ?? null;
}

function negotiationFailure({ code, text }: Reply): TlsFailure {
  return code === 0
    ? { type: 'validation-failure', reason: `the TLS handshake failed: ${text}` }
    : { type: 'starttls-not-supported', reason: `the server refused STARTTLS: ${code} ${text}` };
}

/** Nobody listens between us and ourselves; elsewhere a password is not for everybody on the way. */
export function isLoopback(ip: string): boolean {
  return ip === '::1' || /^(?:::ffff:)?127\./.test(ip);
}

const passwordInClear: OpenFailure = {
  step: 'auth',
  reply: noReply(
    '4.7.0',
    'the relay connection has no TLS, and passwords are never sent in clear text: set relay.tls and use a relay that offers TLS, or clear relay.user',
  ),
};

function libraryConnection(socket: Socket, target: OpenTarget, { hostname, limits }: OpenContext): OpeningConnection {
  const { host, tls, inClearBecause } = target;
  const isInClear = tls.mode === 'none' || inClearBecause !== null;
  const name = (target.policy?.serverName ?? host).replace(/\.$/, '');
  return new OpeningConnection({
    connection: socket,
    host: name,
    port: target.port,
    name: hostname,
    lmtp: target.isLmtp,
    // Left out, the library chooses implicit TLS on port 465 and on no other.
    ...(tls.mode === 'implicit' ? { secure: true } : {}),
    ignoreTLS: isInClear,
    requireTLS: !isInClear && tls.mode === 'required',
    tls: { rejectUnauthorized: tls.isVerified, ...(isIP(name) === 0 ? { servername: name } : {}) },
    connectionTimeout: limits.openMsMax,
    greetingTimeout: limits.greetingMsMax,
    socketTimeout: limits.commandMsMax,
    maxResponseSize: limits.replyBytesMax,
  });
}

function sessionOf(
  connection: OpeningConnection,
  ehlo: string,
  unmet: TlsFailure | null,
  target: OpenTarget,
  context: OpenContext,
): Session {
  const { host, tls, inClearBecause, policy } = target;
  const socket = takeSocket(connection);
  const outcome = connection.secure ? tlsOutcome(socket) : (inClearBecause ?? 'none');
  return new Session({
    socket,
    host,
    serverName: /^\d{3}[ -](\S+)/.exec(ehlo)?.[1]?.toLowerCase() ?? '',
    extensions: extensionsOf(ehlo),
    tls:
      policy?.name == null
        ? { policy: tls.name, outcome }
        : { policy: policy.name, outcome: `${outcome} (${policyOutcome(policy, unmet)})` },
    isLmtp: target.isLmtp,
    source: target.from,
    clock: context.clock,
    limits: context.limits,
  });
}

/** For the trace. */
function policyOutcome({ name, isEnforced, check, failure: known }: HostPolicy, unmet: TlsFailure | null): string {
  const failed = known ?? unmet;
  if (failed !== null) return `${name} not enforced: ${failed.type}`;
  if (check === undefined) return `${name}: no usable TLSA record`;
  return isEnforced ? `${name} verified` : `${name} verified in testing mode`;
}

function tlsOutcome(socket: Socket): string {
  const secured = socket as Partial<{ getProtocol(): string | null; getCipher(): { name: string } }>;
  return `${secured.getProtocol?.() ?? 'TLS'} ${secured.getCipher?.().name ?? ''}`.trim();
}

function failure(error: Error, { host }: OpenTarget, isUpgrading = false): OpenFailure {
  const { code, response, command } = error as Error & Partial<{ code: string; response: string; command: string }>;
  const step = isUpgrading || code === 'ETLS' ? 'tls' : 'refused';
  if (typeof response === 'string' && /^[2-5]\d\d(?:[ -]|$)/.test(response)) {
    const reply = parseReply(response.split('\n'), 1_000);
    return { step: command === 'STARTTLS' ? 'tls' : step, reply };
  }
  return { step, reply: noReply(step === 'tls' ? '4.7.5' : '4.4.2', printable(`${host}: ${error.message}`, 500)) };
}

/** For a host whose certificate must be valid. */
const tlsAdvice =
  'TLS verification failed, so nothing was sent. Use the host name in the certificate; for a private CA, start the node with NODE_EXTRA_CA_CERTS=<PEM file>';

function withTlsAdvice({ step, reply }: OpenFailure, { tls, host }: OpenTarget): OpenFailure {
  if (step !== 'tls' || !tls.isVerified) return { step, reply };
  // Behind its semicolon Node gives advice for those who start it by hand.
  const why = reply.text.startsWith(`${host}: `) ? reply.text : `${host}: ${reply.text}`;
  return { step, reply: { ...reply, text: `${why.replace(/;.*/, '').slice(0, 120)}: ${tlsAdvice}` } };
}
