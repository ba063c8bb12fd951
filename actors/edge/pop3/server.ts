/** The POP3 edge: its limits, and the state that sessions share. */
import { LoginThrottle } from '../../directory/account/login-throttle.ts';
import { type SessionServer, type SessionServerOptions, startSessionServer } from '../listener/session-server.ts';
import type { Pop3Edge } from './dialogue.ts';
import { KnownLists } from './known-lists.ts';
import { Pop3Session } from './session.ts';

/** @throws as `startSessionServer` */
export function startPop3Edge(options: SessionServerOptions): Promise<SessionServer> {
  const { core, clock, hostname, logins, bug } = options;
  const edge: Pop3Edge = {
    core,
    clock,
    hostname,
    logins,
    bug,
    isStopping: false,
    throttle: new LoginThrottle(clock),
    lists: new KnownLists(core),
    greetedMsMax: 60_000,
    silenceMsMax: 10 * 60_000,
  };
  return startSessionServer(options, {
    // A session lasts for seconds, and an office behind one address has some dozens of clients.
    limits: { connectionsMax: 2_000, connectionsPerClientMax: 100 },
    rejectionLines: {
      closed: '-ERR [SYS/TEMP] Not accepting connections; try again later\r\n',
      tooManyConnections: '-ERR [SYS/TEMP] Too many connections; try again later\r\n',
      tooManyFromClient: '-ERR [SYS/TEMP] Too many connections from your network\r\n',
    },
    openSession: (connection, place) => new Pop3Session(connection, { edge, ...place }),
    stopping() {
      edge.isStopping = true;
    },
  });
}
