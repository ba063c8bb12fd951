/**
 * The listener for clients. A node loads it only with the option `clients`.
 *
 * Guarantees: no frame is read before the handshake has proved a token. The connections of a token close when it is revoked, or when
 * its limits change.
 */
import { constants } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { problemOf, refused } from '../../runtime/base/errors.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import { parseHostPort } from '../../runtime/config/host-ports.ts';
import { refusal as listenRefusal } from '../../runtime/node/listening.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ClusterAccess } from '../actor-client.ts';
import type { ActorKind } from '../actor-types.ts';
import { badNodeOption } from '../node-options.ts';
import type { ClientListenerOptions } from '../node-types.ts';
import { ClientSession, type SessionHost } from './session.ts';
import { AcceptedTokens, keyOfEntry, tlsOptions } from './tokens.ts';
import { lineOf, protocolVersion } from './wire.ts';

/** Starts the listener for one run of the node. */
export type ServeClients = (
  cluster: ClusterAccess & Pick<Cluster, 'membership'>,
  clock: Clock,
  log: Logger,
) => Promise<Pick<ClientListener, 'stop'>>;

const connectionsMax = 2_000;
const handshakeMsMax = 5_000;
const checkEveryMs = 1_000;
const refusalLogEveryMs = 60_000;
const example = "pass clients: { listen: '10.0.0.1:2590', tokens: [token] }";

/** Checks the option before the node writes anything. @throws {OperationError} `badNodeOption`, `badClientToken` */
export async function planClients(
  options: ClientListenerOptions,
  definitions: readonly ActorKind[],
  processClock: Clock,
): Promise<ServeClients> {
  const { listen, tokens, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw badNodeOption(`unknown option clients.${unknown}`, example);
  const address = typeof listen === 'string' ? parseHostPort(listen.replace(/^:/, '[::]:')) : null;
  if (address === null) throw badNodeOption('clients.listen is not an address with a fixed port', example);
  // An empty entry here is usually a variable that was not set.
  if (Array.isArray(tokens)) for (const token of tokens) keyOfEntry(token);
  else if (typeof tokens !== 'function') throw badNodeOption('clients.tokens is not an array or a function', example);

  const accepted = new AcceptedTokens(tokens, processClock);
  await accepted.read();
  const kinds = new Map(definitions.map((kind) => [kind.name, kind]));

  return async (cluster, clock, log) => {
    const load = { calls: 0, bytes: 0, watches: 0 };
    const listener = new ClientListener({ cluster, kinds, clock, log, load, isStopping: false }, accepted);
    // Without a host, Node also works on a machine that lacks IPv6.
    await listener.start(listen.startsWith(':') ? undefined : address.host, address.port);
    return listener;
  };
}

interface ListenerHost extends SessionHost {
  readonly cluster: Parameters<ServeClients>[0];
  readonly log: Logger;
}

class ClientListener {
  readonly #host: ListenerHost;
  readonly #tokens: AcceptedTokens;
  readonly #server: Server;
  /** Includes the connections that are still in their handshake. */
  readonly #sockets = new Set<Socket>();
  readonly #identities = new WeakMap<TLSSocket, string>();
  /** Each session with the identity of its token. */
  readonly #sessions = new Map<ClientSession, string>();
  #refusalLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(host: ListenerHost, tokens: AcceptedTokens) {
    this.#host = host;
    this.#tokens = tokens;
    // Without a certificate and without tickets, only a current token completes a handshake.
    this.#server = createServer({
      ...tlsOptions,
      secureOptions: constants.SSL_OP_NO_TICKET,
      handshakeTimeout: handshakeMsMax,
      noDelay: true,
      pskCallback: (socket, identity) => {
        const key = tokens.keyFor(identity);
        if (key === null) this.#logRefusal(`its token is unknown (from ${socket.remoteAddress})`);
        else this.#identities.set(socket, identity);
        return key;
      },
    });

    this.#server.maxConnections = connectionsMax;
    this.#server.on('drop', () => this.#logRefusal(`${connectionsMax} connections are open`));
    this.#server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    this.#server.on('tlsClientError', (_error, socket) => socket.destroy());
    this.#server.on('secureConnection', (socket) => this.#serve(socket));
  }

  async start(host: string | undefined, port: number): Promise<void> {
    this.#server.listen({ host, port, exclusive: true });
    await once(this.#server, 'listening').catch((error: Error) => {
      const { data } = listenRefusal('clients.listen', host ?? '', port, error);
      throw refused(data.code, { problem: problemOf(data), fix: 'choose a free address of this machine.' });
    });
    this.#server.on('error', (error: Error) => this.#logRefusal(error.message));
    this.#checkLater();
  }

  /** Refuses new calls, which moves clients to another node, and gives the accepted ones `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const { clock, load } = this.#host;
    this.#host.isStopping = true;
    this.#server.close();

    const endMs = clock.monotonicMs() + graceMs;
    while (load.calls > 0 && clock.monotonicMs() < endMs) await sleep(clock, 10);
    for (const session of this.#sessions.keys()) session.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #serve(socket: TLSSocket): void {
    socket.on('error', () => socket.destroy());
    const identity = this.#identities.get(socket) ?? '';
    const { map } = this.#host.cluster.membership;
    const limits = this.#tokens.limitsFor(identity);
    if (map === null || limits === null) return void socket.destroy();

    const session = new ClientSession(socket, this.#host, limits);
    this.#sessions.set(session, identity);
    socket.once('close', () => this.#sessions.delete(session));
    socket.write(lineOf(['hello', protocolVersion, map.clusterId]));
  }

  /** The clock stops with the node, which ends the checks. */
  #checkLater(): void {
    this.#host.clock.after(checkEveryMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    await this.#tokens.refresh(this.#host.log);
    for (const [session, identity] of this.#sessions) {
      if (session.isIdle || !isDeepStrictEqual(this.#tokens.limitsFor(identity), session.limits)) session.close();
    }
    this.#checkLater();
  }

  #logRefusal(reason: string): void {
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - this.#refusalLoggedMs < refusalLogEveryMs) return;
    this.#refusalLoggedMs = nowMs;
    this.#host.log.warn({}, `refused a client: ${reason}`);
  }
}
