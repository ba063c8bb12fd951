/**
 * `search`: searches in one large mailbox of real mail, beside Dovecot without a text index and notmuch.
 * `search-burst`: the rate at which mail is accepted, with and without the index.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ImapClient } from '../../drill/harness/imap-client.ts';
import { corpusMessages } from '../load/corpus-files.ts';
import { benchAddress, benchPassword } from '../load/recipients.ts';
import { mustBeClean, spawnLoad } from '../load/spawn.ts';
import { comparisonTable, mean } from '../measure/comparison.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { median } from '../measure/medians.ts';
import type { Cell } from '../measure/table.ts';
import type { ServerName } from '../peers/server.ts';
import type { Report, Verdict } from '../report.ts';
import { peakMibDuring, runOn } from '../search/indexing.ts';
import { fillDovecot, type Filling, fillNotmuch, fillRingpost, withStarted } from '../search/mailboxes.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import { clusterLoad } from './cluster-load.ts';
import type { Scenario } from './scenario.ts';
import { makeDataDir, removeDataDir, serverLabel, syncDisks, withServer } from './servers.ts';

const select = 'SELECT INBOX';
const searches: readonly { readonly command: string; readonly notmuch?: string; readonly ratioMax?: number }[] = [
  { command: 'SEARCH BODY aardvark', notmuch: 'body:aardvark', ratioMax: targets.search.rareWord },
  { command: 'SEARCH TEXT people', notmuch: 'people', ratioMax: targets.search.commonWord },
  { command: 'SEARCH BODY "public domain"', notmuch: 'body:"public domain"' },
  { command: 'SEARCH FROM yahoo', notmuch: 'from:yahoo', ratioMax: targets.search.headers },
  { command: 'SORT (REVERSE DATE) UTF-8 ALL', notmuch: '*', ratioMax: targets.search.headers },
  { command: select },
];

interface Timing {
  /** The first run after a restart. The page cache of the kernel stays warm. */
  readonly coldMs: number;
  readonly warmMs: number;
  readonly hits: number;
  readonly peakMib: number;
}

interface Side {
  readonly name: string;
  readonly messages: number;
  time(search: (typeof searches)[number]): Promise<Timing>;
}

export const search: Scenario = {
  what: 'SEARCH, SORT and SELECT in --messages of a --corpus, cold and warm, beside Dovecot and notmuch',
  defaults: { sessions: [1], sizesKib: [1], modes: ['open'], messages: 60_460, rounds: 3 },
  async run(settings, progress) {
    const corpus = corpusMessages(settings.corpus);
    // A fixed name lets the next run use the filled mailboxes.
    const root = settings.keeps ? join(settings.root, 'ringpost-bench-search') : makeDataDir(settings, 'ringpost');
    mkdirSync(root, { recursive: true });
    chmodSync(root, 0o755);
    const filling = { root, corpus, messages: settings.messages, sets: settings.sets, progress };
    return await compare(settings, filling).finally(() => removeDataDir(settings, root));
  },
};

async function compare({ rounds, scale }: Settings, filling: Filling): Promise<Report> {
  const labels = new Set<string>();
  await fillDovecot(filling);
  const sides = [imapSide(filling, 'dovecot', labels)];
  // Dovecot stores the header fields and dates that a command has needed once.
  for (const each of searches.filter(({ command }) => /FROM|SORT/.test(command))) await sides[0]!.time(each);
  const loads: Cell[][] = [];
  for (const messages of new Set([filling.messages, filling.messages * scale])) {
    const load = await fillRingpost({ ...filling, messages });
    const share = load.bytesPerMessage / mean(filling.corpus.slice(0, messages).map(({ length }) => length));
    loads.push([
      messages,
      load.importedPerSecond,
      load.cpuUsPerMessage,
      load.bytesPerMessage,
      share * 100,
      load.peakMib,
    ]);
    sides.push(imapSide({ ...filling, messages }, 'ringpost', labels));
  }
  if (spawnSync('notmuch', ['--version']).status === 0) sides.push(await notmuchSide(filling, labels));
  else filling.progress('WARNING: measuring without notmuch, which is not installed');
  await syncDisks();
  const rows: Cell[][] = [];
  const verdicts: Verdict[] = [];
  for (const each of searches) {
    filling.progress(each.command);
    const timings = sides.map((): Timing[] => []);
    for (let round = 0; round < rounds; round++) {
      for (const [at, side] of sides.entries()) timings[at]!.push(await side.time(each));
    }
    const figure = (at: number, field: keyof Timing): number => median(timings[at]!.map((timing) => timing[field]));
    const judge = (what: string, ratio: number, max: number): number =>
      verdicts.push({
        holds: ratio <= max,
        text: `${each.command}, ${what}: ${ratio.toPrecision(3)} (target: ${max} or less)`,
      });
    for (const [at, { name, messages }] of sides.entries()) {
      const fields = ['hits', 'coldMs', 'warmMs', 'peakMib'] as const;
      rows.push([at === 0 ? each.command : '', name, messages, ...fields.map((field) => figure(at, field))]);
    }
    if (each.ratioMax !== undefined)
      judge('cold, over Dovecot', figure(1, 'coldMs') / figure(0, 'coldMs'), each.ratioMax);
    if (scale === 1) continue;
    judge('cold, large over small', figure(2, 'coldMs') / figure(1, 'coldMs'), scale);
    judge('warm, large over small', figure(2, 'warmMs') / figure(1, 'warmMs'), scale);
  }
  const tables = [
    {
      title: 'medians of the rounds',
      heads: ['', 'server', 'messages', 'hits', 'cold ms', 'warm ms', 'peak MiB'],
      rows,
    },
    {
      title: 'import and indexing',
      heads: ['messages', 'imported/s', 'cpu µs/msg', 'index bytes/msg', '% of the mail', 'peak MiB'],
      rows: loads,
    },
  ];
  return { servers: [...labels], tables, verdicts, data: null };
}

/** Each command gets a restart of its own, so that none profits from the caches or the compiled code of another. */
function imapSide(filling: Filling, name: ServerName, labels: Set<string>): Side {
  const time: Side['time'] = ({ command }) =>
    withStarted(filling, name, async (server) => {
      labels.add(serverLabel(server));
      await server.settle();
      const client = await ImapClient.logIn(server.imapPort ?? 0, benchAddress(0), benchPassword);
      const timing = { coldMs: 0, warmMs: 0, hits: 0 };
      const peakMib = await peakMibDuring(server, async () => {
        const selected = await client.run(select);
        if (!selected.text().includes(`* ${filling.messages} EXISTS`))
          throw new Error(`${name} lacks messages: ${selected.text()}`);
        const first = command === select ? selected : await client.run(command);
        timing.coldMs = first.ms;
        timing.warmMs = (await client.run(command)).ms;
        timing.hits = (/^\* (SEARCH|SORT).*/m.exec(first.text())?.[0].split(' ').length ?? Number.NaN) - 2;
      }).finally(() => client.close());
      return { ...timing, peakMib: name === 'ringpost' ? peakMib : Number.NaN };
    });
  return { name, messages: filling.messages, time };
}

/** Each search is a new process, which lists the IDs of the messages. It matches stemmed words, not substrings. */
async function notmuchSide(filling: Filling, labels: Set<string>): Promise<Side> {
  const notmuch = await fillNotmuch(filling);
  labels.add(notmuch(['--version']).trim());
  const time: Side['time'] = async ({ notmuch: query }) => {
    const none = { coldMs: Number.NaN, warmMs: Number.NaN, hits: Number.NaN, peakMib: Number.NaN };
    if (query === undefined) return none;
    const startMs = performance.now();
    const output = notmuch(['search', '--output=messages', query]);
    return { ...none, coldMs: performance.now() - startMs, hits: output.split('\n').length - 1 };
  };
  return { name: 'notmuch', messages: filling.messages, time };
}

/** Each burst gets a new node, because a node that is still indexing would slow the next burst. */
export const searchBurst: Scenario = {
  what: 'messages accepted per second in a burst, with and without the search index',
  defaults: {
    sessions: [50],
    sizesKib: [10],
    modes: ['open'],
    content: 'realistic',
    recipients: 20,
    rounds: 4,
    seconds: 15,
  },
  async run(settings, progress) {
    const rates = { off: [] as number[], on: [] as number[] };
    for (let round = 0; round < settings.rounds; round++) {
      progress(`round ${round + 1} of ${settings.rounds}`);
      for (const state of round % 2 === 0 ? (['off', 'on'] as const) : (['on', 'off'] as const)) {
        await syncDisks();
        await withServer(settings, 'ringpost', settings.recipients, async (server) => {
          await runOn(server, 'set', 'search.index', state);
          await runOn(server, 'set', 'jmap.enabled', String(state === 'on'));
          const { latency } = mustBeClean(
            server.name,
            await spawnLoad({ ...clusterLoad(settings), port: server.smtpPort }),
          );
          rates[state].push(latency.count / settings.seconds);
        });
      }
    }
    const figures = [{ 'msg/s': rates.off }, { 'msg/s': rates.on }];
    const ratio = median(rates.on) / median(rates.off);
    const { burstRatioMin } = targets.search;
    return {
      servers: [`ringpost ${ringpostVersion()}`],
      tables: [comparisonTable('medians of the rounds', ['without the index', 'with it'], figures, median)],
      verdicts: [
        { holds: ratio >= burstRatioMin, text: `${ratio.toFixed(2)} of the rate (target: ${burstRatioMin} or more)` },
      ],
      data: rates,
    };
  },
};
