/**
 * Draws a result of `cluster-scaling` as an SVG with two bar charts: CPU per message, and projected or emulated capacity.
 *
 * The SVG has no background, script or style sheet. Its colors have enough contrast on both white and dark pages.
 */
import { z } from 'zod';

const clusterShape = z.object({
  nodes: z.int().positive(),
  version: z.string(),
  isBaseline: z.boolean(),
  clockSpeed: z.number().positive().default(1),
  summary: z.object({
    mailsPerSecond: z.number().positive().optional(),
    cpuUsPerMail: z.number().positive(),
    projectedPerSecondMax: z.number().positive(),
  }),
});
const resultShape = z.object({ data: z.array(clusterShape).min(1) });

type Cluster = z.output<typeof clusterShape>;

interface Panel {
  readonly title: string;
  readonly subtitle: string;
  readonly valueOf: (cluster: Cluster) => number;
}

const projectedPanels: readonly Panel[] = [
  {
    title: 'CPU per message (measured)',
    subtitle: 'µs, all nodes together; lower is better',
    valueOf: ({ summary }) => summary.cpuUsPerMail,
  },
  {
    title: 'Capacity (projected, not measured)',
    subtitle: 'messages per second, one machine per node',
    valueOf: ({ summary }) => summary.projectedPerSecondMax,
  },
];

const emulatedPanels: readonly Panel[] = [
  { ...(projectedPanels[0] as Panel), title: 'CPU per message (emulated)' },
  {
    title: 'Capacity (emulated on one machine)',
    subtitle: 'messages per second, one core per node',
    valueOf: ({ summary }) => summary.mailsPerSecond ?? 0,
  },
];

const colors = { text: '#797f87', baseline: '#c9720f', current: '#2f7fe0' } as const;
const layout = { panelWidth: 400, gap: 40, margin: 10, axisY: 270, barHeightMax: 195, height: 330 } as const;

/** @throws {Error} if `result` is not the JSON of a `cluster-scaling` run on the bench's own nodes */
export function scalingChart(result: unknown): string {
  const parsed = resultShape.safeParse(result);
  if (!parsed.success) throw new Error(`it has no valid "${parsed.error.issues[0]?.path.join('.') || 'data'}"`);
  const clusters = parsed.data.data;
  const isEmulated = clusters.some(({ clockSpeed }) => clockSpeed < 1);
  const panels = isEmulated ? emulatedPanels : projectedPanels;
  const series = [true, false].flatMap((is) => clusters.find(({ isBaseline }) => isBaseline === is) ?? []);
  const { panelWidth, gap, margin, height } = layout;
  const width = 2 * (panelWidth + margin) + gap;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" font-family="sans-serif" font-size="13" fill="${colors.text}">`,
    `<title>CPU per message and ${isEmulated ? 'emulated' : 'projected'} capacity, by number of nodes</title>`,
    ...panels.flatMap((panel, at) => drawPanel(panel, margin + at * (panelWidth + gap), clusters, series)),
    ...series.flatMap((cluster, at) => [
      bar(margin + at * 220, height - 8, 12, 12, cluster),
      text(margin + at * 220 + 18, height - 9, cluster.version),
    ]),
    '</svg>\n',
  ].join('\n');
}

function drawPanel(panel: Panel, left: number, clusters: readonly Cluster[], series: readonly Cluster[]): string[] {
  const { panelWidth, axisY, barHeightMax } = layout;
  const sizes = [...new Set(clusters.map(({ nodes }) => nodes))].sort((a, b) => a - b);
  const slot = panelWidth / sizes.length;
  const barWidth = Math.min(60, (slot * 0.86) / series.length);
  const centerOf = (nodes: number): number => left + slot * (sizes.indexOf(nodes) + 0.5);
  const most = Math.max(...clusters.map(panel.valueOf));
  return [
    text(left, 20, panel.title, ' font-size="15" font-weight="bold"'),
    text(left, 39, panel.subtitle),
    ...clusters.flatMap((cluster) => {
      const value = panel.valueOf(cluster);
      const place = series.findIndex(({ isBaseline }) => isBaseline === cluster.isBaseline);
      const center = centerOf(cluster.nodes) + (place - (series.length - 1) / 2) * barWidth;
      const barHeight = (value / most) * barHeightMax;
      const label = value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
      return [
        bar(center - barWidth / 2 + 1, axisY, barWidth - 2, barHeight, cluster),
        text(center, axisY - barHeight - 5, label, ' text-anchor="middle" font-size="11"'),
      ];
    }),
    `<path d="M${left} ${axisY}h${panelWidth}" stroke="${colors.text}"/>`,
    ...sizes.map((nodes) =>
      text(centerOf(nodes), axisY + 18, nodes === 1 ? '1 node' : `${nodes} nodes`, ' text-anchor="middle"'),
    ),
  ];
}

function bar(left: number, bottom: number, width: number, height: number, { isBaseline }: Cluster): string {
  const [x, y, w, h] = [left, bottom - height, width, height].map((value) => value.toFixed(1));
  return `<rect x="${x}" y="${y}" width="${w}" height="${h}" fill="${isBaseline ? colors.baseline : colors.current}"/>`;
}

function text(x: number, y: number, content: string, attributes = ''): string {
  const escaped = content.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
  return `<text x="${x.toFixed(1)}" y="${y.toFixed(1)}"${attributes}>${escaped}</text>`;
}
