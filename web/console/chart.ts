/** A time chart with a legend that shows the values under the pointer, or else the latest ones. */
import { h, type VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { formatTime } from '../common/format.ts';

export interface Line {
  readonly label: string;
  /** A colour class of `styles/overview.css`. */
  readonly color: 'blue' | 'green' | 'amber' | 'red';
  /** Null leaves a gap. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  readonly timesMs: readonly number[];
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
  /** The axis reaches at least this value, so that an idle server does not show magnified noise. */
  readonly topMin: number;
}

const heightPx = 140;
const darkScheme = matchMedia('(prefers-color-scheme: dark)');
const hours = new Intl.DateTimeFormat(undefined, { hour: 'numeric', minute: '2-digit' });
const days = new Intl.DateTimeFormat(undefined, { day: 'numeric', month: 'short' });

export function Chart(props: ChartProps): VNode<any> {
  const { title, timesMs, lines, format } = props;
  const figure = useRef<HTMLElement>(null);
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const data = [timesMs.map((ms) => ms / 1000), ...lines.map(({ values }) => values)] as UPlot.AlignedData;
  useEffect(() => {
    const element = host.current as HTMLElement;
    const chart = new UPlot(optionsOf(props, figure.current as HTMLElement, setPointed), data, element);
    plot.current = chart;
    const sizes = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: heightPx }));
    const redraw = (): void => chart.redraw(false);
    sizes.observe(element);
    darkScheme.addEventListener('change', redraw);
    return () => {
      darkScheme.removeEventListener('change', redraw);
      sizes.disconnect();
      chart.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(data), [timesMs]);
  const legend = lines.map(({ label, color, values }) => {
    const value = pointed === null ? values.at(-1) : values[pointed];
    return h(
      'span',
      null,
      h('i', { class: `swatch ${color}` }),
      label,
      h('strong', null, value == null ? '–' : format(value)),
    );
  });
  const pointedMs = pointed === null ? undefined : timesMs[pointed];
  const peaks = lines.map(({ label, values }) => `${label} peaked at ${format(Math.max(0, ...values.map(Number)))}`);
  return h(
    'figure',
    { class: 'card chart', ref: figure },
    h(
      'figcaption',
      { class: 'row spread' },
      h('h2', null, title),
      pointedMs !== undefined && h('small', { class: 'muted' }, formatTime(pointedMs)),
    ),
    h('div', { class: 'plot', ref: host, role: 'img', 'aria-label': `${peaks.join('. ')}.` }),
    h('div', { class: 'legend' }, legend),
  );
}

function optionsOf(props: ChartProps, figure: HTMLElement, onPoint: (index: number | null) => void): UPlot.Options {
  const { lines, format, topMin } = props;
  // A canvas cannot use CSS variables, so the colours are read from elements at each drawing.
  const colorOf = (selector: string): string => getComputedStyle(figure.querySelector(selector) ?? figure).color;
  const axis = { stroke: () => colorOf('.legend'), font: '11px system-ui, sans-serif', ticks: { show: false } };
  const timeLabels: UPlot.Axis.Values = (_, seconds, _axis, _space, stepSeconds) =>
    seconds.map((at) => (stepSeconds >= 86_400 ? days : hours).format(at * 1000));
  return {
    width: 300,
    height: heightPx,
    padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: { y: { range: (_, _min, max) => [0, (max ?? 0) <= topMin ? topMin : max * 1.1] } },
    axes: [
      { ...axis, size: 24, space: 70, grid: { show: false }, incrs: timeStepsSeconds, values: timeLabels },
      {
        ...axis,
        size: 56,
        space: 30,
        grid: { width: 1, stroke: () => getComputedStyle(figure).borderColor },
        values: (_, values) => values.map(format),
      },
    ],
    series: [
      {},
      ...lines.map(({ color }, index): UPlot.Series => {
        const stroke = (): string => colorOf(`.swatch.${color}`);
        const fill = (): string => `color-mix(in srgb, ${stroke()} 10%, transparent)`;
        return {
          stroke,
          width: 1.75,
          points: { show: true, size: 4, filter: isolatedPoints },
          ...(index === 0 ? { fill } : {}),
        };
      }),
    ],
  };
}

const timeStepsSeconds = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 1440, 2880, 7200, 14_400].map((min) => min * 60);

/** A value between two gaps has no line, so it gets a dot. */
function isolatedPoints({ data }: UPlot, series: number): number[] {
  const values = data[series] as (number | null)[];
  return values.flatMap((value, i) => (value !== null && values[i - 1] == null && values[i + 1] == null ? [i] : []));
}
