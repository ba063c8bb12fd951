/**
 * Lets a clone of a single node ask whether its original is running. Such a node's mesh listens only on loopback, so the question
 * travels as the argument of NOOP, which any other server ignores (RFC 5321 §4.1.1.9).
 *
 * Leaves to others: the meaning and the signature of both texts (`cluster/node/twin-watch.ts`).
 */
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import type { HostPort } from '../../../runtime/config/host-ports.ts';

export const twinPrefix = 'ringpost-twin ';
const bytesMax = 16 * 1024;

/** Resolves to the last word of the reply, or to null if there is no positive reply. `signal` closes the connection. */
export function askTwinBySmtp({ host, port }: HostPort, question: string, signal: AbortSignal): Promise<string | null> {
  const answer = Promise.withResolvers<string | null>();
  const socket = connect({ host, port, signal });
  const lines = createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY });
  // Errors end in `close`. The line reader repeats them, but only until the peer's last byte.
  for (const source of [socket, lines]) source.on('error', () => undefined);
  socket.on('data', () => socket.bytesRead > bytesMax && socket.destroy());
  socket.on('close', () => answer.resolve(null));

  lines.on('line', (line) => {
    if (line.startsWith('220 ') && socket.bytesWritten === 0) socket.write(`NOOP ${twinPrefix}${question}\r\n`);
    else if (!/^\d{3}-/.test(line) && socket.writable) {
      answer.resolve(line.startsWith('250 ') ? line.slice(line.lastIndexOf(' ') + 1) : null);
      socket.end('QUIT\r\n', () => socket.destroy());
    }
  });
  return answer.promise;
}
