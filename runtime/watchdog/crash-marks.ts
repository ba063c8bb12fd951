/**
 * The files that tell the next start which turn ended the process.
 *
 *     turn-mark           exists while the node runs; during a marked turn it names that turn
 *     turn-report.json    Node's report of a fatal error, such as a full heap, during a marked turn
 *     turn-strikes.json   the strikes that this node knows
 *
 * A mark alone proves nothing, because a kill can come at any moment. The proof is a report, or a note that the turn itself began to
 * exit. Nothing is synced, and a write that fails is ignored: the worst result is another attempt.
 */
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { EarlierRun } from '../actor/turn-guard.ts';
import type { Strike } from '../actor/turn-strikes.ts';

const fileNames = { mark: 'turn-mark', report: 'turn-report.json', strikes: 'turn-strikes.json' } as const;
/** Each mark overwrites the last one, so it needs no new space on the disk. */
const markBytes = 80;
const fatalSignals = new Set<unknown>(['SIGKILL', 'SIGABRT', 'SIGSEGV', 'SIGTERM', undefined, 6, 9, 11, 15]);

function unlessFailing<Result>(act: () => Result): Result | undefined {
  try {
    return act();
  } catch {
    return undefined;
  }
}

export class CrashMarks {
  readonly earlier: EarlierRun;
  readonly #directory: string;
  #fd: number | undefined;

  constructor(dataPath: string) {
    this.#directory = resolve(dataPath);
    const mark = this.#read('mark');
    const [, turn, note] = /^(\d+\.[\w-]{43}) (exits)?/.exec(mark ?? '') ?? [];
    const isProven = note !== undefined || existsSync(this.#path('report'));
    const strikes = unlessFailing(() => (JSON.parse(this.#read('strikes') ?? '[]') as Strike[]).filter(isStrike)) ?? [];
    this.earlier = { strikes, hasCrashed: mark !== undefined, during: turn === undefined ? null : { turn, isProven } };

    this.#remove('report');
    this.#fd = unlessFailing(() => openSync(this.#path('mark'), 'w', 0o600));
    this.#write('');
  }

  /** Marks a turn, and returns the function that ends the mark. The process is changed only in between. */
  mark(turn: string): () => void {
    const { report, kill } = process;
    const { reportOnFatalError, directory, filename, excludeEnv } = report;
    const exits = (): void => this.#write(`${turn} exits`);
    this.#write(turn);
    Object.assign(report, {
      reportOnFatalError: true,
      directory: this.#directory,
      filename: fileNames.report,
      excludeEnv: true,
    });
    process.prependListener('exit', exits);
    process.kill = (pid, signal) => {
      if (pid === process.pid && fatalSignals.has(signal)) exits();
      return kill(pid, signal);
    };

    return () => {
      process.kill = kill;
      process.off('exit', exits);
      Object.assign(report, { reportOnFatalError, directory, filename, excludeEnv });
      this.#write('');
    };
  }

  save(strikes: readonly Strike[]): void {
    if (strikes.length === 0) this.#remove('strikes');
    else unlessFailing(() => writeFileSync(this.#path('strikes'), JSON.stringify(strikes), { mode: 0o600 }));
  }

  /** Ends the process during a turn whose strike is saved already. */
  kill(): void {
    this.#write('');
    this.#fd = undefined;
    process.kill(process.pid, 'SIGKILL');
  }

  close(): void {
    if (this.#fd !== undefined) unlessFailing(() => closeSync(this.#fd!));
    this.#fd = undefined;
    this.#remove('mark');
  }

  #path(file: keyof typeof fileNames): string {
    return join(this.#directory, fileNames[file]);
  }

  #read(file: keyof typeof fileNames): string | undefined {
    return unlessFailing(() => readFileSync(this.#path(file), 'utf8'));
  }

  #remove(file: keyof typeof fileNames): void {
    unlessFailing(() => rmSync(this.#path(file), { force: true }));
  }

  #write(text: string): void {
    if (this.#fd !== undefined) unlessFailing(() => writeSync(this.#fd!, text.padEnd(markBytes), 0));
  }
}

const isStrike = ({ id, turn, isProven, atMs }: Strike): boolean =>
  typeof id === 'string' && typeof turn === 'string' && typeof isProven === 'boolean' && Number.isFinite(atMs);
