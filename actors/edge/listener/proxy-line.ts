/**
 * Parses the PROXY protocol v1 header, which names the client behind a proxy. `client-listener.ts` decides which proxies to
 * trust.
 */
import { isIP, type Socket } from 'node:net';

/** "PROXY UNKNOWN" with two addresses and ports at their longest, and CRLF. */
const lineBytesMax = 107;

/** The client's address, `''` when the proxy does not know it (its own health checks); null when this is no such line. */
export function parseProxyLine(line: string): string | null {
  const [word, family, source = ''] = line.trimEnd().split(' ');
  if (word !== 'PROXY') return null;
  if (family === 'UNKNOWN') return '';
  return (family === 'TCP4' || family === 'TCP6') && isIP(source) !== 0 ? source.toLowerCase() : null;
}

/** Reads the line off the socket, and no byte more. Null when something else came, or nothing. */
export function readProxyLine(socket: Socket): Promise<string | null> {
  return new Promise((resolve) => {
    let seen = Buffer.alloc(0);
    const end = (address: string | null): void => {
      socket.pause();
      socket.removeListener('data', take);
      socket.removeListener('close', leave);
      socket.removeListener('end', leave);
      resolve(address);
    };
    const leave = (): void => end(null);
    const take = (chunk: Buffer): void => {
      seen = Buffer.concat([seen, chunk]);
      const at = seen.indexOf(0x0a);
      if (at < 0 && seen.length < lineBytesMax) return;
      end(at < 0 || at >= lineBytesMax ? null : parseProxyLine(seen.toString('latin1', 0, at)));
      if (at >= 0 && at + 1 < seen.length) socket.unshift(seen.subarray(at + 1));
    };
    socket.on('data', take);
    socket.once('close', leave);
    socket.once('end', leave);
  });
}
