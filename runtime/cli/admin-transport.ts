/** The two ways in which `admin-client.ts` reaches a node: its Unix socket, or HTTP(S) with an operator token. */
import type { Agent, ClientRequest, OutgoingHttpHeaders } from 'node:http';
import { connect, type LookupFunction } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { OperationError } from '../base/errors.ts';
import { isInstalledData } from '../config/installation.ts';
import { holdsNode } from '../store/data-header-file.ts';
import { adminSocketPath, withSocketAddress } from '../admin/admin-socket.ts';
import { foreignAnswer, needsRoot, nodeWentAway, notPermitted, notRunning } from './codes.ts';
import { certificateRejected, nodeUnreachable, notAdminApi, notTls } from './remote-codes.ts';
import type { RemoteNode } from './remote-node.ts';

export interface AdminTransport {
  readonly agent: Agent;
  /** Starts a POST. @param path the name of the endpoint, and any query */
  open(path: string, headers: OutgoingHttpHeaders): ClientRequest;
  /** Explains an error that ended the request before its response. */
  failure(error: NodeJS.ErrnoException, request: ClientRequest): OperationError;
  /** Explains a response that is not from the admin API. */
  foreign(name: string, status: number): OperationError;
}

// An `import` reads every export, and reading `WebSocket` loads undici: about a seventh of the CPU time of a short command.
const http = process.getBuiltinModule('node:http');

/** Concurrent calls of one command. A backup has one for each shard in flight, and renews its cut beside them. */
const agentOptions = { keepAlive: true, maxSockets: 24 };
/** A node that is silent for this long hangs: its own limit for one request is far lower. */
const silenceMsMax = 300_000;
const connectMsMax = 15_000;

export function socketTransport(dataDirectory: string): AdminTransport {
  const socketPath = adminSocketPath(dataDirectory);
  const agent = new http.Agent(agentOptions);
  agent.createConnection = (_options, done) => {
    try {
      return withSocketAddress(socketPath, (address) => connect(address));
    } catch (error) {
      done?.(error as Error, undefined as never);
      return undefined;
    }
  };
  return {
    agent,
    open: (path, headers) =>
      http.request({
        socketPath,
        agent,
        method: 'POST',
        path: `/admin/${path}`,
        headers: { host: 'localhost', ...headers },
        timeout: silenceMsMax,
      }),
    failure(error) {
      if (error instanceof OperationError) return error;
      // ENOTDIR: a part of the path is a file. ENOTSOCK: admin.sock is something else.
      const absent = ['ENOENT', 'ECONNREFUSED', 'ENOTDIR', 'ENOTSOCK'];
      if (absent.includes(error.code ?? '')) return notRunning(dataDirectory, holdsNode(dataDirectory));
      if (error.code === 'EACCES' || error.code === 'EPERM')
        return isInstalledData(dataDirectory) ? needsRoot(dataDirectory) : notPermitted(socketPath);
      return nodeWentAway(error);
    },
    foreign: (name) => foreignAnswer(name),
  };
}

/** Keeps a resolver from directing `http://localhost`, and with it the token, to another machine. */
const loopbackOnly: LookupFunction = (_name, _options, done) =>
  done(null, [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ]);

/** It never reports `notRunning`, on which some commands fall back to the local data directory. */
export function remoteTransport({ url, token, ca }: RemoteNode): AdminTransport {
  const isTls = url.startsWith('https:');
  const client = isTls ? process.getBuiltinModule('node:https') : http;
  // An explicit `rejectUnauthorized` overrides NODE_TLS_REJECT_UNAUTHORIZED.
  const security = isTls
    ? { rejectUnauthorized: true, ...(ca === null ? {} : { ca, allowPartialTrustChain: true }) }
    : { lookup: loopbackOnly, autoSelectFamily: true };
  const agent = new client.Agent({ ...agentOptions, ...security });
  const connected = new WeakSet<ClientRequest>();
  return {
    agent,
    open(path, headers) {
      const request = client.request(`${url}/admin/v1/${path}`, {
        agent,
        method: 'POST',
        headers: { ...headers, authorization: `Bearer ${token}` },
        timeout: connectMsMax,
      });
      request.once('socket', (socket) => {
        const onConnected = (): void => {
          connected.add(request);
          socket.setTimeout(silenceMsMax);
        };
        if (socket.connecting) socket.once(isTls ? 'secureConnect' : 'connect', onConnected);
        else onConnected();
      });
      return request;
    },
    failure(error, request) {
      if (connected.has(request)) return nodeWentAway(error);
      if ((request.socket as TLSSocket | null)?.authorizationError) return certificateRejected(url, error);
      return /^(EPROTO|ERR_SSL_)/.test(error.code ?? '') ? notTls(url, error) : nodeUnreachable(url, error);
    },
    foreign: (_name, status) => notAdminApi(url, status),
  };
}
