/** `jmap`: the requests of a webmail in a small and a large mailbox, and what the rows for JMAP add to a delivery. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { until } from '../../drill/harness/wait.ts';
import { importThreads, writeThreads } from '../jmap/threaded-mail.ts';
import { Webmail } from '../jmap/webmail.ts';
import { benchAddress, benchAddresses } from '../load/recipients.ts';
import { comparisonTable, sum } from '../measure/comparison.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { median } from '../measure/medians.ts';
import { type ReadThreadMessages, withThreadMessages } from '../measure/thread-messages.ts';
import { setPassword } from '../peers/ringpost-accounts.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Verdict } from '../report.ts';
import { runOn } from '../search/indexing.ts';
import { once, type Store, withStarted } from '../search/mailboxes.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import { clusterLoad } from './cluster-load.ts';
import { alternate, runRound } from './round.ts';
import type { Scenario } from './scenario.ts';
import { costOf, makeDataDir, removeDataDir, withServer } from './servers.ts';

const scale = 10;
const repeats = 50;
const coldPage = 'first page after a restart, ms';
const warmPage = 'first page, ms';
const pageReads = 'bodies read for all pages';
const threadReads = 'bodies read for a thread';

type Timings = Readonly<Record<string, number>>;

export const jmap: Scenario = {
  what: 'the first page, a thread and a sync over JMAP in --messages and a tenth of that, and the cost for a delivery',
  defaults: {
    sessions: [50],
    sizesKib: [10],
    modes: ['open'],
    content: 'realistic',
    messages: 100_000,
    recipients: 50,
    mails: 4_000,
  },
  async run(settings, progress) {
    // A fixed name lets the next run use the filled mailboxes.
    const root = settings.keeps ? join(settings.root, 'ringpost-bench-jmap') : makeDataDir(settings, 'ringpost');
    mkdirSync(root, { recursive: true });
    const sizes = [Math.ceil(settings.messages / scale), settings.messages];
    const stores = sizes.map((messages) => ({ root, messages, sets: settings.sets }));
    const timings = await timeRequests(settings, stores, progress).finally(() => removeDataDir(settings, root));
    const figures = timings.map((rounds) =>
      Object.fromEntries(Object.keys(rounds[0]!).map((name) => [name, rounds.map((round) => round[name]!)])),
    );
    progress('deliveries');
    const { cpuUs, previewUs } = await withServer(settings, 'ringpost', 2 * settings.recipients, (server) =>
      measureDeliveries(settings, server),
    );
    const growthOf = (name: string): number => median(figures[1]![name]!) / median(figures[0]![name]!);
    const readsOf = (name: string): number => sum(figures.flatMap((each) => each[name]!));
    const verdicts: Verdict[] = [
      atMost('the first page, large over small', growthOf(warmPage), targets.jmap.growthMax),
      atMost('the first page after a restart, large over small', growthOf(coldPage), targets.jmap.growthMax),
      // The reads for threads prove that reads are counted.
      {
        holds: readsOf(pageReads) === 0 && readsOf(threadReads) > 0,
        text: `the first pages read ${readsOf(pageReads)} bodies (target: none)`,
      },
      atMost(
        'CPU of a delivery, prepared over unprepared',
        median(cpuUs[1]!) / median(cpuUs[0]!),
        targets.jmap.deliveryCpuMax,
      ),
    ];
    const tables = [
      comparisonTable(
        'medians of the rounds',
        sizes.map((size) => `${size} messages`),
        figures,
        median,
      ),
      comparisonTable(
        'delivery',
        ['unprepared', 'prepared'],
        cpuUs.map((each) => ({ 'cpu µs/msg': each })),
        median,
      ),
      { title: 'later, in the background', heads: ['', 'cpu µs/msg'], rows: [['storing previews', previewUs]] },
    ];
    return { servers: [`ringpost ${ringpostVersion()}`], tables, verdicts, data: { sizes, timings, cpuUs } };
  },
};

const atMost = (what: string, ratio: number, max: number): Verdict => ({
  holds: ratio <= max,
  text: `${what}: ${ratio.toFixed(2)} (target: ${max} or less)`,
});

async function timeRequests(
  { rounds }: Settings,
  stores: readonly Store[],
  progress: (text: string) => void,
): Promise<Timings[][]> {
  const inboxIds: string[] = [];
  for (const store of stores) {
    progress(`filling ${store.messages} messages`);
    inboxIds.push(
      await once(store, 'ringpost', 'filled', () =>
        withStarted(store, 'ringpost', (server) => importThreads(server, writeThreads(store))),
      ),
    );
  }
  progress('requests');
  return await withThreadMessages((read) =>
    alternate(
      rounds,
      stores.map(
        (store, at) => () => withStarted(store, 'ringpost', (server) => timeRound(server, inboxIds[at]!, read)),
      ),
    ),
  );
}

async function timeRound(server: RunningServer, inboxId: string, read: ReadThreadMessages): Promise<Timings> {
  const medianOf = async (time: () => Promise<number>): Promise<number> => {
    const times: number[] = [];
    while (times.length < repeats) times.push(await time());
    return median(times);
  };
  const bodyReads = async (): Promise<number> => (await read(server.rootPids)).bodyReads;
  await server.settle();
  const webmail = await Webmail.signIn(server.httpPort!, benchAddress(0));
  const atStart = await bodyReads();
  const { ms: coldMs, threadId } = await webmail.firstPage(inboxId);
  const warmMs = await medianOf(async () => (await webmail.firstPage(inboxId)).ms);
  const afterPages = await bodyReads();
  const threadMs = await medianOf(() => webmail.openThread(threadId));
  return {
    [coldPage]: coldMs,
    [warmPage]: warmMs,
    [pageReads]: afterPages - atStart,
    'opening a thread, ms': threadMs,
    [threadReads]: ((await bodyReads()) - afterPages) / repeats,
    'sync after 5 changes, ms': await medianOf(() => webmail.sync(inboxId)),
  };
}

/** Background work is off during the rounds. A prepared mailbox keeps its rows current even then. */
async function measureDeliveries(settings: Settings, server: RunningServer) {
  const { recipients: count, mails, rounds } = settings;
  const [socketPath, prepared] = [server.socketPath!, benchAddresses(count, 1, count)];
  for (const address of prepared) {
    await setPassword(socketPath, address);
    await (await Webmail.signIn(server.httpPort!, address)).inboxId();
  }
  await runOn(server, 'set', 'search.index', 'off');
  await runOn(server, 'set', 'jmap.enabled', 'false');
  const cases = [benchAddresses(count), prepared].map(
    (recipients) => async () =>
      (await runRound(server, { ...clusterLoad(settings), recipients, mails })).serverCpuUsPerMail,
  );
  await alternate(1, cases);
  const cpuUs = await alternate(rounds, cases);
  const before = costOf(server).cpuMs;
  await adminCall(socketPath, 'settings-set', { key: 'jmap.enabled', value: 'true' });
  for (const address of prepared) {
    const isDone = async (): Promise<boolean> =>
      (JSON.parse(await adminCall(socketPath, 'mailbox-index', { address })) as { jmapBacklog: unknown })
        .jmapBacklog === null;
    await until(`${address} has its previews`, isDone, 1_200_000, 500);
  }
  return { cpuUs, previewUs: ((costOf(server).cpuMs - before) * 1_000) / ((rounds + 1) * mails) };
}
