/** All metrics of a node, derived from the features. */
import { mergeMetrics } from '../runtime/observe/metric-table.ts';
import { collect, type ListedFeature } from './features.ts';

type Table = Awaited<ReturnType<Extract<ListedFeature, { metrics: unknown }>['metrics']>>[number];
type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (all: infer All) => void
  ? All
  : never;

/** The type keeps the names, so that the compiler checks each use of one. */
export const metrics = mergeMetrics(await collect(({ metrics }) => metrics?.())) as Intersection<Table>;
