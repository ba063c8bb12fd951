/** The ManageSieve edge (RFC 5804): its limits, and the state that sessions share. */
import { LoginThrottle } from '../../directory/account/login-throttle.ts';
import { type SessionServer, type SessionServerOptions, startSessionServer } from '../listener/session-server.ts';
import type { ManageSieveEdge } from './dialogue.ts';
import { statusLine } from './responses.ts';
import { ManageSieveSession } from './session.ts';

/** @throws as `startSessionServer` */
export function startManageSieveEdge(
  options: SessionServerOptions & Pick<ManageSieveEdge, 'random'>,
): Promise<SessionServer> {
  const edge: ManageSieveEdge = { ...options, throttle: new LoginThrottle(options.clock) };
  return startSessionServer(options, {
    // A webmail server opens one short session for each page that it serves.
    limits: { connectionsMax: 500, connectionsPerClientMax: 100 },
    rejectionLines: {
      closed: statusLine('BYE', 'Not accepting connections; try again later.', 'TRYLATER'),
      tooManyConnections: statusLine('BYE', 'Too many connections; try again later.', 'TRYLATER'),
      tooManyFromClient: statusLine('BYE', 'Too many connections from your network.', 'TRYLATER'),
    },
    openSession: (connection, place) => new ManageSieveSession(connection, edge, place),
  });
}
