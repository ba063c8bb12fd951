/**
 * One ZooKeeper session on one connection: the handshake, digest authentication, pings, and matching replies to requests.
 *
 * Guarantees: the size of a reply is bounded. After any failure, every pending and later request rejects with that failure.
 * Leaves to others: timeouts and reconnecting (`../connection.ts`), and the meaning of requests (`znodes.ts`).
 */
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { formatRegistryUrl } from '../../../runtime/config/registry-url.ts';
import { registryBadResponse, registryDenied } from '../codes.ts';
import { type RegistryOptions, responseBytesMax } from '../registry.ts';
import { bool, int, Reader, sized } from './wire.ts';

export interface Reply {
  /** 0, or an error code of ZooKeeper. */
  readonly error: number;
  readonly body: Reader;
}

interface Pending {
  /** Null for the handshake, whose reply has no header. */
  readonly xid: number | null;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: unknown) => void;
}

/** These requests have a fixed xid. */
const ping = { xid: -2, type: 11 };
const authenticate = { xid: -4, type: 100 };
const closeSessionType = -11;
const pingMsMin = 200;

export class Session {
  readonly url: string;
  readonly #o: RegistryOptions;
  readonly #socket: Socket;
  /** The server replies in the order of the requests, except to pings. */
  readonly #pending: Pending[] = [];
  #received: Buffer = Buffer.alloc(0);
  #failure: Error | null = null;
  #id = 0n;
  #xid = 0;
  #cancelPing = (): void => undefined;

  constructor(options: RegistryOptions) {
    const { host, port, isTls } = options.url;
    this.#o = options;
    this.url = formatRegistryUrl(options.url);
    // RFC 6066 §3 allows no IP address as the server name.
    const name = isIP(host) === 0 ? { servername: host } : {};
    this.#socket = isTls ? connectTls({ host, port, ...name, ...options.tls }) : connect({ host, port });
    this.#socket.setNoDelay(true);
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', (error) => this.#fail(error));
    this.#socket.on('close', () => {
      const hint = isTls ? 'it may require a client certificate' : 'the port may require zk+tls://';
      const cause = this.#id === 0n ? ` before a session began (it may have no quorum, or ${hint})` : '';
      this.#fail(new Error(`the server closed the connection${cause}`));
    });
  }

  /** The owner of the ephemeral znodes that this session creates. */
  get id(): bigint {
    return this.#id;
  }

  async open(): Promise<void> {
    const { ttlMs, login } = this.#o;
    // Protocol version, last transaction seen, timeout, session and password to resume, and whether read-only is acceptable.
    const none = Buffer.alloc(8);
    const { body } = await this.#send(null, [int(0), none, int(ttlMs), none, sized(Buffer.alloc(16)), bool(false)]);
    const version = body.int();
    const grantedMs = body.int();
    this.#id = body.long();
    if (version !== 0 || grantedMs <= 0 || this.#id === 0n) throw registryBadResponse(this.url, 'it grants no session');
    if (login !== undefined) {
      const credentials = [int(0), sized('digest'), sized(`${login.username}:${login.password}`)];
      const { error } = await this.#send(authenticate.xid, [
        int(authenticate.xid),
        int(authenticate.type),
        ...credentials,
      ]);
      if (error !== 0) throw registryDenied(this.url, 'digest authentication failed');
    }
    // The server may grant less than `ttlMs`, so the renewals of the caller alone would not keep the session.
    this.#pingEvery(Math.max(pingMsMin, Math.min(grantedMs, ttlMs) / 3));
  }

  request(type: number, fields: readonly Buffer[]): Promise<Reply> {
    this.#xid = (this.#xid % 0x7fff_ffff) + 1;
    return this.#send(this.#xid, [int(this.#xid), int(type), ...fields]);
  }

  /** Ends the session on the server, which deletes its ephemeral znodes. */
  async end(): Promise<void> {
    await this.request(closeSessionType, []);
    this.close();
  }

  /** Closes only the connection. The server keeps the session until it expires. */
  close(): void {
    this.#fail(new Error('the connection was closed'));
  }

  #pingEvery(intervalMs: number): void {
    if (this.#failure !== null) return;
    this.#cancelPing = this.#o.clock.after(intervalMs, () => {
      this.#socket.write(sized(int(ping.xid), int(ping.type)));
      this.#pingEvery(intervalMs);
    });
  }

  #send(xid: number | null, fields: readonly Buffer[]): Promise<Reply> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#pending.push({ xid, resolve, reject });
      this.#socket.write(sized(...fields));
    });
  }

  #receive(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    try {
      while (this.#received.length >= 4) {
        const length = this.#received.readUInt32BE();
        if (length > responseBytesMax)
          throw registryBadResponse(this.url, 'it is too large, or not in the protocol of ZooKeeper');
        if (this.#received.length < 4 + length) return;
        const frame = this.#received.subarray(4, 4 + length);
        this.#received = this.#received.subarray(4 + length);
        this.#deliver(new Reader(frame, () => registryBadResponse(this.url, 'it is truncated')));
      }
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #deliver(body: Reader): void {
    const [next] = this.#pending;
    let error = 0;
    if (next?.xid !== null) {
      const xid = body.int();
      if (xid === ping.xid) return;
      if (xid !== next?.xid) throw registryBadResponse(this.url, 'it matches no request');
      // The ID of the server's latest transaction is needed only to resume a session.
      body.long();
      error = body.int();
    }
    this.#pending.shift()?.resolve({ error, body });
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#cancelPing();
    this.#socket.destroy();
    for (const { reject } of this.#pending.splice(0)) reject(this.#failure);
  }
}
