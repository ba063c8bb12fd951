/**
 * The form in which a subsystem declares its metrics, and the counters and histograms of a running node.
 *
 * Each subsystem has its table in a `metrics.ts`, which its descriptor in `app/features/` names. Names and labels are public:
 * dashboards and alerts depend on them.
 */
import { invariant } from '../base/invariant.ts';
import { type Counter, CounterFamily, Histogram } from './counters.ts';

export interface CounterSpec {
  readonly help: string;
  /** The name of its one label. Absent for a single number. */
  readonly label?: string;
  /** Label values that are shown from the start. Without a 0 before it, `increase()` in Prometheus misses the first event. */
  readonly values?: readonly string[];
}

export interface HistogramSpec extends CounterSpec {
  readonly bounds: readonly number[];
}

export interface GaugeSpec {
  readonly help: string;
  /** The name of its one label. Absent for a single number. */
  readonly label?: string;
  /** Set for a total that something else counts, such as the kernel. */
  readonly type?: 'counter';
}

/** Returns the current values of a counter, a gauge or a derived metric. A single number has the label value ''. */
export type MetricValues = (name: string) => LabelledNumbers;

/** A metric that is computed from others at each scrape, so that it costs nothing on the mail path. */
export interface DerivedSpec {
  readonly help: string;
  readonly type: 'counter' | 'gauge';
  readonly labels: readonly string[];
  /** The older metric that this one replaces. The older one is still served. */
  readonly supersedes?: string;
  /** The values of several labels are separated by spaces. */
  readonly read: (values: MetricValues) => LabelledNumbers;
}

/** Declares a metric with the values of an older one, whose name, type or labels break the conventions of Prometheus. */
export function successorOf(older: string, spec: Pick<DerivedSpec, 'help' | 'type' | 'labels'>): DerivedSpec {
  return { ...spec, supersedes: older, read: (values) => values(older) };
}

export interface MetricTable {
  /** Counted by the core, by workers through `CoreApi.count`, or inside a worker (`flat-counts.ts`). */
  readonly counters: Readonly<Record<string, CounterSpec>>;
  readonly histograms: Readonly<Record<string, HistogramSpec>>;
  /** Read at each scrape. */
  readonly gauges: Readonly<Record<string, GaugeSpec>>;
  readonly derived?: Readonly<Record<string, DerivedSpec>>;
}

/** Combines the tables of several subsystems. */
export function mergeMetrics(tables: readonly MetricTable[]): MetricTable {
  const names = tables.flatMap(({ counters, histograms, gauges, derived }) =>
    Object.keys({ ...counters, ...histograms, ...gauges, ...derived }),
  );
  invariant(new Set(names).size === names.length, 'each metric is declared once');
  const all = (type: keyof MetricTable): object => Object.assign({}, ...tables.map((table) => table[type])) as object;
  return {
    counters: all('counters'),
    histograms: all('histograms'),
    gauges: all('gauges'),
    derived: all('derived'),
  } as MetricTable;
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
  readonly #histograms = new Map<string, ReadonlyMap<string, Histogram>>();

  constructor(table: Table) {
    this.table = table;
    for (const [name, spec] of Object.entries(table.counters)) {
      const family = new CounterFamily();
      for (const value of firstValuesOf(spec)) family.of(value);
      this.#counters.set(name, family);
    }
    for (const [name, spec] of Object.entries(table.histograms))
      this.#histograms.set(name, new Map(firstValuesOf(spec).map((value) => [value, new Histogram(spec.bounds)])));
  }

  /** On a hot path, look the counter up once and keep it. */
  counter(name: keyof Table['counters'] & string, label = ''): Counter {
    return this.family(name).of(label);
  }

  family(name: keyof Table['counters'] & string): CounterFamily {
    return this.#counters.get(name)!;
  }

  /** @param label one of the `values` of a histogram that has a label */
  histogram(name: keyof Table['histograms'] & string, label = ''): Histogram {
    return this.#histograms.get(name)!.get(label)!;
  }

  /** Adds to a counter or records a histogram value for a worker. Returns false for a metric that is not in the table. */
  count(name: string, labels: Readonly<Record<string, string>>, by: number): boolean {
    const label = (this.table.counters[name] ?? this.table.histograms[name])?.label;
    const value = label === undefined ? '' : (labels[label] ?? 'unknown');
    const histogram = this.#histograms.get(name)?.get(value);
    if (histogram !== undefined) {
      histogram.observe(by);
      return true;
    }
    const family = this.#counters.get(name);
    if (family === undefined) return false;
    family.of(value).add(by);
    return true;
  }
}

/** Returns the label values that a counter or histogram has from the start. */
export const firstValuesOf = ({ label, values = [] }: CounterSpec): readonly string[] =>
  label === undefined ? [''] : values;

export function metricValues(counts: NodeCounts, readings: Readings): MetricValues {
  const { counters, derived = {} } = counts.table;
  const values: MetricValues = (name) => {
    if (Object.hasOwn(counters, name)) return [...counts.family(name)].map(([label, { value }]) => [label, value]);
    const reading = derived[name]?.read(values) ?? readings[name] ?? [];
    return typeof reading === 'number' ? [['', reading]] : reading;
  };
  return values;
}
