/** The command line of the sending drill. */
import { parseArgs } from 'node:util';
import { programPath } from '../harness/process-node.ts';
import { wholeNumber } from '../options.ts';

export interface SendingOptions {
  readonly rounds: number;
  /** Messages per second. */
  readonly rate: number;
  readonly seed: number;
  readonly program: string;
  readonly json: boolean;
  readonly keep: boolean;
}

export const sendingUsage = `This drill sends mail through the HTTP API of three nodes, kills the node that sends the webhooks, and takes the receiver
down. Every final outcome must reach the receiver with a valid signature. It also accepts
--seed, --program, --json and --keep.

  --rounds N       how often to inject the faults; each round has two kills (default 1)
  --rate N         messages per second (default 5)`;

/** @throws {TypeError} that says what is wrong with the words */
export function parseSendingOptions(words: readonly string[], drawnSeed: number): SendingOptions {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const { values } = parseArgs({
    args: [...words],
    options: { rounds: text, rate: text, seed: text, program: text, json: flag, keep: flag },
  });
  return {
    rounds: wholeNumber('rounds', values.rounds, 1, 1),
    rate: wholeNumber('rate', values.rate, 5, 1),
    seed: wholeNumber('seed', values.seed, drawnSeed, 0),
    program: values.program ?? programPath,
    json: values.json === true,
    keep: values.keep === true,
  };
}
