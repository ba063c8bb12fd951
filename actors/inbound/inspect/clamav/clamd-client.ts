/** The commands INSTREAM and PING of clamd(8), each on a connection of its own. */
import { ScannerConnection } from '../scanners/connection.ts';
import { printable, ScannerError } from '../scanners/scanner-error.ts';

export type ScanResult = { readonly kind: 'clean' | 'oversize' } | { readonly kind: 'virus'; readonly name: string };

const chunkBytes = 64 * 1024;
const answerBytesMax = 4096;

/** @throws {ScannerError} */
export async function scanWithClamd(address: string, message: Uint8Array, signal: AbortSignal): Promise<ScanResult> {
  const answer = await ask(address, signal, async (connection) => {
    await connection.write(Buffer.from('zINSTREAM\0'));
    // clamd answers and closes as soon as the stream is over its limit.
    for (let at = 0; at < message.length && connection.isOpen && !connection.hasUnread; at += chunkBytes) {
      const chunk = message.subarray(at, at + chunkBytes);
      const length = Buffer.alloc(4);
      length.writeUInt32BE(chunk.length);
      await connection.write(length, chunk);
    }
    if (!connection.hasUnread) await connection.write(Buffer.alloc(4));
  });
  if (answer === 'stream: OK') return { kind: 'clean' };
  const name = /^stream: (.+) FOUND$/s.exec(answer)?.[1];
  // With AlertExceedsMax, clamd reports a message that it could scan only in part under this name.
  if (name?.startsWith('Heuristics.Limits.Exceeded') === true) return { kind: 'oversize' };
  if (name !== undefined) return { kind: 'virus', name: printable(name, 100) };
  if (answer.startsWith('INSTREAM size limit exceeded')) return { kind: 'oversize' };
  throw unexpected(answer);
}

/** @throws {ScannerError} */
export async function pingClamd(address: string, signal: AbortSignal): Promise<void> {
  const answer = await ask(address, signal, (connection) => connection.write(Buffer.from('zPING\0')));
  if (answer !== 'PONG') throw unexpected(answer);
}

async function ask(
  address: string,
  signal: AbortSignal,
  send: (connection: ScannerConnection) => Promise<void>,
): Promise<string> {
  const connection = new ScannerConnection(address);
  const answer = await connection.during(signal, async () => {
    await send(connection);
    return connection.readString(answerBytesMax);
  });
  connection.destroy();
  return answer;
}

const unexpected = (answer: string): ScannerError => new ScannerError(`unexpected answer "${printable(answer)}"`);
