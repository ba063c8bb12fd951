/**
 * The form in which a subsystem declares its metrics, and the counters and histograms of a running node.
 *
 * Each subsystem has its table in a `metrics.ts`, and `runtime/composition/metrics.ts` collects them. Names and labels are public:
 * dashboards and alerts depend on them.
 */
import { invariant } from '../base/invariant.ts';
import { type Counter, CounterFamily, Histogram } from './counters.ts';

export interface CounterSpec {
  readonly help: string;
  /** The name of its one label. */
  readonly label: string;
}

export interface HistogramSpec {
  readonly help: string;
  readonly bounds: readonly number[];
}

export interface GaugeSpec {
  readonly help: string;
  /** The name of its one label. Absent for a single number. */
  readonly label?: string;
}

export interface MetricTable {
  /** Counted by the core, by workers through `CoreApi.count`, or inside a worker (`flat-counts.ts`). */
  readonly counters: Readonly<Record<string, CounterSpec>>;
  readonly histograms: Readonly<Record<string, HistogramSpec>>;
  /** Read at each scrape. */
  readonly gauges: Readonly<Record<string, GaugeSpec>>;
}

type Merged<Tables> = Tables extends readonly [infer First, ...infer Rest] ? First & Merged<Rest> : unknown;

/** Combines the tables of several subsystems. */
export function mergeMetrics<const Tables extends readonly MetricTable[]>(tables: Tables): Merged<Tables> {
  const names = tables.flatMap(({ counters, histograms, gauges }) =>
    Object.keys({ ...counters, ...histograms, ...gauges }),
  );
  invariant(new Set(names).size === names.length, 'each metric is declared once');
  const all = (type: keyof MetricTable): object => Object.assign({}, ...tables.map((table) => table[type])) as object;
  return { counters: all('counters'), histograms: all('histograms'), gauges: all('gauges') } as Merged<Tables>;
}

/** 0.25 ms to 8 s: an fsync takes under 1 ms on a good disk, and seconds on a failing one. */
export const latencyBounds: readonly number[] = Array.from({ length: 16 }, (_, i) => 0.000_25 * 2 ** i);

/** Pairs of a label value and a number. */
export type LabelledNumbers = readonly (readonly [string, number])[];

/** Values of gauges by name. A gauge that is absent or null is unknown and is not shown. */
export type Readings = Readonly<Partial<Record<string, LabelledNumbers | number | null>>>;

/** Values of the gauges of one table, with checked names. */
export type ReadingsOf<Table extends MetricTable> = {
  readonly [Name in keyof Table['gauges']]?: Table['gauges'][Name] extends { readonly label: string }
    ? LabelledNumbers
    : number | null;
};

/** The counters and histograms of a table, starting at zero. */
export class NodeCounts<Table extends MetricTable = MetricTable> {
  readonly table: Table;
  readonly #counters = new Map<string, CounterFamily>();
  readonly #histograms = new Map<string, Histogram>();

  constructor(table: Table) {
    this.table = table;
    for (const name of Object.keys(table.counters)) this.#counters.set(name, new CounterFamily());
    for (const [name, { bounds }] of Object.entries(table.histograms))
      this.#histograms.set(name, new Histogram(bounds));
  }

  /** On a hot path, look the counter up once and keep it. */
  counter(name: keyof Table['counters'] & string, label: string): Counter {
    return this.family(name).of(label);
  }

  family(name: keyof Table['counters'] & string): CounterFamily {
    return this.#counters.get(name)!;
  }

  histogram(name: keyof Table['histograms'] & string): Histogram {
    return this.#histograms.get(name)!;
  }

  /** Adds to a counter or records a histogram value for a worker. Returns false for a metric that is not in the table. */
  count(name: string, labels: Readonly<Record<string, string>>, by: number): boolean {
    const histogram = this.#histograms.get(name);
    if (histogram !== undefined) {
      histogram.observe(by);
      return true;
    }
    const family = this.#counters.get(name);
    if (family === undefined) return false;
    family.of(labels[this.table.counters[name]!.label] ?? 'unknown').add(by);
    return true;
  }
}
