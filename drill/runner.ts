/** Runs a drill as a program: parses its options, prints its report and sets the exit status. */
import { randomInt } from 'node:crypto';
import type { DrillOptions } from './options.ts';

export interface Told<Result, Options = DrillOptions> {
  readonly run: (options: Options, progress: (line: string) => void) => Promise<Result>;
  readonly json: (result: Result) => string;
  readonly table: (result: Result) => string;
  readonly isPassed: (result: Result) => boolean;
}

export async function runAndReport<Result, Options extends Pick<DrillOptions, 'json' | 'seed'>>(
  options: Options,
  { run, json, table, isPassed: isSound }: Told<Result, Options>,
): Promise<number> {
  let result: Result;
  try {
    result = await run(options, progress);
  } catch (error) {
    // A cluster that does not form, or cannot be read in the end, is a result as well; nothing is known of its mail.
    const text = (error as Error).message;
    process.stderr.write(`drill: ${text}\n`);
    if (options.json) process.stdout.write(`${JSON.stringify({ passed: false, seed: options.seed, error: text })}\n`);
    return 1;
  }
  process.stdout.write(`${options.json ? json(result) : table(result)}\n`);
  return isSound(result) ? 0 : 1;
}

/** Runs a drill that has a command line of its own. */
export async function withOwnOptions<Result, Options extends Pick<DrillOptions, 'json' | 'seed'>>(
  words: readonly string[],
  parse: (words: readonly string[], drawnSeed: number) => Options,
  ownUsage: string,
  drill: Told<Result, Options>,
): Promise<number> {
  let options: Options;
  try {
    options = parse(words, randomInt(1_000_000));
  } catch (error) {
    process.stderr.write(`drill: ${(error as Error).message}\n\n${ownUsage}\n`);
    return 2;
  }
  return await runAndReport(options, drill);
}

export function progress(line: string): void {
  process.stderr.write(`drill: ${line}\n`);
}

export async function runAsProgram(main: (words: readonly string[]) => Promise<number>): Promise<void> {
  // The handlers of `exit` stop the nodes of an interrupted drill and remove its directory.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
  process.exitCode = await main(process.argv.slice(2));
}
