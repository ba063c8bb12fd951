/**
 * Opens the connections of the HTTP client, directly or through a CONNECT tunnel (RFC 9110 §9.3.6).
 *
 * With `mayConnect`, each connection goes to an address that was checked, so a DNS answer that changes cannot evade the check.
 * A proxy gets that address too. Node's own proxy support cannot do this: it sends the name, which the proxy resolves again.
 */
import { lookup } from 'node:dns/promises';
import type { Agent, ClientRequestArgs, request as httpRequest } from 'node:http';
import { isIP, type LookupFunction, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import type { ConnectionOptions } from 'node:tls';
import { hostOf } from './proxy.ts';

export interface AgentOptions {
  /** Default: a new connection for each request. */
  readonly keepAlive?: boolean;
  /** Closes a kept connection after this time without a request. */
  readonly keepAliveMsMax?: number;
  /** `ca` is the text of a CA file, and replaces the built-in roots. `servername` is the name that the certificate must have. */
  readonly tls?: Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;
  /** Replaces the system's resolver, for example with one that uses `dns.servers`. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
  /** Pass `isPublicAddress` if a tenant or a remote domain chooses the URL. */
  readonly mayConnect?: ((address: string) => boolean) | undefined;
}

/** Node passes the options of a request on to the agent, except for `signal`. */
export interface TunnelArgs extends ClientRequestArgs {
  readonly tunnelSignal?: AbortSignal | undefined;
}

/** The host has no address that may be used. */
export class AddressError extends Error {}

const tunnelMsMax = 10_000;
/** A remote domain chooses how many addresses it has. */
const tunnelAttemptsMax = 4;

/** An `import` of node:http reads every export, and reading `WebSocket` loads undici. */
export const moduleOf = ({ protocol }: URL): { Agent: typeof Agent; request: typeof httpRequest } =>
  protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');

/** Returns an agent for the origin of `url` alone. @throws {AddressError} */
export function createAgent(url: URL, proxy: URL | null, options: AgentOptions): Agent {
  const { keepAlive = false, keepAliveMsMax: timeout, tls, resolve, mayConnect } = options;
  const host = hostOf(url);
  // Node does not call `lookup` for an IP address.
  if (isIP(host) !== 0 && mayConnect?.(host) === false) throw new AddressError(`${host} is a private address`);
  // With `autoSelectFamily`, Node always asks for all addresses.
  const ownLookup: LookupFunction = (_host, _options, done) => {
    addressesOf(host, options)
      .then((found) => found.map((address) => ({ address, family: isIP(address) })))
      .then(
        (found) => done(null, found),
        (error: Error) => done(error, []),
      );
  };
  const dns = (resolve ?? mayConnect) === undefined ? {} : { lookup: ownLookup, autoSelectFamily: true };
  // An agent's options override those of a request, even with undefined.
  const idle = timeout === undefined ? {} : { timeout };
  const agent: Agent = new (moduleOf(url).Agent)({ keepAlive, ...idle, ...tls, ...dns });
  if (proxy === null) return agent;

  const startTls = agent.createConnection.bind(agent);
  const connect = async (args: TunnelArgs): Promise<Socket> => {
    const targets = mayConnect === undefined || isIP(host) !== 0 ? [host] : await addressesOf(host, options);
    let firstError: unknown;
    for (const target of targets.slice(0, tunnelAttemptsMax)) {
      args.tunnelSignal?.throwIfAborted();
      const socket = await openTunnel(proxy, target, args).catch((error: unknown) => void (firstError ??= error));
      if (socket !== undefined) return socket;
    }
    throw firstError;
  };
  agent.createConnection = (args, done): undefined => {
    let tunnel: Socket;
    connect(args)
      .then((socket) => {
        tunnel = socket;
        if (url.protocol !== 'https:') return socket;
        return startTls({ ...args, socket: stillConnecting(socket) } as ClientRequestArgs)!;
      })
      .then(
        (stream) => done?.(null, stream),
        (error: Error) => done?.(error, tunnel?.destroy()),
      );
  };
  return agent;
}

/**
 * Node fails a request whose new socket is connected and has unread bytes. A handshake that started at once could be answered before
 * that check. So the tunnel counts as connecting until the request has its socket, and TLS waits as it does for a direct connection.
 */
function stillConnecting(tunnel: Socket): Socket {
  setImmediate(() => {
    Object.assign(tunnel, { connecting: false });
    if (!tunnel.destroyed) tunnel.emit('connect');
  });
  return Object.assign(tunnel, { connecting: true });
}

const systemAddresses = async (host: string): Promise<string[]> =>
  (await lookup(host, { all: true })).map(({ address }) => address);

async function addressesOf(host: string, { resolve = systemAddresses, mayConnect }: AgentOptions): Promise<string[]> {
  const found = (await resolve(host)).filter((address) => isIP(address) !== 0);
  if (found.length === 0) throw new AddressError(`no address was found for ${host}`);
  const allowed = found.filter((address) => mayConnect?.(address) ?? true);
  if (allowed.length === 0) throw new AddressError(`${host} resolves to a private address`);
  return allowed;
}

function openTunnel(proxy: URL, target: string, { port, tunnelSignal: signal }: TunnelArgs): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const path = `${isIP(target) === 6 ? `[${target}]` : target}:${port}`;
    const login = Buffer.from(unescape(`${proxy.username}:${proxy.password}`)).toString('base64');
    const headers = {
      host: path,
      ...(proxy.username + proxy.password === '' ? {} : { 'proxy-authorization': `Basic ${login}` }),
    };
    // Node would take the TLS name from the Host header.
    const servername = isIP(hostOf(proxy)) === 0 ? proxy.hostname : '';
    const options = { method: 'CONNECT', path, headers, servername, signal, agent: false, timeout: tunnelMsMax };
    const request = moduleOf(proxy).request(proxy.origin, options);
    // Many callers show only the code. The proxy's own text is left out, because it may repeat the password.
    const fail = (reason: string): void => {
      const message = `the proxy ${proxy.host} did not connect to ${path} (${reason}); check httpClient.proxy`;
      reject(Object.assign(new Error(message), { code: `PROXY_${reason}` }));
      request.destroy();
    };
    request.on('connect', ({ statusCode: status = 0 }, socket) => {
      if (status >= 200 && status < 300) return resolve(socket.setTimeout(0));
      socket.destroy();
      fail(`STATUS_${status}`);
    });
    request.on('timeout', () => fail('ETIMEDOUT'));
    request.on('error', (error: NodeJS.ErrnoException) => fail(error.code ?? error.name));
    request.end();
  });
}
