/** What a session knows about its client: identity, greeting, TLS and the open transaction. `session.ts` adds the command loop. */
import { tracer } from '../../../runtime/observe/tracing/tracer.ts';
import type { InspectionPipeline } from '../../inbound/inspect/pipeline.ts';
import type { Client, Peer } from './client.ts';
import type { Account, Edge, ListenerRole, TlsFacts, Transaction } from './dialogue.ts';
import { SMTPConnection, type SMTPConnectionOptions } from './library.ts';
import type { SmtpListenerServer } from './listener.ts';
import { SessionTracing } from './session-tracing.ts';

export class SessionState extends SMTPConnection {
  readonly edge: Edge;
  readonly role: ListenerRole;
  peer: Peer;
  account: Account | null = null;
  transaction: Transaction | null = null;
  heloName: string | null = null;
  tls: TlsFacts | null = null;
  inspection: InspectionPipeline | null = null;
  readonly tracing: SessionTracing | null = tracer.isOn ? new SessionTracing(this) : null;
  protected readonly source: string | undefined;
  readonly #offersTls: boolean;
  readonly #allowsClearAuth: boolean;
  #isExtended = false;

  constructor(
    server: SmtpListenerServer,
    socket: ConstructorParameters<typeof SMTPConnection>[1],
    options: SMTPConnectionOptions,
  ) {
    super(server, socket, options);
    this.edge = server.edge;
    this.role = server.role;
    this.peer = server.peerOf(socket, options);
    this.source = server.sourceOf(socket, options);
    this.#offersTls = server.offersTls;
    this.#allowsClearAuth = server.allowsClearAuth;
  }

  get trace(): string {
    return this.id;
  }

  get client(): Client {
    return this.account === null ? this.peer : { kind: 'authenticated', account: this.account };
  }

  get clientAddress(): string {
    return this.remoteAddress;
  }

  get protocol(): string {
    const base = this.#isExtended ? 'ESMTP' : 'SMTP';
    return base + (this.tls === null ? '' : 'S') + (this.account === null ? '' : 'A');
  }

  get canStartTls(): boolean {
    return this.#offersTls && this.tls === null;
  }

  get takesPasswords(): boolean {
    return this.tls !== null || this.#allowsClearAuth;
  }

  greet(heloName: string, isExtended: boolean): void {
    this.heloName = heloName;
    this.#isExtended = isExtended;
    // RFC 5321 §4.1.4: EHLO clears the buffers just as RSET does.
    this.transaction = null;
  }

  /** Called by smtp-server after the TLS handshake. */
  override _resetSession(): void {
    this.transaction = null;
    this.heloName = null;
    this.account = null;
    this.noteTls();
  }

  protected noteTls(): void {
    if (!this.secure || !('getCipher' in this._socket)) return;
    // The cipher's `version` is the oldest protocol that supports it, not the negotiated one.
    this.tls = { protocol: this._socket.getProtocol() ?? 'TLS', cipher: this._socket.getCipher().standardName };
  }
}
