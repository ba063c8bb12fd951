/** Runs a server of `session-server.ts` as a worker thread. */
import { systemClock } from '../../../runtime/base/clock.ts';
import { threadLogger } from '../../../runtime/observe/logger.ts';
import { runEdgeWorker } from '../../../runtime/threads/worker-main.ts';
import { LoginLog } from './login-log.ts';
import { followOidcSettings } from './sasl-bearer.ts';
import type { SessionServer, SessionServerOptions } from './session-server.ts';

/** Plain data: it crosses a thread. */
export interface SessionWorkerConfig
  extends Pick<SessionServerOptions, 'listeners' | 'hostname' | 'tls' | 'drainDelayMs'> {
  readonly logLevel: string;
}

export function runSessionWorker(
  protocol: 'pop3' | 'managesieve',
  title: string,
  start: (options: SessionServerOptions) => Promise<SessionServer>,
): void {
  runEdgeWorker<SessionWorkerConfig>(async (core, { logLevel, ...config }, name) => {
    const log = threadLogger(name, logLevel);
    const bug = (what: string, error: unknown): void => log.error({ err: error }, what);
    const logins = new LoginLog(protocol, log, systemClock);
    const unfollow = followOidcSettings(core);
    const server = await start({ ...config, core, clock: systemClock, logins, log, bug });
    for (const address of server.addresses) log.info({ ...address }, `${title} listens`);
    return {
      stop: (graceMs) => server.stop(graceMs).finally(unfollow),
      stats: () => Promise.resolve({ ringpost_sessions: server.sessions }),
      reloadCertificate: (pem) => Promise.resolve(server.reloadCertificate(pem)),
    };
  });
}
