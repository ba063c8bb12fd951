/**
 * The sink's ledger: one JSON line per message, appended before the reply to the final dot.
 *
 * Drills never kill the sink, so no fsync is needed. `syncs` enables it for power-loss tests.
 */
import { closeSync, existsSync, fdatasyncSync, openSync, readFileSync, writeSync } from 'node:fs';
import type { SinkMail } from './sink-session.ts';

export interface LedgerLine {
  readonly atMs: number;
  readonly from: string;
  readonly to: readonly string[];
  /** With its angle brackets; '' when the mail has none. */
  readonly messageId: string;
  /** Of `X-Mail-Number`; null when the mail has none. */
  readonly number: number | null;
}

/**
 * Wrong on purpose, to show that whoever reads the ledger sees it: of all mails, those whose number is a multiple of
 * `faultEvery` are left out, and those behind them are there twice. A mail keeps its fault however often it comes: one that was in
 * doubt and is sent again would heal it otherwise.
 */
export type LedgerFault = 'none' | 'wrong';

const faultEvery = 5;

export class LedgerFile {
  readonly #file: number;
  readonly #syncs: boolean;
  readonly #fault: LedgerFault;

  constructor(path: string, { syncs = false, fault = 'none' }: { syncs?: boolean; fault?: LedgerFault } = {}) {
    this.#file = openSync(path, 'a');
    this.#syncs = syncs;
    this.#fault = fault;
  }

  enter(mail: SinkMail, atMs: number): void {
    const number = headerField(mail.header, 'X-Mail-Number');
    const line: LedgerLine = {
      atMs,
      from: mail.from,
      to: mail.to,
      messageId: headerField(mail.header, 'Message-ID') ?? '',
      number: number === null ? null : Number(number),
    };
    for (let lines = this.#linesOf(line); lines > 0; lines--) writeSync(this.#file, `${JSON.stringify(line)}\n`);
    if (this.#syncs) fdatasyncSync(this.#file);
  }

  close(): void {
    closeSync(this.#file);
  }

  #linesOf({ number }: LedgerLine): number {
    if (this.#fault === 'none' || number === null) return 1;
    return [0, 2][number % faultEvery] ?? 1;
  }
}

export function readLedger(path: string): LedgerLine[] {
  if (!existsSync(path)) return [];
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as LedgerLine);
}

/** The field's value without folds; null when it is not there. */
export function headerField(header: string, name: string): string | null {
  const field = new RegExp(`^${name}:[ \\t]*(.*(?:\\r\\n[ \\t].*)*)`, 'im').exec(header);
  return field?.[1]?.replaceAll(/\r\n[ \t]/g, ' ').trim() ?? null;
}
