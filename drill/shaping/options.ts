/** The command line of the shaping drill. */
import { parseArgs } from 'node:util';
import { programPath } from '../harness/process-node.ts';

export interface ShapingOptions {
  /** Bulk messages that a transactional one has to pass. */
  readonly backlog: number;
  readonly lanes: number;
  readonly seed: number;
  readonly program: string;
  readonly json: boolean;
  readonly keep: boolean;
}

export const shapingUsage = `With --shaping it runs three nodes. Transactional messages must pass a bulk backlog to their domain within 2 seconds. Then 50 domains
share the limits of one provider, which must hold while the node that enforces them is killed. It also accepts --seed, --program,
--json and --keep.

  --backlog N      bulk messages in the backlog (default 3000, at least 2000)
  --lanes N        sub-queues of their domain, from 1 to 16 (default 3)`;

/** @throws {TypeError} for an unknown or invalid option */
export function parseShapingOptions(words: readonly string[], drawnSeed: number): ShapingOptions {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const { values } = parseArgs({
    args: [...words],
    options: { shaping: flag, backlog: text, lanes: text, seed: text, program: text, json: flag, keep: flag },
  });
  return {
    backlog: integer('backlog', values.backlog ?? '3000', 2_000, 10_000_000),
    lanes: integer('lanes', values.lanes ?? '3', 1, 16),
    seed: integer('seed', values.seed ?? String(drawnSeed), 0, 999_999_999),
    program: values.program ?? programPath,
    json: values.json === true,
    keep: values.keep === true,
  };
}

export function integer(name: string, given: string, min: number, max: number): number {
  if (/^\d{1,9}$/.test(given) && Number(given) >= min && Number(given) <= max) return Number(given);
  throw new TypeError(`--${name} must be an integer from ${min} to ${max}, not "${given}".`);
}
