/**
 * Reads the PROXY header from the trusted proxies of one listener, for all protocols.
 *
 * A trusted proxy must send a header. Other peers are never read here, so they cannot claim an address.
 */
import type { Socket } from 'node:net';
import type { Clock } from '../../../runtime/base/clock.ts';
import { proxyMatcher } from '../../../runtime/config/listeners.ts';
import { parseProxyHeader, type ProxyHeader } from './proxy-header.ts';

export interface ProxyLog {
  warn(fields: Readonly<Record<string, unknown>>, text: string): void;
}

export interface ProxiedConnection {
  /** Null if the proxy names no client, as in its health checks. */
  readonly client: string | null;
}

/** A proxy sends the header at once. The protocol asks for at least 3 seconds, to allow for a retransmission. */
const headerMsMax = 10_000;
/** A misconfigured proxy fails with every connection. */
const warningEveryMs = 60_000;
const fix = 'make the proxy send a PROXY header (send-proxy-v2 in HAProxy), or remove its address from "trusted"';

export class ProxyReader {
  readonly #isTrusted: (address: string) => boolean;
  readonly #clock: Clock;
  readonly #log: ProxyLog | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  /** @param trusted addresses and networks */
  constructor(trusted: readonly string[], clock: Clock, log?: ProxyLog) {
    this.#isTrusted = proxyMatcher(trusted);
    this.#clock = clock;
    this.#log = log;
  }

  expectsHeader(socket: Socket): boolean {
    return this.#isTrusted(socket.remoteAddress ?? '');
  }

  /** Consumes the header and leaves the bytes after it in the socket. Returns null if it has closed the socket instead. */
  read(socket: Socket): Promise<ProxiedConnection | null> {
    return new Promise((resolve) => {
      let seen: Buffer = Buffer.alloc(0);
      const finish = (connection: ProxiedConnection | null): void => {
        cancel();
        socket.off('readable', take).off('end', abort).off('close', abort);
        if (connection === null) socket.destroy();
        resolve(connection);
      };
      // A TCP health check connects and leaves, which is not worth a warning.
      const abort = (): void => finish(null);
      const reject = (problem: string): void => {
        this.#warn(socket, problem);
        finish(null);
      };
      const take = (): void => {
        const chunk = socket.read() as Buffer | null;
        if (chunk === null) return;
        seen = Buffer.concat([seen, chunk]);
        const header: ProxyHeader = parseProxyHeader(seen);
        if (header.kind === 'invalid') reject(header.problem);
        if (header.kind !== 'complete') return;
        finish({ client: header.client });
        if (seen.length > header.lengthBytes) socket.unshift(seen.subarray(header.lengthBytes));
      };
      const cancel = this.#clock.after(headerMsMax, () => reject('no complete PROXY header arrived in time'));
      socket.on('error', () => socket.destroy());
      socket.on('readable', take).once('end', abort).once('close', abort);
    });
  }

  #warn({ remoteAddress: proxy, localPort: port }: Socket, problem: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#warnedMs < warningEveryMs) return;
    this.#warnedMs = nowMs;
    this.#log?.warn({ proxy, port, problem, fix }, 'closed a connection from a trusted proxy');
  }
}
