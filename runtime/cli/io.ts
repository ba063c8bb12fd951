/** The standard streams, as a thing that is handed in: a test reads what a command said. */
import type { Readable, Writable } from 'node:stream';
import { safeText } from '../base/safe-text.ts';
import { badFile } from './codes.ts';
import { systemTerminal, type Terminal } from './terminal.ts';
import { decodeText } from './text-encoding.ts';

export interface CliIo {
  /** Results. Settles once the reader has taken it, so that a pipe never makes us hold a whole result. */
  out(chunk: string | Uint8Array): Promise<void>;
  /** Everything that is not a result: errors, notes, progress. */
  err(text: string): void;
  readonly stdin: AsyncIterable<Uint8Array>;
  readonly isErrTerminal: boolean;
  /** True when a person can be asked. */
  readonly isInTerminal: boolean;
  /** Returns false if the output is redirected, the command runs in the background, or input is already waiting. */
  readonly isTerminalFree?: () => Promise<boolean>;
  /** Returns the terminal of standard output, if it has one. */
  readonly terminal?: () => Terminal | null;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export function systemIo(): CliIo {
  // `ringpost cluster shards | head` closes our pipe: that is an end, not an error.
  process.stdout.once('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1));
  return {
    out: (chunk) => write(process.stdout, chunk),
    err: (text) => void process.stderr.write(text),
    stdin: process.stdin as Readable,
    isErrTerminal: process.stderr.isTTY === true,
    isInTerminal: process.stdin.isTTY === true,
    isTerminalFree: async () => (await import('./free-terminal.ts')).isTerminalFree(),
    terminal: systemTerminal,
    environment: process.env,
  };
}

const clearLine = '\r\x1b[K';

const safeLines = (text: string): string => safeText(text, '\t\r\n').replace(/\r(?!\n)/g, (found) => safeText(found));

/** Escapes all text that a command writes, apart from the start of a progress line. Bytes pass as they are. */
export function safeIo(io: CliIo): CliIo {
  return {
    ...io,
    out: (chunk) => io.out(typeof chunk === 'string' ? safeLines(chunk) : chunk),
    err: (text) =>
      io.err(text.startsWith(clearLine) ? clearLine + safeLines(text.slice(clearLine.length)) : safeLines(text)),
  };
}

function write(stream: Writable, chunk: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    if (stream.write(chunk)) return resolve();
    // Nobody takes it from a stream that has failed: a node goes on without having said it.
    const done = (): void => {
      stream.off('drain', done).off('error', done);
      resolve();
    };
    stream.on('drain', done).on('error', done);
  });
}

/**
 * Reads standard input as UTF-8 or UTF-16, without a BOM and without line ends at its start and end. Spaces are kept.
 * @throws {OperationError} `badFile` when it has another encoding or more than `bytesMax`
 */
export async function readSecret(io: CliIo, bytesMax = 4_096): Promise<string> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of io.stdin) {
    chunks.push(chunk);
    size += chunk.byteLength;
    if (size > bytesMax) throw badFile('standard input', `it has more than ${bytesMax} bytes`, 'pass only the secret.');
  }
  return decodeText(Buffer.concat(chunks), 'standard input').replace(/^[\r\n]+|[\r\n]+$/g, '');
}

export interface Confirmation {
  readonly question: string;
  /** The text that the person must type. */
  readonly word: string;
  /** New commands refuse, so that a script needs `--yes`. `proceed` is for released commands, which scripts run without it. */
  readonly withoutTerminal: 'refuse' | 'proceed';
}

/** Asks a person to type a word, and returns true if the command may go on. Without a terminal, it reads no input. */
export async function confirm(io: CliIo, { question, word, withoutTerminal }: Confirmation): Promise<boolean> {
  if (!io.isInTerminal) return withoutTerminal === 'proceed';
  return (await askLine(io, question)) === word;
}

/** Returns the line that a person types in the terminal, or null if the input ends. It closes standard input. */
export async function askLine(io: CliIo, question: string): Promise<string | null> {
  io.err(`${question} `);
  for await (const chunk of io.stdin) return Buffer.from(chunk).toString('utf8').trim();
  return null;
}
