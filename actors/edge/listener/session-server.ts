/** The listeners and sessions of POP3 and ManageSieve: admission, certificates, revocation and graceful shutdown. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CertificateSet } from '../../../runtime/threads/control-channel.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Authentication } from '../../directory/account/authenticate.ts';
import { Admission, type AdmissionLimits, type RejectionReason } from './admission.ts';
import { ListenerCertificate, type ServerTls } from './certificate.ts';
import { ClientListener, type ListenerConfig } from './client-listener.ts';
import { Connection, type ConnectionHost } from './connection.ts';
import { type DrainOptions, followDrain } from './follow-drain.ts';
import { closeListeners, openListeners } from './listeners.ts';
import type { LoginLog } from './login-log.ts';
import type { ProxyLog } from './proxy-reader.ts';
import { watchAccounts } from './revocation.ts';

export interface SessionServerOptions extends DrainOptions {
  readonly core: CoreApi;
  readonly listeners: readonly ListenerConfig[];
  readonly hostname: string;
  /** Null: STARTTLS is not offered. */
  readonly tls: CertificateSet | null;
  readonly clock: Clock;
  readonly logins: LoginLog;
  readonly log?: ProxyLog;
  bug(what: string, error: unknown): void;
}

export interface SessionServer {
  /** The bound addresses, in the order of the listeners. */
  readonly addresses: readonly { readonly host: string; readonly port: number }[];
  /** Open sessions. */
  readonly sessions: number;
  /** Accepts no more sessions, closes idle ones, and gives running commands `graceMs` to finish. */
  stop(graceMs: number): Promise<void>;
  /** For new handshakes. @throws {OperationError} `badCertificate`, which leaves the old one in use */
  reloadCertificate(certificate: CertificateSet): void;
}

export interface Session extends ConnectionHost {
  /** Null before login. */
  readonly account: Extract<Authentication, { readonly kind: 'authenticated' }> | null;
  greet(): void;
  /** Closes the session now if it is idle, and otherwise after the running command. */
  letGo(): void;
  cutOff(): void;
}

export interface SessionPlace {
  /** Null: STARTTLS is not offered. */
  readonly tls: () => ServerTls | null;
  forget(session: Session): void;
}

export interface SessionProtocol {
  readonly limits: AdmissionLimits;
  readonly rejectionLines: Readonly<Record<RejectionReason, string>>;
  openSession(connection: Connection, place: SessionPlace): Session;
  /** Called when shutdown begins. */
  stopping?(): void;
}

const handshakeMsMax = 30_000;
const unreadMsMax = 60_000;

/** @throws {OperationError} `badCertificate`, `noCertificate`; or a listener's system error, and then none is open */
export async function startSessionServer(
  options: SessionServerOptions,
  protocol: SessionProtocol,
): Promise<SessionServer> {
  const { clock, log } = options;
  const admission = new Admission(protocol.limits);
  const certificate = new ListenerCertificate(options.tls);
  const sessions = new Set<Session>();
  const listeners = options.listeners.map(
    (listener) =>
      new ClientListener(listener, {
        certificate,
        admission,
        clock,
        log,
        handshakeMsMax,
        unreadMsMax,
        rejectionLine: (reason) => protocol.rejectionLines[reason],
        welcome(socket, facts, { tls }) {
          const place: SessionPlace = {
            tls: () => (tls === 'starttls' ? certificate.context : null),
            forget: (gone) => sessions.delete(gone),
          };
          let session: Session | undefined;
          const connection = new Connection(socket, facts, (made) => {
            session = protocol.openSession(made, place);
            sessions.add(session);
            return session;
          });
          if (!connection.isClosed) session?.greet();
        },
      }),
  );
  const addresses = await openListeners(listeners);
  const ends = [watchAccounts(options, sessions, (session) => session.cutOff()), followDrain(options, admission)];
  return {
    addresses,
    get sessions() {
      return sessions.size;
    },
    async stop(graceMs) {
      protocol.stopping?.();
      await closeListeners(listeners, sessions, clock, graceMs);
      for (const end of ends) end();
    },
    reloadCertificate: (pem) => certificate.replace(pem),
  };
}
