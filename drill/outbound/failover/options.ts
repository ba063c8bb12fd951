/** The command line of the outbound failover drill. */
import { parseArgs } from 'node:util';
import { programPath } from '../../harness/process-node.ts';
import { type FaultName, faultNames } from './faults.ts';

export interface FailoverOptions {
  readonly faults: readonly FaultName[];
  /** How often each fault is injected. */
  readonly rounds: number;
  /** The longest partition or pause. */
  readonly outageMsMax: number;
  readonly seed: number;
  readonly program: string;
  readonly json: boolean;
  readonly keep: boolean;
}

export const failoverUsage = `With --outbound-failover it sends mail from three nodes to a sink that answers each final dot after 6 seconds, and interrupts the
node that waits for the most replies. Only kill -9 may cause a duplicate, and messages whose dot was not sent must arrive within
10 seconds of it. It also accepts --seed, --program, --json and --keep.

  --faults LIST    any of ${faultNames.join(', ')} (default: all)
  --rounds N       how often to inject each fault (default 1)
  --outage S       longest partition or pause in seconds; the first one lasts this long (default 60)`;

/** @throws {TypeError} that says what is wrong with the words */
export function parseFailoverOptions(words: readonly string[], drawnSeed: number): FailoverOptions {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const { values } = parseArgs({
    args: [...words],
    options: {
      'outbound-failover': flag,
      faults: text,
      rounds: text,
      outage: text,
      seed: text,
      program: text,
      json: flag,
      keep: flag,
    },
  });
  return {
    faults: values.faults?.split(',').map(faultOf) ?? faultNames,
    rounds: integer('rounds', values.rounds ?? '1', 1),
    outageMsMax: integer('outage', values.outage ?? '60', 1) * 1_000,
    seed: integer('seed', values.seed ?? String(drawnSeed), 0),
    program: values.program ?? programPath,
    json: values.json === true,
    keep: values.keep === true,
  };
}

function faultOf(word: string): FaultName {
  const name = faultNames.find((each) => each === word);
  if (name === undefined) throw new TypeError(`--faults accepts ${faultNames.join(', ')}, not "${word}".`);
  return name;
}

function integer(name: string, given: string, min: number): number {
  if (/^\d{1,9}$/.test(given) && Number(given) >= min) return Number(given);
  throw new TypeError(`--${name} must be an integer of at least ${min}, not "${given}".`);
}
