/**
 * Sends syslog messages over UDP (RFC 5426), TCP (RFC 6587) or TLS (RFC 5425).
 *
 * Syslog has no acknowledgements, so a message counts as sent once the operating system has taken it.
 */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { type EventEmitter, once } from 'node:events';
import { connect as connectTcp, isIP } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { Clock } from '../../base/clock.ts';
import { sleep } from '../../base/waiting.ts';
import { logReceiverUnreachable } from './codes.ts';
import type { Connection, Outcome } from './destination.ts';

export interface SyslogTarget {
  readonly protocol: string;
  readonly host: string;
  readonly port: number;
  readonly tls: Pick<ConnectionOptions, 'ca' | 'cert' | 'key'>;
  readonly clock: Clock;
}

interface Channel {
  readonly socket: EventEmitter;
  /** The event that the socket emits when it can be written to. */
  readonly readyEvent: string;
  write(batch: readonly Buffer[]): Promise<void>;
  close(): void;
}

/** A closed UDP port and a client certificate that TLS 1.3 rejects are reported only after the first write has succeeded. */
const lateErrorMs = 250;
/** A longer burst overflows the default socket buffer of the receiver. */
const datagramsPerBurst = 32;

export class SyslogConnection implements Connection {
  readonly #target: SyslogTarget;
  #channel: Channel | null = null;
  #error: Error | null = null;
  #isClosed = false;

  constructor(target: SyslogTarget) {
    this.#target = target;
  }

  async send(batch: readonly Buffer[]): Promise<Outcome> {
    this.#throwIfFailed();
    // A server may close an idle connection, which is not a failure.
    const isNew = this.#channel === null;
    const channel = this.#channel ?? (await this.#connect());
    await channel.write(batch);
    if (isNew) await sleep(this.#target.clock, lateErrorMs);
    this.#throwIfFailed();
    if (this.#channel !== channel) throw logReceiverUnreachable('it closed the connection');
    return {};
  }

  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
    this.#channel = null;
  }

  async #connect(): Promise<Channel> {
    const channel =
      this.#target.protocol === 'udp:' ? await datagramChannel(this.#target) : streamChannel(this.#target);
    this.#channel = channel;
    channel.socket.on('error', (error: Error) => {
      this.#error = error;
    });
    channel.socket.on('close', () => {
      if (this.#channel === channel) this.#channel = null;
    });
    if (this.#isClosed) this.close();
    await once(channel.socket, channel.readyEvent);
    return channel;
  }

  #throwIfFailed(): void {
    if (this.#error !== null) throw this.#error;
  }
}

function streamChannel({ protocol, host, port, tls }: SyslogTarget): Channel {
  const isTls = protocol === 'tls:';
  const name = isIP(host) === 0 ? { servername: host } : {};
  const socket = isTls
    ? connectTls({ host, port, ...tls, ...name, rejectUnauthorized: true })
    : connectTcp({ host, port });
  // Reading is the only way to notice that the server has closed the connection.
  socket.setKeepAlive(true, 30_000).resume();
  return {
    socket,
    readyEvent: isTls ? 'secureConnect' : 'connect',
    write: (batch) =>
      new Promise((resolve, reject) => {
        socket.write(Buffer.concat(batch), (error) => (error ? reject(error) : resolve()));
      }),
    close: () => socket.destroy(),
  };
}

async function datagramChannel({ host, port, clock }: SyslogTarget): Promise<Channel> {
  const { address, family } = await lookup(host, { order: 'ipv4first' });
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  socket.connect(port, address);
  const send = (message: Buffer): Promise<void> =>
    new Promise((resolve, reject) => socket.send(message, (error) => (error ? reject(error) : resolve())));
  return {
    socket,
    readyEvent: 'connect',
    async write(batch) {
      for (let start = 0; start < batch.length; start += datagramsPerBurst) {
        if (start > 0) await sleep(clock, 1);
        await Promise.all(batch.slice(start, start + datagramsPerBurst).map(send));
      }
    },
    close: () => socket.close(),
  };
}
