/**
 * The HTTP listeners of a node: `http.listen`, `https.listen` and `acme.listen`.
 *
 * Guarantees:
 * - A listener with implicit TLS sends nothing unencrypted.
 * - Stalled clients are disconnected, and remote clients cannot block local probes.
 * - Every request carries its client (`request-client.ts`).
 *
 * The routes are in `http-app.ts` and `public-apps.ts`. `v1/api.ts` checks logins, request limits and TLS for the API.
 */
import { createServer as createTlsServer, Server as TlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { createAdaptorServer, type HttpBindings } from '@hono/node-server';
import type { Hono } from 'hono';
import type { HttpListener } from '../../base/config/http-listener.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import type { CertificateSet } from '../../../runtime/threads/control-channel.ts';
import { ListenerCertificate, tlsOptionsOf } from '../listener/certificate.ts';
import { type ProxyLog, ProxyReader } from '../listener/proxy-reader.ts';
import { ConnectionSlots, defaultPlaces, type PlaceLimits } from './connection-slots.ts';
import { type HttpAppOptions, type HttpEnv, httpApp, problem } from './http-app.ts';
import { isLoopback } from './loopback.ts';
import { ProxiedPeers } from './proxied-peers.ts';
import { noProxies, type ProxyRules, TrustedProxies } from './request-client.ts';
import { type ClosableServer, closeServer, connectionsOf } from '../../../runtime/http/server-close.ts';

/** Implemented by `public-apps.ts`. */
export interface PublicApps {
  https(routes: Hono<HttpEnv>): Hono<HttpEnv>;
  readonly acme: Hono<HttpEnv>;
  answerAlpn(server: TlsServer, handshakeMsMax: number): void;
}

export interface EdgeLimits {
  readonly places: PlaceLimits;
  /** From the first byte to the end of the handshake, and to that of the headers. */
  readonly headersMsMax: number;
}

export interface HttpEdgeOptions extends HttpAppOptions {
  readonly listeners: readonly HttpListener[];
  /** For the listeners that have TLS. */
  readonly tls: CertificateSet;
  readonly proxies?: ProxyRules;
  readonly log?: ProxyLog;
  /** Required for the roles `https` and `acme`. */
  readonly publicApps?: PublicApps | undefined;
  /** Tests override the defaults. */
  readonly limits?: EdgeLimits;
}

export interface HttpEdge {
  /** Where it listens, in the order of the listeners; tells the port when 0 was asked for. */
  readonly addresses: readonly HttpListener[];
  /** For new handshakes; connections that are there keep theirs. @throws when it is none, and the old one then stays */
  reloadCertificate(pem: CertificateSet): void;
  stop(graceMs: number): Promise<void>;
}

const defaultLimits: EdgeLimits = { places: defaultPlaces, headersMsMax: 10_000 };
/** How often Node looks whose time for headers or request is up: by itself every 30 s only. */
const lateLookMs = 1_000;
/** To the end of a request. The API cuts off a slow body long before (`v1/receive.ts`). */
const requestMsMax = 300_000;
/** Without a byte either way. The API's slowest answer comes sooner. */
const silenceMsMax = 60_000;

export async function startHttpEdge(options: HttpEdgeOptions): Promise<HttpEdge> {
  const routes = httpApp(options);
  const hasTls = options.listeners.some(({ tls }) => tls === 'implicit');
  const certificates = new ListenerCertificate(hasTls ? options.tls : null);
  const servers = new Map<ClosableServer, Iterable<Socket>>();
  const stop = async (graceMs: number): Promise<void> => {
    const closed = [...servers].map(([server, open]) => closeServer(server, options.clock, graceMs, open));
    await Promise.all(closed);
  };
  const addresses: HttpListener[] = [];
  try {
    for (const listener of options.listeners) {
      const server = makeServer(appFor(listener, routes, options), listener, certificates, options);
      const open = connectionsOf(server);
      addresses.push(await listen(server, listener));
      servers.set(server, open);
    }
  } catch (error) {
    await stop(0);
    throw error;
  }
  return {
    addresses,
    stop,
    reloadCertificate(pem) {
      if (hasTls) certificates.replace(pem);
      for (const server of servers.keys()) if (server instanceof TlsServer) server.setSecureContext(tlsOptionsOf(pem));
    },
  };
}

function appFor(
  { role = 'http' }: HttpListener,
  routes: Hono<HttpEnv>,
  { publicApps }: HttpEdgeOptions,
): Hono<HttpEnv> {
  if (role === 'http') return routes;
  invariant(publicApps, 'a public listener comes with its apps');
  return role === 'https' ? publicApps.https(routes) : publicApps.acme;
}

function makeServer(
  app: Hono<HttpEnv>,
  { tls, role = 'http', proxiesTrusted = [] }: HttpListener,
  certificates: ListenerCertificate,
  edge: HttpEdgeOptions,
): ClosableServer {
  const { places, headersMsMax } = edge.limits ?? defaultLimits;
  const proxies = new TrustedProxies(edge.proxies ?? noProxies);
  const bounds = {
    headersTimeout: headersMsMax,
    requestTimeout: requestMsMax,
    connectionsCheckingInterval: lateLookMs,
  };
  const secured = {
    createServer: createTlsServer,
    serverOptions: {
      ...bounds,
      ...tlsOptionsOf(edge.tls),
      SNICallback: certificates.select,
      handshakeTimeout: headersMsMax,
    },
  };
  const peers = new ProxiedPeers();
  const handle = withClient(app, peers, proxies, new ConnectionSlots(places), role !== 'http');
  const options = { fetch: handle, ...(tls === 'implicit' ? secured : { serverOptions: bounds }) };
  // The adaptor's type also allows HTTP/2, which is not enabled.
  const server = createAdaptorServer(options) as ClosableServer;
  server.setTimeout(silenceMsMax);
  if (role === 'https' && server instanceof TlsServer) edge.publicApps?.answerAlpn(server, headersMsMax);
  admitBy(new ConnectionSlots(places), peers, proxies, server);
  if (proxiesTrusted.length > 0) peers.readHeaders(server, new ProxyReader(proxiesTrusted, edge.clock, edge.log));
  return server;
}

/** A proxy shares its connections among clients, so the limits on connections apply to their concurrent requests instead. */
function withClient(
  app: Hono<HttpEnv>,
  peers: ProxiedPeers,
  proxies: TrustedProxies,
  requests: ConnectionSlots,
  isPublic: boolean,
) {
  return (request: Request, env: unknown): Response | Promise<Response> => {
    const { incoming, outgoing } = env as HttpBindings;
    const peer = { ...peers.of(incoming.socket), isEncrypted: 'encrypted' in incoming.socket };
    const client = proxies.clientOf(peer, incoming.headers);
    if (client.isForwarded) {
      const leave = requests.enter(client.address, { isLocal: client.isLocal });
      if (leave === null) return tooManyRequests();
      // A response that waits behind a pipelined one emits no event when the connection ends.
      const { socket } = incoming;
      const release = (): void => {
        socket.off('close', release);
        outgoing.off('close', release);
        leave();
      };
      socket.once('close', release);
      outgoing.once('close', release);
    }
    return app.fetch(request, { incoming, outgoing, client, isPublic });
  };
}

function tooManyRequests(): Response {
  const response = problem(429, 'too many requests', 'Too many concurrent requests. Try again later.');
  response.headers.set('retry-after', '1');
  response.headers.set('connection', 'close');
  return response;
}

/** Rejects before the handshake, which costs little. */
function admitBy(places: ConnectionSlots, peers: ProxiedPeers, proxies: TrustedProxies, server: ClosableServer): void {
  server.on('connection', (socket: Socket) => {
    const { address, isRemote } = peers.of(socket);
    const leave = places.enter(address, {
      isLocal: !isRemote && isLoopback(address),
      isProxy: proxies.includes(address),
    });
    if (leave === null) socket.destroy();
    else socket.once('close', leave);
  });
}

/** @throws what the system says, e.g. EADDRINUSE */
function listen(server: ClosableServer, listener: HttpListener): Promise<HttpListener> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host: listener.host, port: listener.port }, () => {
      server.off('error', reject);
      resolve({ ...listener, port: (server.address() as AddressInfo).port });
    });
  });
}
