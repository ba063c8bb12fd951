/** The command line of the region drill. */
import { parseArgs } from 'node:util';
import { programPath } from '../harness/process-node.ts';
import { integer } from '../shaping/options.ts';
import { layouts } from './layouts.ts';

const steps = ['cut', 'destroy', 'rebuild', 'standby'] as const;
type Step = (typeof steps)[number];

/** One cluster, and what happens to it. */
export interface Scenario {
  readonly layout: keyof typeof layouts;
  readonly nodesPerRegion: number;
  /** True if the leader region is destroyed while all regions are connected. */
  readonly isSudden: boolean;
}

/** Each layout is destroyed in both ways, and runs with one and with two nodes per region. */
const matrix: readonly Scenario[] = [
  { layout: 'witness', nodesPerRegion: 1, isSudden: true },
  { layout: 'witness', nodesPerRegion: 2, isSudden: false },
  { layout: 'three', nodesPerRegion: 1, isSudden: false },
  { layout: 'three', nodesPerRegion: 2, isSudden: true },
];

export interface RegionOptions {
  readonly scenarios: readonly Scenario[];
  readonly nodesPerRegion: number;
  readonly steps: readonly Step[];
  readonly rounds: number;
  readonly roundTripMs: number;
  /** Applies throughout, except to the cuts of the witness layout, which would refuse mail under `regions`. */
  readonly durability: 'regions' | 'majority';
  /** True if a missed time target fails the drill. */
  readonly isStrict: boolean;
  readonly seed: number;
  readonly program: string;
  readonly json: boolean;
  readonly keep: boolean;
}

export const regionsUsage = `With --regions it runs each region in a network namespace, which needs root or user namespaces. Under load it cuts off each region
in turn, and then destroys the disks of the leader region. It also accepts --seed, --program, --json and --keep.

  --layout NAME          witness (two full regions and a witness; the default) or three (three full regions)
  --nodes-per-region N   from 1 to 3 (default 1)
  --sudden               destroy the leader region at once; by default the second region is cut off first
  --matrix               instead of these three: four clusters that combine them
  --steps LIST           any of cut,destroy,rebuild,standby (default cut,destroy)
  --rounds N             how often each region is cut off (default 1)
  --round-trip MS        between regions (default 80)
  --durability LEVEL     regions (the default) or majority, which loses mail in the witness layout unless --sudden
  --strict               fail if a failover takes more than 5 s; otherwise that is reported, and 30 s fail`;

/** @throws {TypeError} for an unknown or invalid option */
export function parseRegionOptions(words: readonly string[], drawnSeed: number): RegionOptions {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const { values } = parseArgs({
    args: [...words],
    options: {
      regions: flag,
      layout: text,
      'nodes-per-region': text,
      sudden: flag,
      matrix: flag,
      steps: text,
      rounds: text,
      'round-trip': text,
      durability: text,
      strict: flag,
      seed: text,
      program: text,
      json: flag,
      keep: flag,
    },
  });
  const scenario: Scenario = {
    layout: oneOf('layout', values.layout ?? 'witness', Object.keys(layouts) as Scenario['layout'][]),
    nodesPerRegion: integer('nodes-per-region', values['nodes-per-region'] ?? '1', 1, 3),
    isSudden: values.sudden === true,
  };
  if (values.matrix === true && (values.layout ?? values['nodes-per-region'] ?? values.sudden) !== undefined) {
    throw new TypeError('--matrix cannot be combined with --layout, --nodes-per-region or --sudden.');
  }
  const chosen = (values.steps ?? 'cut,destroy').split(',').map((step) => oneOf('steps', step, steps));
  if (chosen.includes('rebuild') && !chosen.includes('destroy'))
    throw new TypeError('--steps rebuild needs destroy too.');
  return {
    scenarios: values.matrix === true ? matrix : [scenario],
    nodesPerRegion: scenario.nodesPerRegion,
    steps: chosen,
    rounds: integer('rounds', values.rounds ?? '1', 1, 100),
    roundTripMs: integer('round-trip', values['round-trip'] ?? '80', 0, 1_000),
    durability: oneOf('durability', values.durability ?? 'regions', ['regions', 'majority']),
    isStrict: values.strict === true,
    seed: integer('seed', values.seed ?? String(drawnSeed), 0, 999_999_999),
    program: values.program ?? programPath,
    json: values.json === true,
    keep: values.keep === true,
  };
}

function oneOf<const Choice extends string>(name: string, given: string, choices: readonly Choice[]): Choice {
  const found = choices.find((choice) => choice === given);
  if (found === undefined) throw new TypeError(`--${name} accepts ${choices.join(', ')}, not "${given}".`);
  return found;
}
