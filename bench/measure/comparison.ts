/** Tables that compare the rounds of this checkout with those of a baseline. */
import type { ReportTable } from '../report.ts';
import { ratio, spread } from './medians.ts';

/** The value in each round, by the name of the figure. */
export type Figures = Readonly<Record<string, readonly number[]>>;

export const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
export const mean = (values: readonly number[]): number => sum(values) / values.length;

/** @param figures of each of `versions`; with two, the baseline is first */
export function comparisonTable(
  title: string,
  versions: readonly string[],
  figures: readonly Figures[],
  average: (values: readonly number[]) => number,
): ReportTable {
  const names = new Set(figures.flatMap((each) => Object.keys(each)));
  return {
    title,
    heads: ['', ...versions, ...(figures.length === 1 ? ['spread %'] : ['ratio', 'lowest', 'highest'])],
    rows: [...names].map((name) => {
      const [first = [], second] = figures.map((each) => each[name] ?? []);
      if (second === undefined) return [name, average(first), first.length > 1 ? spread(first) * 100 : Number.NaN];
      const ratios = second.map((value, round) => ratio(value, first[round] ?? 0));
      const range = ratios.length > 1 ? [Math.min(...ratios), Math.max(...ratios)] : [Number.NaN, Number.NaN];
      return [name, average(first), average(second), ratio(average(second), average(first)), ...range];
    }),
  };
}
