/** The calls that search the log stores. They are sent between nodes, so their fields never change. */
import { coreMethod } from '../../threads/core-method.ts';
import type { RecordLevel } from './record.ts';

/** A line must satisfy every condition that is given. All text is compared without regard to letter case. */
export interface LogFilter {
  readonly sinceMs?: number;
  readonly untilMs?: number;
  /** The lowest level. */
  readonly level?: RecordLevel;
  /** Literal text anywhere in the line. There are no patterns, so the cost of a search is linear. */
  readonly text?: string;
  readonly fields?: readonly FieldCondition[];
}

/** One of the fields `names` has one of the `values`, or ends with one if `isSuffix` is set. */
export interface FieldCondition {
  readonly names: readonly string[];
  readonly values: readonly string[];
  readonly isSuffix?: boolean;
  /** A field only has to contain a value. Older nodes ignore this. */
  readonly isPart?: boolean;
}

/** The start of a line in a node's store. */
export interface LogPosition {
  readonly segment: number;
  readonly offset: number;
}

export interface LogSearch {
  readonly filter: LogFilter;
  readonly limit: number;
  /** Returns only the newest line for each combination of these fields. Not used with `after`. */
  readonly distinctBy?: readonly string[];
  /** Of the lines that have all these fields and agree in them, returns only the newest. Older nodes ignore this. */
  readonly sample?: { readonly names: readonly string[]; readonly linesMax: number };
  /** Returns the first matching lines from here on, instead of the newest. */
  readonly after?: LogPosition;
  readonly withinMs: number;
}

export interface LogPage {
  /** JSON, in the order in which they were written. */
  readonly lines: readonly string[];
  /** Where a search for later lines continues. */
  readonly next: LogPosition;
  /** Why the search ended before it had read everything. `size` is the size of the page. */
  readonly stoppedBy: 'limit' | 'size' | 'time' | null;
  /** The time of the last line that was read, if the search ended early. */
  readonly stoppedAtMs: number | null;
  /** The time of the first line of the store. Absent if it is empty, and from older nodes. */
  readonly oldestAtMs?: number;
}

export interface ClusterLogSearch extends Omit<LogSearch, 'after'> {
  /** Only these nodes. Default: all. */
  readonly nodes?: readonly string[];
  readonly after?: Readonly<Record<string, LogPosition>>;
}

/** `code` is that of the error which the node returned, or `notReached`. */
export type NodeLogPage = { readonly node: string } & ({ readonly page: LogPage } | { readonly code: string });

export const logLinesMax = 10_000;

export const logsApi = {
  /** Searches one node. Fails with `logStoreOff` if it has no store. */
  search: coreMethod<LogSearch, LogPage>('logSearch'),
  /** Asks all nodes at once, and needs no quorum. */
  searchCluster: coreMethod<ClusterLogSearch, readonly NodeLogPage[]>('clusterLogSearch'),
};
