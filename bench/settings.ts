/** What a bench was asked for: the flags, their defaults and their bounds. */
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import type { SessionMode } from './load/session.ts';
import type { PostfixHold } from './peers/postfix-outbound.ts';
import type { ServerName } from './peers/server.ts';

export interface Settings {
  readonly scenario: string;
  /** Concurrent SMTP sessions; each scenario but `smtp-in` uses the first only. */
  readonly sessions: readonly number[];
  readonly sizesKib: readonly number[];
  readonly modes: readonly SessionMode[];
  readonly peers: readonly ServerName[];
  /** dav: `NAME=URL` of the calendar homes on other servers. */
  readonly davPeers: readonly string[];
  readonly rounds: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly recipients: number;
  readonly pick: 'round-robin' | 'uniform';
  readonly messages: number;
  readonly accounts: number;
  readonly connections: number;
  readonly groups: number;
  /** Nodes of ours; more than one are a cluster. Each scenario but `cluster-scaling` uses the first only. */
  readonly nodes: readonly number[];
  /** cluster-scaling, cluster-overload: the CPU quota of each node, in cores. With `auto` the scenario chooses. */
  readonly cpuShare: number | 'auto' | 'off';
  /** cluster-scaling, cluster-overload: messages per node before anything is measured. */
  readonly warmupMessages: number;
  /** cluster-scaling: the clocks of the nodes are slowed by the same factor as their CPU. */
  readonly slowsClock: boolean;
  /** cluster-scaling: also run the placed rounds. */
  readonly measuresRoles: boolean;
  /** `cluster-scaling` loads all sizes at the same time. */
  readonly runsTogether: boolean;
  readonly content: 'random' | 'realistic';
  /** small-machine: the memory limit, and whether backups run within it. */
  readonly memoryMib: number;
  readonly runsBackups: boolean;
  /** cost, small-machine: the idle time after the load, before memory is read. */
  readonly restSeconds: number;
  /** cost, failover, cluster-scaling: another checkout to measure beside this one; empty for none. */
  readonly compare: string;
  /** cluster-scaling: `host:port` of the nodes of a running cluster. Empty: the bench starts its own. */
  readonly target: readonly string[];
  /** With `target`: the recipients, a file with more of them, the sender, and the nodes' metrics URLs. */
  readonly to: readonly string[];
  readonly toFile: string;
  readonly from: string;
  readonly metrics: readonly string[];
  /** smtp-out: mails in the queue of each round; queue-scale: mails in the large queue; rebalance: mails in all mailboxes. */
  readonly mails: number;
  /** Remote domains that they are for. */
  readonly domains: number;
  /** queue-scale: mails for one domain that does not respond. */
  readonly deadMails: number;
  /** campaign: addresses on the suppression list. */
  readonly suppressed: number;
  /** campaign: bulk messages that a transactional message has to pass. */
  readonly backlog: number;
  /** campaign: recipients in each call of `SendBulkEmail`. */
  readonly entries: number;
  /** round-trips: the round-trip time between regions; webmail: between browser and server. */
  readonly roundTripMs: number;
  /** backup: the size of the stored mail, in units of 10^9 bytes. */
  readonly gigabytes: number;
  /** large-store: `mixed` fills `gigabytes`, and `small` fills `messages`. */
  readonly mix: 'mixed' | 'small';
  /** large-store, everyday: the steps to run; empty for all. */
  readonly steps: readonly string[];
  /** large-store: reads per second of each node, with a run for each value; 0 for no limit. */
  readonly readLimits: readonly number[];
  /** large-store: messages per second that arrive during a backup, a join or a sync. */
  readonly deliveries: number;
  /** large-store: the folder that keeps filled stores between runs; empty for none. */
  readonly stores: string;
  /** search, storage-disk, storage-cpu: the directory of the SpamAssassin corpus. */
  readonly corpus: string;
  /** search, large-store: a second mailbox or store of ours has this many times the messages. */
  readonly scale: number;
  /** smtp-out: ours signs with DKIM what is submitted. */
  readonly signs: boolean;
  /** smtp-out: how Postfix's queue is held while it fills. */
  readonly postfixHold: PostfixHold;
  readonly json: boolean;
  readonly hasRingpost: boolean;
  /** Where the data directories are made. */
  readonly root: string;
  /** Data directories stay, to be looked at. */
  readonly keeps: boolean;
  readonly sets: readonly string[];
}

export const usage = `npm run bench -- <scenario> [flags]
  --sessions 1,10,50        concurrent SMTP sessions; cluster-scaling: per node; actors: callers
  --size 1,10,100           message size in KiB, headers included; rebalance: size of stored messages, then of other mail
  --mode open|one-per-connection   connection mode (repeatable; default: both in smtp-in, one-per-connection in smtp-mix, otherwise open)
  --peer postfix|bare       also load this server, in alternating rounds (repeatable); imap: dovecot
  --dav-peer NAME=URL       dav: also load this calendar home on a running server (repeatable); --messages (10000): events
  --rounds 5                rounds per server; medians are printed (3 for cluster-scaling, failover and smtp-mix)
  --seconds 4               length of a round, after --warmup seconds (default 1)
  --nodes 3                 smtp-in, smtp-mix, cost, failover, actors, everyday, cluster-…: Ringpost nodes, all on this machine (1,3,6,9 for cluster-scaling)
  --cpu-share 0.25|off      cluster-scaling, cluster-overload: CPU quota of each node, in cores (default: fits this machine)
  --warmup-messages 5000    cost, failover and smtp-mix (1000), cluster-scaling, cluster-overload: messages per node before the measurement
  --compare DIR             cost, smtp-mix, footprint, failover, cluster-scaling, cluster-overload, large-store, everyday, smtp-out: also measure the Ringpost of this checkout
  --slow-clock              cluster-scaling: emulate one core per node by slowing its clock to --cpu-share (needs faketime)
  --together                cluster-scaling: load all sizes at the same time, so that they share the same contention
  --without-roles           cluster-scaling: skip the placed rounds
  --content random|realistic   message text in cluster-scaling, emulation-check (random); cost, failover, small-machine (realistic)
  --memory 512              small-machine, large-store (1024): the memory limit in MiB
  --backup                  small-machine: run backups within the same limit
  --rest 45                 cost, footprint, small-machine: idle seconds after the load, before memory is read
  --target HOST:PORT,…      cluster-scaling: load a running cluster over SMTP. This stores real mail and does not delete it
  --to ADDRESS,…            with --target: the recipients; or --to-file FILE, a list or CSV file of addresses
  --from ADDRESS            with --target: the sender (default: sender@load.example)
  --metrics URL,…           with --target: the metrics of every node, for CPU per message and entries per commit
  --recipients 100          distinct recipients (1000 for cluster-scaling, 12 for smtp-mix); --pick round-robin|uniform
  --messages 1000000        mailbox-scale, restart, imap, webmail (10000), imap-large (100000), everyday (6046): messages in the mailbox;
                            campaign (10000): recipients of the long run
  --accounts 100000         accounts-scale, account-lists, restart, rebalance (1000), many-users (300): accounts; actors: actors; groups: members; directory: people
  --connections 10000       idle-connections, imap-idle (2000); cluster-overload (18000): most sessions of the offer;
                            small-machine (10): IMAP readers
  --groups 1024             idle-groups: Raft groups, each with a replica on three nodes
  --mails 10000             smtp-out, queue-scale: messages in the queue; rebalance: in all mailboxes;
                            campaign (1000): recipients in each round beside the peer; message-work (2000): messages per load;
                            cost (3000), smtp-mix (600), everyday (250): messages per round
  --domains 10              smtp-out, queue-scale, campaign: number of remote domains
  --dead-mails 50000        queue-scale: messages for one domain that does not respond
  --suppressed 10000        campaign: addresses on the suppression list
  --backlog 5000            campaign: bulk messages that a transactional message has to pass; 0 skips that part
  --entries 50              campaign: recipients per SendBulkEmail call
  --round-trip 200          round-trips: milliseconds between regions and back; --mails (10): messages of each kind;
                            webmail (50): between the browser and the server; everyday (0): between the nodes
  --gigabytes 0.5           backup, object-storage, large-store (10): size of the stored mail
  --mix mixed|small         large-store: --gigabytes of realistic sizes, or --messages of 1.6 KB
  --steps backup,join       large-store: run only these steps; --seconds (60) bounds each IMAP sync;
                            everyday: any of read, bulk, save and receive
  --read-limit 0,500        large-store: disk reads per second of each node, with a run for each value; 0 is no limit
  --deliveries 20           large-store: messages per second during a backup, a join and the step elections; 0 for none
  --stores DIR              large-store: keep the filled stores there, and use them again
  --corpus DIR              everyday, many-users, search, storage-disk, storage-cpu: the SpamAssassin corpus, one message per file
  --scale 10                search: also measure Ringpost with this many times the --messages (60460);
                            large-store: also measure a store this many times as large
  --postfix-hold defer|stop smtp-out: hold the Postfix queue with defer_transports, or by stopping its queue manager
  --signed                  smtp-out, cost: Ringpost signs with DKIM (the peer does not)
  --without-ringpost        load only the peers
  --set key=value           override a Ringpost configuration key (repeatable)
  --root DIR                where data directories are created (default: the system's temporary directory)
  --keep                    keep the data directories
  --json                    print JSON instead of tables`;

/** A mistake on the command line, reported without a stack trace. */
export class BenchUsageError extends Error {
  override readonly name = 'BenchUsageError';
}

const flags = {
  sessions: { type: 'string' },
  size: { type: 'string' },
  mode: { type: 'string', multiple: true },
  peer: { type: 'string', multiple: true },
  'dav-peer': { type: 'string', multiple: true },
  rounds: { type: 'string' },
  seconds: { type: 'string' },
  warmup: { type: 'string', default: '1' },
  recipients: { type: 'string' },
  pick: { type: 'string', default: 'round-robin' },
  messages: { type: 'string' },
  accounts: { type: 'string' },
  connections: { type: 'string' },
  groups: { type: 'string', default: '1024' },
  nodes: { type: 'string' },
  'cpu-share': { type: 'string' },
  'warmup-messages': { type: 'string' },
  compare: { type: 'string' },
  'slow-clock': { type: 'boolean' },
  'without-roles': { type: 'boolean' },
  together: { type: 'boolean' },
  content: { type: 'string' },
  memory: { type: 'string' },
  backup: { type: 'boolean' },
  rest: { type: 'string' },
  target: { type: 'string', multiple: true },
  to: { type: 'string', multiple: true },
  'to-file': { type: 'string' },
  from: { type: 'string' },
  metrics: { type: 'string', multiple: true },
  mails: { type: 'string' },
  domains: { type: 'string' },
  'dead-mails': { type: 'string', default: '50000' },
  suppressed: { type: 'string', default: '10000' },
  backlog: { type: 'string', default: '5000' },
  entries: { type: 'string', default: '50' },
  'round-trip': { type: 'string' },
  gigabytes: { type: 'string' },
  mix: { type: 'string' },
  steps: { type: 'string', multiple: true },
  'read-limit': { type: 'string' },
  deliveries: { type: 'string' },
  stores: { type: 'string' },
  scale: { type: 'string' },
  corpus: { type: 'string', default: '' },
  signed: { type: 'boolean', default: false },
  'postfix-hold': { type: 'string', default: 'defer' },
  'without-ringpost': { type: 'boolean', default: false },
  set: { type: 'string', multiple: true },
  root: { type: 'string' },
  keep: { type: 'boolean', default: false },
  json: { type: 'boolean', default: false },
} as const;

/** What a scenario takes when a flag is not given. */
export interface ScenarioDefaults {
  readonly sessions: readonly number[];
  readonly sizesKib: readonly number[];
  readonly modes: readonly SessionMode[];
  readonly content?: Settings['content'];
  readonly warmupMessages?: number;
  readonly rounds?: number;
  readonly recipients?: number;
  readonly mails?: number;
  readonly domains?: number;
  readonly accounts?: number;
  readonly seconds?: number;
  readonly messages?: number;
  readonly connections?: number;
  readonly roundTripMs?: number;
  readonly gigabytes?: number;
  readonly memoryMib?: number;
  /** Left out: the scenario starts what it needs, and takes no --nodes. */
  readonly nodes?: readonly number[];
}

/**
 * @param defaultsOf the defaults of a scenario, or undefined when there is none of that name
 * @throws {BenchUsageError}
 */
export function parseSettings(
  args: readonly string[],
  defaultsOf: (scenario: string) => ScenarioDefaults | undefined,
): Settings {
  const { values, positionals } = parse(args);
  const scenario = positionals[0] ?? '';
  const defaults = defaultsOf(scenario);
  if (defaults === undefined || positionals.length !== 1)
    throw new BenchUsageError(`Unknown scenario "${positionals.join(' ')}".`);
  const peers = (values.peer ?? []).map((name) => oneOf('--peer', name, ['postfix', 'bare', 'dovecot'] as const));
  if (values['without-ringpost'] && peers.length === 0)
    throw new BenchUsageError('--without-ringpost requires --peer.');
  checkScalingFlags(scenario, values);
  return {
    scenario,
    sessions: numbers('--sessions', values.sessions, 1, 10_000) ?? defaults.sessions,
    sizesKib: numbers('--size', values.size, 1, 51_200) ?? defaults.sizesKib,
    modes: values.mode?.map((name) => oneOf('--mode', name, ['open', 'one-per-connection'] as const)) ?? defaults.modes,
    peers: [...new Set(peers)],
    davPeers: values['dav-peer'] ?? [],
    rounds: number('--rounds', values.rounds ?? String(defaults.rounds ?? 5), 1, 1000),
    seconds: number('--seconds', values.seconds ?? String(defaults.seconds ?? 4), 0.1, 3600),
    warmupSeconds: number('--warmup', values.warmup, 0, 3600),
    recipients: number('--recipients', values.recipients ?? String(defaults.recipients ?? 100), 1, 100_000),
    pick: oneOf('--pick', values.pick, ['round-robin', 'uniform'] as const),
    messages: number('--messages', values.messages ?? String(defaults.messages ?? 1_000_000), 1, 100_000_000),
    accounts: number('--accounts', values.accounts ?? String(defaults.accounts ?? 100_000), 1, 1_000_000),
    connections: number('--connections', values.connections ?? String(defaults.connections ?? 10_000), 1, 19_000),
    groups: number('--groups', values.groups, 1, 16_384),
    nodes: nodesOf(scenario, values.nodes, defaults.nodes),
    cpuShare: cpuShareOf(values['cpu-share'] ?? 'auto'),
    warmupMessages: Math.ceil(
      number('--warmup-messages', values['warmup-messages'] ?? String(defaults.warmupMessages ?? 5000), 0, 10_000_000),
    ),
    compare: values.compare ?? '',
    slowsClock: values['slow-clock'] === true,
    measuresRoles: values['without-roles'] !== true,
    runsTogether: values.together === true,
    content: oneOf('--content', values.content ?? defaults.content ?? 'random', ['random', 'realistic'] as const),
    memoryMib: Math.round(number('--memory', values.memory ?? String(defaults.memoryMib ?? 512), 64, 1_048_576)),
    runsBackups: values.backup === true,
    restSeconds: number('--rest', values.rest ?? '45', 0, 3600),
    target: listOf(values.target),
    to: values.to ?? [],
    toFile: values['to-file'] ?? '',
    from: values.from ?? '',
    metrics: listOf(values.metrics),
    mails: number('--mails', values.mails ?? String(defaults.mails ?? 10_000), 1, 10_000_000),
    domains: number('--domains', values.domains ?? String(defaults.domains ?? 10), 1, 1_000_000),
    deadMails: number('--dead-mails', values['dead-mails'], 0, 10_000_000),
    suppressed: number('--suppressed', values.suppressed, 0, 5_000_000),
    backlog: number('--backlog', values.backlog, 0, 10_000_000),
    entries: number('--entries', values.entries, 1, 50),
    roundTripMs: number(
      '--round-trip',
      values['round-trip'] ?? String(defaults.roundTripMs ?? 200),
      Math.min(2, defaults.roundTripMs ?? 2),
      2000,
    ),
    gigabytes: number('--gigabytes', values.gigabytes ?? String(defaults.gigabytes ?? 0.5), 0.001, 1000),
    mix: oneOf('--mix', values.mix ?? 'mixed', ['mixed', 'small'] as const),
    steps: listOf(values.steps),
    readLimits: numbers('--read-limit', values['read-limit'], 0, 1_000_000)?.map(Math.ceil) ?? [0, 500],
    deliveries: number('--deliveries', values.deliveries ?? '20', 0, 10_000),
    stores: values.stores ?? '',
    corpus: values.corpus,
    scale: Math.round(number('--scale', values.scale ?? '1', 1, 100)),
    signs: values.signed,
    postfixHold: oneOf('--postfix-hold', values['postfix-hold'], ['defer', 'stop'] as const),
    json: values.json,
    hasRingpost: !values['without-ringpost'],
    root: values.root ?? tmpdir(),
    keeps: values.keep,
    sets: values.set ?? [],
  };
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: flags, allowPositionals: true });
  } catch (error) {
    throw new BenchUsageError(error instanceof Error ? error.message : String(error));
  }
}

const scenariosByFlag: Readonly<Record<string, readonly string[]>> = {
  compare: [
    'cluster-scaling',
    'cluster-overload',
    'cost',
    'footprint',
    'failover',
    'large-store',
    'everyday',
    'smtp-mix',
    'smtp-out',
  ],
  target: ['cluster-scaling'],
  'dav-peer': ['dav'],
  'slow-clock': ['cluster-scaling'],
  'without-roles': ['cluster-scaling'],
  together: ['cluster-scaling'],
  content: ['cluster-scaling', 'cost', 'failover', 'small-machine', 'emulation-check', 'replication-cost'],
  scale: ['search', 'large-store'],
  memory: ['small-machine', 'large-store'],
  mix: ['large-store'],
  steps: ['large-store', 'everyday'],
  'read-limit': ['large-store'],
  deliveries: ['large-store'],
  stores: ['large-store'],
  backup: ['small-machine'],
  rest: ['cost', 'footprint', 'small-machine'],
};

/** Rejects flags that would have no effect, so that a report never seems to describe a cluster that was not measured. */
function checkScalingFlags(scenario: string, values: Readonly<Record<string, unknown>>): void {
  const reject = (names: readonly string[], problem: string): void => {
    const given = names.find((name) => values[name] !== undefined);
    if (given !== undefined) throw new BenchUsageError(`--${given} ${problem}.`);
  };
  for (const [flag, names] of Object.entries(scenariosByFlag)) {
    if (!names.includes(scenario)) reject([flag], `applies only to ${names.join(', ')}`);
  }
  if (values['compare'] === '') reject(['compare'], 'needs a directory');
  if (values['target'] === undefined) reject(['to', 'to-file', 'from', 'metrics'], 'requires --target');
  else
    reject(
      ['compare', 'nodes', 'cpu-share', 'slow-clock', 'without-roles', 'together', 'recipients', 'set'],
      'does not apply to a running cluster (--target)',
    );
}

/** The items of a flag that can be repeated and can hold a comma-separated list. */
function listOf(texts: readonly string[] = []): string[] {
  return texts.flatMap((text) => text.split(',')).map((item) => item.trim());
}

function number(flag: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (text.trim() === '' || !(value >= min && value <= max)) {
    throw new BenchUsageError(`${flag} must be a number from ${min} to ${max}, not "${text}".`);
  }
  return value;
}

function numbers(flag: string, text: string | undefined, min: number, max: number): number[] | undefined {
  return text?.split(',').map((part) => number(flag, part, min, max));
}

function nodesOf(scenario: string, text: string | undefined, byDefault?: readonly number[]): readonly number[] {
  if (byDefault === undefined && text !== undefined)
    throw new BenchUsageError(`--nodes does not apply to the scenario ${scenario}.`);
  const counts = numbers('--nodes', text, 1, 9) ?? byDefault ?? [1];
  const [half] = counts.filter((count) => !Number.isInteger(count));
  if (half !== undefined) throw new BenchUsageError(`--nodes must be an integer, not ${half}.`);
  return counts;
}

/** The kernel's smallest quota is 1 ms, which is this share of the period of 20 ms. */
export const cpuShareMin = 0.05;

function cpuShareOf(text: string): Settings['cpuShare'] {
  if (text === 'auto' || text === 'off') return text;
  const cores = Number(text);
  if (cores >= cpuShareMin && cores <= 1024) return cores;
  throw new BenchUsageError(
    `--cpu-share must be auto, off or a number of cores from ${cpuShareMin} to 1024, not "${text}".`,
  );
}

function oneOf<const T extends readonly string[]>(flag: string, text: string, choices: T): T[number] {
  if (!choices.includes(text))
    throw new BenchUsageError(`${flag} must be one of ${choices.join(', ')}, not "${text}".`);
  return text;
}
