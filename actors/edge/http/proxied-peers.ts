/** The PROXY protocol on an HTTP listener: finds the peer that a connection stands for. */
import type { Server, Socket } from 'node:net';
import type { ProxyReader } from '../listener/proxy-reader.ts';
import { isLoopback } from './loopback.ts';

interface PeerAddress {
  readonly address: string;
  /** A proxy on another machine reported the address. */
  readonly isRemote: boolean;
}

/** Stands for a client that its proxy did not name. It must not inherit the rights of the proxy's address. */
const unknownAddress = '0.0.0.0';

/** A request sees only the TLS socket, which shares nothing public with the TCP socket but its endpoints. */
export const connectionKeyOf = ({ remoteAddress, remotePort, localAddress }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`;

export class ProxiedPeers {
  readonly #byConnection = new Map<string, PeerAddress>();
  #reader: ProxyReader | null = null;

  /** Holds back the `connection` listeners that the server has now, until a trusted proxy has sent its header. */
  readHeaders(server: Server, reader: ProxyReader): void {
    this.#reader = reader;
    const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
    server.removeAllListeners('connection');
    const accept = (socket: Socket): void => {
      for (const listener of listeners) listener.call(server, socket);
    };
    server.on('connection', (socket: Socket) => {
      if (!reader.expectsHeader(socket)) return accept(socket);
      void reader.read(socket).then((proxied) => {
        if (proxied === null || socket.destroyed) return;
        this.#remember(socket, proxied.client ?? unknownAddress);
        accept(socket);
      });
    });
  }

  of(socket: Socket): PeerAddress {
    if (this.#reader?.expectsHeader(socket) !== true) return { address: socket.remoteAddress ?? '', isRemote: false };
    return this.#byConnection.get(connectionKeyOf(socket)) ?? { address: unknownAddress, isRemote: true };
  }

  #remember(socket: Socket, address: string): void {
    const key = connectionKeyOf(socket);
    const peer = { address, isRemote: !isLoopback(socket.remoteAddress ?? '') };
    this.#byConnection.set(key, peer);
    socket.once('close', () => {
      // The proxy may have used the same port again already.
      if (this.#byConnection.get(key) === peer) this.#byConnection.delete(key);
    });
  }
}
