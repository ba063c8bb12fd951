/**
 * One listening address: smtp-server with our sessions, and the door that refuses before a session is made.
 *
 * Leaves to others: who may enter (`admission.ts`), when it opens and closes (`server.ts`).
 */
import type { AddressInfo, Socket } from 'node:net';
import type { CertificatePem } from '../../../runtime/threads/control-channel.ts';
import type { Admission, Turnaway } from '../listener/admission.ts';
import { tlsOptionsOf } from '../listener/certificate.ts';
import { isLoopback } from '../../../runtime/config/loopback.ts';
import type { Edge, ListenerRole } from './dialogue.ts';
import { SMTPServer, type SMTPConnectionOptions } from './library.ts';
import { type Reply, replies, replyText } from './replies.ts';
import { SmtpSession } from './session.ts';
import { countIn } from './stats.ts';

export interface SmtpListener {
  /** IP address, `::` for all of both families. */
  readonly host: string;
  readonly port: number;
  /** `implicit`: TLS from the first byte (RFC 8314), as on port 465; port 25 has no such thing. */
  readonly tls: 'none' | 'starttls' | 'implicit';
  /** `mx` when left out. */
  readonly role?: ListenerRole;
  /** Passwords are taken in clear, if `host` is a loopback address. */
  readonly allowsClearAuth?: boolean;
  /** Addresses of proxies that send a PROXY v1 line in front of each session; empty for none. */
  readonly proxiesTrusted?: readonly string[];
  /** Several workers share the port. */
  readonly reusePort?: boolean;
}

/** Values of the `reason` label of `ringpost_connections_refused_total`. They are public and do not follow the reply texts. */
const reasonLabels: Readonly<Record<Turnaway, string>> = {
  closed: 'Not taking sessions now, try another server',
  tooManyConnections: 'Too many connections, try again later',
  tooManyFromClient: 'Too many connections from your address',
};

export class SmtpListenerServer extends SMTPServer {
  readonly edge: Edge;
  readonly offersTls: boolean;
  readonly role: ListenerRole;
  readonly allowsClearAuth: boolean;
  readonly sessions = new Set<SmtpSession>();
  readonly #listener: SmtpListener;
  readonly #admission: Admission;
  /** Whose place each session has: an address, as `Admission` was told it. */
  readonly #places = new WeakMap<SmtpSession, string>();

  constructor(listener: SmtpListener, edge: Edge, admission: Admission, certificate: CertificatePem | null) {
    super({
      ...(certificate === null ? {} : tlsOptionsOf(certificate)),
      logger: false,
      name: edge.hostname,
      secure: listener.tls === 'implicit',
      authOptional: true,
      disableReverseLookup: true,
      hideENHANCEDSTATUSCODES: false,
      useProxy: [...(listener.proxiesTrusted ?? [])],
      socketTimeout: edge.limits.silenceMsMax,
      // A client may close its side behind a pipelined mail and still wants the reply. Passed on to node:net.
      allowHalfOpen: true,
    });
    this.edge = edge;
    this.offersTls = listener.tls === 'starttls' && certificate !== null;
    this.role = listener.role ?? 'mx';
    this.allowsClearAuth = listener.allowsClearAuth === true && isLoopback(listener.host);
    this.#listener = listener;
    this.#admission = admission;
    // A session's broken connection is its own affair; without a listener it would end the process.
    this.on('error', (error) => edge.log.debug({ err: error }, 'SMTP connection failed'));
  }

  /** @throws what the system says, e.g. EADDRINUSE */
  open(): Promise<AddressInfo> {
    const { host, port, reusePort = false } = this.#listener;
    return new Promise((resolve, reject) => {
      this.server.once('error', reject);
      this.listen({ host, port, reusePort, backlog: 1024 }, () => {
        this.server.removeListener('error', reject);
        resolve(this.server.address() as AddressInfo);
      });
    });
  }

  /** The door where TLS comes first: a refusal is silence, and costs no handshake. All others are asked in `connect`. */
  override _acceptSocket(socket: Socket, handshake: boolean): (() => void) | false {
    if (handshake && !this._expectsProxyHeader(socket)) {
      const address = socket.remoteAddress ?? '';
      if (!this.#enter(socket, address, false)) return false;
      // Perhaps no session comes of it. The library leaves the listeners of this socket alone, since STARTTLS is over.
      socket.once('close', () => this.#admission.leave(address));
    }
    return super._acceptSocket(socket, handshake);
  }

  override _handleProxy(socket: Socket, callback: Parameters<SMTPServer['_handleProxy']>[1]): void {
    // Without a proxy the library only makes an id, by way of big numbers and a loop turn.
    if (this._expectsProxyHeader(socket)) super._handleProxy(socket, callback);
    else callback(null, { id: `${this.edge.sessionPrefix}${this.edge.stats.sessionsTotal}` });
  }

  override connect(socket: Socket, options?: SMTPConnectionOptions | null): void {
    const isIn = this.#listener.tls === 'implicit' && !this._expectsProxyHeader(socket);
    const address = options?.remoteAddress ?? socket.remoteAddress ?? '';
    if (!isIn && !this.#enter(socket, address, true)) return;
    const session = new SmtpSession(this, socket, options ?? {});
    if (!isIn) this.#places.set(session, address);
    this.connections.add(session);
    this.sessions.add(session);
    this.edge.stats.sessions++;
    this.edge.stats.sessionsTotal++;
    session.on('error', (error) => this._onError(error));
    session.init();
  }

  /**
   * Called by the session when its socket is gone. Its place goes here, and not on the `close` of the socket that came in:
   * STARTTLS removes all listeners from that one.
   */
  forget(session: SmtpSession): void {
    if (!this.sessions.delete(session)) return;
    this.edge.stats.sessions--;
    const address = this.#places.get(session);
    if (address !== undefined) this.#admission.leave(address);
  }

  #enter(socket: Socket, address: string, canSpeak: boolean): boolean {
    const turnaway = this.#admission.enter(address);
    if (turnaway === null) return true;
    refuseSocket(socket, canSpeak ? replies[turnaway] : null);
    countIn(this.edge.stats.connectionsRefused, reasonLabels[turnaway]);
    return false;
  }
}

function refuseSocket(socket: Socket, reply: Reply | null): void {
  socket.on('error', () => {});
  if (reply === null) {
    socket.destroy();
    return;
  }
  // Read on, since a close with unread bytes would be a reset that takes the reply with it.
  socket.end(replyText(reply), () => socket.destroySoon());
}
