/**
 * Loads a cluster that is already running, over SMTP. The messages stay in the recipients' mailboxes.
 *
 * CPU and commits come from the nodes' metrics, so they include all other work of the cluster in that time.
 */
import { pause } from '../../drill/harness/wait.ts';
import type { LoadOptions, LoadResult } from '../load/generator.ts';
import { spawnLoad } from '../load/spawn.ts';
import { median, ratio, spread } from '../measure/medians.ts';
import { parseMetrics, sumOf } from '../measure/prometheus.ts';
import { countsIn } from '../peers/node-counts.ts';
import type { Report, ReportTable } from '../report.ts';
import { clusterLoad } from '../scenarios/cluster-load.ts';
import { formatCopies, sumCopies } from '../scenarios/node-costs.ts';
import type { Settings } from '../settings.ts';
import { tailMs } from './slow-clock.ts';
import { targetOf } from './target-flags.ts';

interface Counters {
  readonly cpuSeconds: number;
  readonly commits: number;
  readonly entries: number;
}

interface TargetRound {
  readonly load: LoadResult;
  /** In the order of `--metrics`. */
  readonly nodes: readonly { readonly cpuUsPerMail: number; readonly entriesPerCommit: number }[];
}

const scrapeMsMax = 10_000;

export async function loadTarget(settings: Settings, progress: (text: string) => void): Promise<Report> {
  const { endpoints, recipients, metricsUrls } = targetOf(settings);
  const scrapeAll = (): Promise<Counters[]> => Promise.all(metricsUrls.map(scrape));
  await scrapeAll();
  const base = { ...clusterLoad(settings), recipients, ...(settings.from === '' ? {} : { sender: settings.from }) };
  const all = { ...base, ...endpoints[0], endpoints, sessions: base.sessions * endpoints.length };
  const mailboxes = `${recipients[0]}${recipients.length > 1 ? ` and ${recipients.length - 1} more` : ''}`;
  let stored = 0;
  const send = async (where: string, options: Partial<LoadOptions>): Promise<LoadResult> => {
    const result = await spawnLoad(options);
    stored += result.mailsAll;
    if (result.failures === 0) return result;
    throw new Error(
      `The load on ${where} failed, and ${stored} accepted messages stay in the mailboxes: ${result.failureTexts[0]}\n` +
        'Fix: check that the nodes are reachable, that the recipients exist and have free quota, and that smtp.trustedNetworks lists this machine.',
    );
  };
  progress(`this run stores real mail for ${mailboxes}, and does not delete it`);
  for (const [at, endpoint] of endpoints.entries()) {
    // One message first, so that a wrong address fails before the other nodes have stored thousands.
    await send(settings.target[at] as string, { ...base, ...endpoint, sessions: 1, mails: 1 });
  }
  const warmup = settings.warmupMessages * endpoints.length;
  progress(`warm-up: ${warmup} messages`);
  await send('the cluster', { ...all, mails: warmup });
  await pause(tailMs);
  const rounds: TargetRound[] = [];
  while (rounds.length < settings.rounds) {
    progress(`round ${rounds.length + 1} of ${settings.rounds}; ${stored} messages stored so far`);
    const before = await scrapeAll();
    const load = await send('the cluster', all);
    await pause(tailMs);
    const nodes = (await scrapeAll()).map((after, at) => {
      const since = (name: keyof Counters): number => after[name] - (before[at] as Counters)[name];
      if (since('cpuSeconds') < 0)
        throw new Error(`The node at ${metricsUrls[at]} restarted during a round. Fix: repeat the run.`);
      return {
        cpuUsPerMail: (since('cpuSeconds') * 1e6) / load.mailsAll,
        entriesPerCommit: ratio(since('entries'), since('commits')),
      };
    });
    rounds.push({ load, nodes });
  }
  const title = `medians of the rounds; ${stored} messages were stored for ${mailboxes}, and were not deleted`;
  return {
    servers: settings.target,
    tables: [loadTable(title, rounds), nodeTable(metricsUrls, rounds)].filter(({ rows }) => rows.length > 0),
    verdicts: [],
    data: { storedMails: stored, rounds },
  };
}

async function scrape(url: string): Promise<Counters> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(scrapeMsMax), redirect: 'error' });
    const text = await response.text();
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    const { commits, entries } = countsIn(text);
    const cpuSeconds = sumOf(parseMetrics(text), 'process_cpu_seconds_total');
    if (Number.isNaN(cpuSeconds + commits)) throw new Error('the response has no Ringpost metrics');
    return { cpuSeconds, commits, entries };
  } catch (error) {
    const { message, cause } = error as Error;
    throw new Error(
      `Cannot read the metrics at ${url}: ${cause instanceof Error ? cause.message : message}. ` +
        "Fix: use the node's http.listen address, and set NODE_EXTRA_CA_CERTS if its certificate is self-signed.",
      { cause: error },
    );
  }
}

function loadTable(title: string, rounds: readonly TargetRound[]): ReportTable {
  const of = (pick: (round: TargetRound) => number): number => median(rounds.map(pick));
  const cpu = of(({ nodes }) =>
    nodes.length === 0 ? Number.NaN : nodes.reduce((sum, node) => sum + node.cpuUsPerMail, 0),
  );
  return {
    title,
    heads: ['msg/s', 'spread %', 'p50 ms', 'p99 ms', 'cpu µs/msg', 'load cores', 'copies'],
    rows: [
      [
        ...[of(({ load }) => load.mailsPerSecond), spread(rounds.map(({ load }) => load.mailsPerSecond)) * 100],
        ...[of(({ load }) => load.latency.p50Ms), of(({ load }) => load.latency.p99Ms), cpu],
        of(({ load }) => (load.loadCpuUsPerMail * load.mailsPerSecond) / 1e6),
        formatCopies(sumCopies(rounds.map(({ load }) => load.copies))),
      ],
    ],
  };
}

function nodeTable(urls: readonly string[], rounds: readonly TargetRound[]): ReportTable {
  return {
    title: 'per node (CPU time of the node per message that the cluster accepted)',
    heads: ['metrics', 'cpu µs/msg', 'entries/commit'],
    rows: urls.map((url, at) => [
      url,
      ...(['cpuUsPerMail', 'entriesPerCommit'] as const).map((name) =>
        median(rounds.map(({ nodes }) => nodes[at]?.[name] ?? Number.NaN)),
      ),
    ]),
  };
}
