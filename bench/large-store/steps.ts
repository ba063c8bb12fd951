/** The steps of `large-store`. Each one can run alone, and prepares what it needs outside the measurement. */
import { existsSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ImapClient } from '../../drill/harness/imap-client.ts';
import { allFinished, pause, until } from '../../drill/harness/wait.ts';
import { benchAddress, benchAddresses, benchPassword } from '../load/recipients.ts';
import { mustBeClean } from '../load/spawn.ts';
import { changedLeaders, isSpread, missingOf, newestLeaders, type ShardLeader } from '../peers/cluster-shape.ts';
import { rareWord, readerCount } from './fill.ts';
import {
  deliver,
  type Measure,
  type Measurement,
  onColdMachines,
  type Outcome,
  settle,
  shell,
  type Site,
  withDeliveries,
} from './measure.ts';
import { stepMsMax, StoreNode } from './node.ts';

type Step = (site: Site) => Promise<Measurement>;

/** The limit of the step `elections` if `--read-limit` names none. */
export const slowReadLimit = 500;
const changedMessages = 100;
const headerItems = 'FLAGS BODY.PEEK[HEADER.FIELDS (From Subject Date References)]';
const bodyItems = 'BODY.PEEK[]';

/** In the order in which they run: a step that changes the store follows those that it would affect. */
export const steps: Readonly<Record<string, Step>> = {
  copy: reference('cp -r n1 reference && sync reference/*'),
  tar: reference('tar -cf - n1 | zstd -3 -q -o reference && sync reference'),
  status: (site) => onColdNode(site, (measure) => measure(() => site.first.run('status').then(() => ({})))),
  open: overImap(async (client) => ({ note: `${await openInbox(client)} messages` })),
  headers: overImap((client, seconds) => sync(client, headerItems, seconds)),
  download: overImap((client, seconds) => sync(client, bodyItems, seconds)),
  search: overImap(search),
  scrub: overStore(['store', 'verify']),
  backup: fullBackup,
  restarted: backupAfterRestart,
  unchanged: (site) => laterBackup(site, 0),
  changed: (site) => laterBackup(site, changedMessages),
  restore,
  crash,
  join: (site) => joinSecond(site, false),
  apart: (site) => joinSecond(site, true),
  elections,
  compact: overStore(['store', 'compact']),
  rekey: overStore(['store', 'rotate-key', '--reencrypt'], ['store', 'status', '--wait']),
};

/** These leave a cluster or a rewritten file, so the next step needs a new copy of the store. */
export const stepsThatSpoilStore: ReadonlySet<string> = new Set(['join', 'apart', 'elections', 'compact']);

const remove = ({ place }: Site, name: string): void =>
  rmSync(join(place.folder, name), { recursive: true, force: true });

const backupFlags = ({ place }: Site, direction: '--to' | '--from'): string[] => [
  ...[direction, join(place.folder, 'backup')],
  ...['--key-file', join(place.folder, 'backup.key')],
];

const createWords = (site: Site): string[] => ['create', '--rate', 'none', ...backupFlags(site, '--to')];

const backUp = (site: Site): Promise<string> => site.first.run('backup', ...createWords(site));

/** Returns work whose rate refers to all stored mail. */
function coveringStore(site: Site, work: () => Promise<unknown>): () => Promise<Outcome> {
  return () => work().then(() => ({ bytes: site.stored.bytes }));
}

function onColdNode(site: Site, use: (measure: Measure) => Promise<Measurement>): Promise<Measurement> {
  return onColdMachines(site, [site.first], async (measure) => {
    await site.first.start();
    await settle(site.first);
    return use(measure);
  });
}

/** Runs `work` with the first node started and nothing limited. */
async function prepare(
  { first }: Site,
  work: () => Promise<unknown>,
  others: readonly StoreNode[] = [],
): Promise<void> {
  try {
    await first.start();
    await settle(first);
    await work();
  } finally {
    await allFinished([first, ...others].map((node) => node.stop()));
  }
}

function reference(script: string): Step {
  return (site) => {
    const work = coveringStore(site, () => shell(site, script, site.first.wrapper));
    return onColdMachines(site, [site.first], (measure) => measure(work)).finally(() => remove(site, 'reference'));
  };
}

function overStore(...commands: readonly string[][]): Step {
  return (site) => {
    const work = coveringStore(site, async () => {
      for (const words of commands) await site.first.run(...words);
    });
    return onColdNode(site, (measure) => measure(work));
  };
}

function overImap(work: (client: ImapClient, seconds: number) => Promise<Outcome>): Step {
  return (site) =>
    onColdNode(site, async (measure) => {
      const client = await ImapClient.logIn(site.first.ports.imap, benchAddress(0), benchPassword);
      return measure(() => work(client, site.settings.seconds)).finally(() => client.close());
    });
}

/** Returns the number of messages. */
async function openInbox(client: ImapClient): Promise<number> {
  return Number(/^\* (\d+) EXISTS/m.exec((await client.run('EXAMINE INBOX')).text())?.[1]);
}

/** Fetches the inbox from its oldest message on, and starts no further command after `seconds`. */
async function sync(
  client: ImapClient,
  items: string,
  seconds: number,
): Promise<Required<Pick<Outcome, 'bytes' | 'note'>>> {
  const endMs = performance.now() + seconds * 1000;
  const messages = await openInbox(client);
  let fetched = 0;
  let bytes = 0;
  while (fetched < messages && performance.now() < endMs) {
    const last = Math.min(messages, fetched + (items === bodyItems ? 50 : 500));
    const answer = await client.run(`FETCH ${fetched + 1}:${last} (RFC822.SIZE ${items})`);
    for (const [, size] of answer.text().matchAll(/RFC822\.SIZE (\d+)/g)) bytes += Number(size);
    fetched = last;
  }
  return { bytes, note: `${fetched} of ${messages} messages` };
}

async function search(client: ImapClient): Promise<Outcome> {
  const messages = await openInbox(client);
  const answer = await client.run(`SEARCH RETURN (COUNT) BODY ${rareWord}`);
  return { note: `${/COUNT (\d+)/.exec(answer.text())?.[1]} of ${messages} messages match` };
}

function fullBackup(site: Site): Promise<Measurement> {
  return onColdNode(site, (measure) => withDeliveries(site, () => measure(coveringStore(site, () => backUp(site)))));
}

/** The node keeps running between the two backups, because it knows the changes only since it started. */
function laterBackup(site: Site, mails: number): Promise<Measurement> {
  return onColdNode(site, async (measure) => {
    await backUp(site);
    if (mails > 0) mustBeClean('ringpost', await deliver(site, { mails }));
    await settle(site.first);
    return measure(() => backUp(site).then(() => ({ note: `${mails} new messages` })));
  });
}

async function backupAfterRestart(site: Site): Promise<Measurement> {
  await requireBackup(site);
  return onColdNode(site, (measure) => measure(() => backUp(site).then(() => ({}))));
}

async function requireBackup(site: Site): Promise<void> {
  if (!existsSync(join(site.place.folder, 'backup'))) await prepare(site, () => backUp(site));
}

async function restore(site: Site): Promise<Measurement> {
  await requireBackup(site);
  const node = await StoreNode.at(site.place, 'restored');
  const work = coveringStore(site, async () => {
    await node.create('restore', ...backupFlags(site, '--from'));
    await node.start();
  });
  return onColdMachines(site, [node], (measure) => measure(work)).finally(() => {
    remove(site, node.name);
    remove(site, 'backup');
  });
}

async function crash(site: Site): Promise<Measurement> {
  await prepare(site, async () => {
    mustBeClean('ringpost', await deliver(site, { mails: 1000 }));
    await site.first.kill();
  });
  return onColdMachines(site, [site.first], (measure) => measure(() => site.first.start().then(() => ({}))));
}

/** @param isApart gives each node one core, so that they compete no more than two machines do */
async function joinSecond(site: Site, isApart: boolean): Promise<Measurement> {
  const second = await StoreNode.at(site.place, 'n2');
  const work = coveringStore(site, () => grow(site.first, [second]));
  const nodes = [site.first, second];
  return onColdMachines(site, nodes, async (measure) => {
    if (isApart)
      for (const [core, node] of nodes.entries()) node.wrapper = ['taskset', '-c', `${core}`, ...node.wrapper];
    await site.first.start();
    await settle(site.first);
    return withDeliveries(site, () => measure(work));
  });
}

/** Adds `others`, and waits until every node has a replica of every shard. */
async function grow(first: StoreNode, others: readonly StoreNode[]): Promise<void> {
  for (const node of others) {
    await node.join(first);
    await node.start();
  }

  const nodes = [first, ...others];
  const startMs = performance.now();
  const sizeOf = ({ dataDir }: StoreNode): number => statSync(join(dataDir, 'store.lmdb')).size;
  const isReplicated = async (): Promise<boolean> => {
    // A report takes time on the core thread, so a long join is checked less often.
    await pause(Math.max(1000, 0.03 * (performance.now() - startMs)));
    // Reports would also delay the deliveries, so they are rare while a new store is clearly incomplete.
    for (let waits = 0; waits < 60 && others.some((node) => sizeOf(node) < 0.75 * sizeOf(first)); waits++)
      await pause(1000);

    const views = await Promise.all(nodes.map((node) => node.facts()));
    const shards = views.flatMap(({ report, shards }) => shards.map((shard) => ({ ...shard, by: report.self.id })));
    const assigned = shards.filter(({ desired }) => desired?.length === nodes.length);
    return views.every((view) => missingOf(view, assigned, nodes.length) === '');
  };
  await until('every shard is fully replicated', isReplicated, stepMsMax);
}

async function leadersOf(nodes: readonly StoreNode[]): Promise<ShardLeader[]> {
  return newestLeaders(await Promise.all(nodes.map(async (node) => (await node.facts()).shards)));
}

/** Waits until the cluster has stopped moving leaders, because a move looks like an election. */
async function untilLeadersRest(nodes: readonly StoreNode[]): Promise<void> {
  const names = nodes.map(({ name }) => name);
  const isResting = async (): Promise<boolean> => {
    const before = await leadersOf(nodes);
    await pause(5000);
    return isSpread(before, names) && changedLeaders(before, await leadersOf(nodes)) === 0;
  };
  await until('leaders are spread over the nodes', isResting, 600_000);
}

async function elections(site: Site): Promise<Measurement> {
  const others = [await StoreNode.at(site.place, 'n2'), await StoreNode.at(site.place, 'n3')];
  const nodes = [site.first, ...others];
  remove(site, 'backup');
  await prepare(site, () => grow(site.first, others), others);
  return onColdMachines(site, nodes, async (measure) => {
    await allFinished(nodes.map((node) => node.start()));
    await untilLeadersRest(nodes);
    return withDeliveries(site, () => measure(() => syncBesideBackup(site, nodes)));
  });
}

async function syncBesideBackup(site: Site, nodes: readonly StoreNode[]): Promise<Outcome> {
  const before = await leadersOf(nodes);
  const { seconds } = site.settings;
  const endMs = performance.now() + seconds * 1000;
  const backup = site.first.spawn('backup', ...createWords(site));
  const read = async (address: string, index: number): Promise<number> => {
    const { ports } = nodes[index % nodes.length] ?? site.first;
    const client = await ImapClient.logIn(ports.imap, address, benchPassword);
    try {
      await sync(client, headerItems, seconds / 2);
      return (await sync(client, bodyItems, Math.max(seconds / 4, (endMs - performance.now()) / 1000))).bytes;
    } finally {
      client.close();
    }
  };
  const readers = await Promise.allSettled(benchAddresses(readerCount).map(read));
  const { ended } = backup;
  await backup.kill();

  const changed = changedLeaders(before, await leadersOf(nodes));
  const note = `elections in ${changed} shards`;
  if (ended !== undefined && ended !== 'exit code 0')
    throw new Error(`${note}; the backup failed: ${backup.lastLines}`);
  let bytes = 0;
  for (const reader of readers) {
    if (reader.status === 'rejected') throw new Error(`${note}; a client failed: ${String(reader.reason)}`);
    bytes += reader.value;
  }
  return {
    bytes,
    elections: changed,
    note: `${note}; the backup ${ended === undefined ? 'ran throughout' : 'finished first'}`,
  };
}
