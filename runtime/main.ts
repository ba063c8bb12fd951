/**
 * The `ringpost` program: the only file that knows the runtime, the mail and the cluster.
 *
 *     words -> rows of the command line -> (start, quickstart) a node   or   (all others) a running node's admin API
 */
import { readFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { resolve } from 'node:path';
import { accounts } from '../actors/account/protocol.ts';
import { addresses } from '../actors/address/protocol.ts';
import { announceMsMax, deliveryDomains, deliveryDueTopic } from '../actors/delivery-domain/protocol.ts';
import { QueueGauges } from '../actors/delivery-domain/queue-gauges.ts';
import { edgeSpecs } from '../actors/edge/edge-specs.ts';
import { accountChangedTopic } from '../actors/edge/smtp/known-accounts.ts';
import { addressChangedTopic, domainChangedTopic } from '../actors/edge/smtp/known-addresses.ts';
import { localDomains } from '../actors/local-domain/protocol.ts';
import { parseAddress } from '../actors/mail/address.ts';
import { clusterSettings, type SettingsAnswers } from '../actors/settings/protocol.ts';
import { seedSettings, settingNames, splitSets, splitSetsOfNode } from '../actors/settings/seeds.ts';
import { defaultSettings } from '../actors/settings/lookup.ts';
import { leadersFound, watchCutOff } from '../cluster/node/leaders-found.ts';
import { featuresOfProgram } from '../cluster/membership/metadata/features.ts';
import type { NodeCluster } from '../cluster/node/node-cluster.ts';
import type { CopySettings } from '../cluster/node/node-cluster-options.ts';
import type { ActorKind } from './actor/actor.ts';
import { actorKeys } from './actor/actor-keys.ts';
import { systemClock } from './base/clock.ts';
import { shardId } from './base/ids.ts';
import { OperationError } from './base/errors.ts';
import { assertLimits } from './base/limits.ts';
import { systemRandom } from './base/random.ts';
import { metrics } from './composition/metrics.ts';
import { readTraffic } from '../actors/edge/traffic.ts';
import { systemIo } from './cli/io.ts';
import { type NodeCommands, nodeNouns, nodeRows } from './cli/node-rows.ts';
import { type CliSpec, runCli } from './cli/run.ts';
import { dropFirstSettings, keepFirstSettings, readFirstSettings } from './config/first-settings.ts';
import { clientServicesOf } from './config/client-services.ts';
import { dnsServersOf } from './config/host-ports.ts';
import { isOpenToMail } from './config/listeners.ts';
import { loadConfig, type LoadedConfig } from './config/load.ts';
import { isDefaultMeshListen } from './config/mesh-address.ts';
import { isNodeFileOwn, keepInNodeFile } from './config/node-file.ts';
import { quickstartAddresses, quickstartDefaults } from './config/quickstart-defaults.ts';
import type { Config } from './config/schema.ts';
import { ShutdownRequest } from './lifecycle/shutdown-request.ts';
import { withoutAddresses } from './node/listening.ts';
import type { Core } from './node/core.ts';
import type { Topic } from './node/core-target.ts';
import { Edges } from './node/edges.ts';
import { followed } from './node/followed.ts';
import type { ReadingSource } from './node/node.ts';
import { type Logger, openLogger } from './observe/logger.ts';
import type { CertificatePem } from './threads/control-channel.ts';
import type { CoreApi } from './threads/core-api.ts';

const version = (JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as { version: string })
  .version;

/** What a person types to run this program again: only a global install is on the PATH. */
const program = import.meta.url.includes('/lib/node_modules/') ? 'ringpost' : 'npx ringpost';

/**
 * `settings`: all cluster settings but their secrets, now and at every change; `addressChanged`, `domainChanged`,
 * `accountChanged`: the key of each of them that changes (null: any of them may have); `deliveryDue`: of each delivery
 * domain that has work and is led here.
 */
function topicsOf({ engine }: Core, { cluster }: NodeCluster): ReadonlyMap<string, Topic> {
  const principal = { kind: 'node', id: 'settings' } as const;
  const settings = followed({
    clock: systemClock,
    // Nobody may lead them just now, and nobody says so when that is over.
    read: (done) =>
      cluster.router.query({ ...clusterSettings, query: { kind: 'all' }, principal }, (outcome) => {
        done(outcome.ok ? { ...defaultSettings, ...(outcome.answer as AllSettings) } : undefined);
      }),
    changes: [
      (changed) => engine.watch(clusterSettings, changed),
      (changed) => cluster.hints.listen(clusterSettings.kind, changed),
    ],
    againMs: settingsAgainMs,
  });
  const changes =
    (kind: string): Topic =>
    (publish) => {
      const ends = [engine.watchKind(kind, publish), cluster.hints.listen(kind, publish)];
      return () => {
        for (const end of ends) end();
      };
    };
  return new Map([
    ['settings', settings],
    [addressChangedTopic, changes(addresses.kind)],
    [accountChangedTopic, changes(accounts.kind)],
    [domainChangedTopic, changes(localDomains.kind)],
    [deliveryDueTopic, (publish) => engine.watchAnnounced(deliveryDomains.kind, publish, announceMsMax)],
  ]);
}

const settingsAgainMs = 2_000;

type AllSettings = SettingsAnswers['all'];

/** The cluster knows no settings of mail, and the mail no copies: these two of them are kept with the others all the same. */
function copySettingsOf(settings: AllSettings): CopySettings {
  const numberOf = (key: string): number => Number(settings[key]!.value);
  return {
    repairAfterMs: numberOf('copies.repairAfter'),
    copyBytesPerSecond: numberOf('copies.bytesPerSecond'),
  };
}

/** Actors of which edges remember something. */
const hintedKinds = [clusterSettings.kind, addresses.kind, accounts.kind, localDomains.kind];

/** What the cluster is told of this program. */
const programWith = (kinds: Iterable<ActorKind>) => ({ version, features: featuresOfProgram(kinds), hintedKinds });

/** The queues of the domains that this node leads, for the metrics. */
function queueGauges({ engine, store, directory, log: shards }: Core, log: Logger): QueueGauges {
  const { shardCount } = directory.header;
  const led = (): ReadonlySet<number> =>
    new Set(Array.from({ length: shardCount }, (_, shard) => shardId(shard)).filter((shard) => shards.serves(shard)));
  const pause = (): Promise<void> => new Promise((resolve) => systemClock.soon(resolve));
  return new QueueGauges({
    engine,
    clock: systemClock,
    keys: (after, limit) =>
      actorKeys(store, shardCount, { kind: deliveryDomains.kind, after, limit, shards: led() }, pause),
    failed: (err) => log.error({ err }, 'the queues could not be counted; it is tried again at the next scrape'),
  });
}

const readingsOf = (queues: QueueGauges, cluster: NodeCluster): ReadingSource => ({
  read: async () => ({ ...(await queues.read()), ...cluster.readings() }),
  close: () => queues.close(),
});

interface NodeRun {
  /** Before the node says that it is ready. */
  readonly setUp?: (core: CoreApi) => Promise<void>;
  /** Once it is. */
  readonly served: () => Promise<void>;
}

/**
 * Starts a node, and ends when it was told to stop. What only a node needs is loaded here: it is most of the program,
 * and the other commands are over before that would be read.
 */
async function runNode(loaded: LoadedConfig, { setUp, served }: NodeRun): Promise<void> {
  const isWitness = await isWitnessIn(loaded.config.data);
  const config = isWitness ? withoutAddresses(loaded.config) : loaded.config;
  const log = logOfNode(loaded);
  const edges = loadEdges(config, isWitness, log, () => node.certificate);
  const [{ Node }, { signalled }, { kinds }, { NodeCluster }, { clusterActor }] = await Promise.all([
    import('./node/node.ts'),
    import('./lifecycle/signals.ts'),
    import('../actors/kinds.ts'),
    import('../cluster/node/node-cluster.ts'),
    import('../cluster/membership/metadata/cluster-actor.ts'),
  ]);
  const allKinds = new Map([...kinds, [clusterActor.kind, clusterActor]]);
  assertLimits();
  let opened: NodeCluster | undefined;
  const end = new ShutdownRequest();
  let endSettings = (): void => undefined;
  const node = new Node({
    config,
    version,
    kinds: allKinds,
    metrics,
    traffic: readTraffic,
    async openLog(parts) {
      opened = await NodeCluster.open(
        {
          config,
          isDefaultListen: isDefaultMeshListen(loaded),
          log,
          kinds: [...allKinds.values()],
          ...programWith(allKinds.values()),
          closeFor: (reason) => node.closeFor(reason),
          restart: () => end.toBeginAgain(),
          movedOff: () => end.forGood(),
        },
        parts,
      );
      return opened.cluster;
    },
    log,
    edges,
    beforeEdges: () => leadersFound(opened!.cluster, systemClock),
    watchCutOff: (tell) => watchCutOff(opened!.cluster, systemClock, tell),
    topics(core) {
      const topics = topicsOf(core, opened!);
      endSettings = followCopySettings(topics, opened!);
      return topics;
    },
    inspections: () => opened!.inspections,
    readings: (core) => readingsOf(queueGauges(core, log), opened!),
    ...(setUp === undefined ? {} : { setUp }),
    ...(isWitness ? { heap: witnessHeap } : {}),
    fatal: (error) => die(log, error),
  });
  let isTold = false;
  const stopped = Promise.race([signalled(log, systemClock), end.has]).then(() => {
    isTold = true;
    // Others lead what this node led before its sessions end, so that those can finish.
    opened?.stepAside('it is stopping; start it again');
    return node.stop();
  });
  try {
    await node.start();
    await served();
    // What a killed node compiled would be compiled again at its next start.
    flushCompileCache();
    await stopped;
  } catch (error) {
    // One that is told to stop while it starts does not come up, as it was told.
    if (!isTold) throw error;
    await stopped;
  } finally {
    endSettings();
    log.flush();
  }
  if (end.isToBeginAgain) beginAgain();
}

function logOfNode({ config, warnings }: LoadedConfig): Logger {
  const log = openLogger({ node: config.node.id, level: config.log.level });
  for (const warning of warnings) log.warn({}, warning);
  // A node outlives the terminal that it was started from, and the disk that its words go to.
  for (const stream of [process.stdout, process.stderr])
    stream.removeAllListeners('error').on('error', () => undefined);
  return log;
}

/** Their threads have as much to load as the core's, and a start is little else: so they begin first. */
function loadEdges(config: Config, isWitness: boolean, log: Logger, certificate: () => CertificatePem): Edges {
  const endpointModules = [new URL('../cluster/admin/endpoints.ts', import.meta.url).href];
  const specs = edgeSpecs({ config, version, endpointModules, dataPath: resolve(config.data), certificate });
  const wanted = specs.filter(({ name }) => !isWitness || name === 'http');
  const edges = new Edges(wanted, { clock: systemClock, log }, metrics);
  edges.load();
  return edges;
}

const followCopySettings = (topics: ReadonlyMap<string, Topic>, cluster: NodeCluster): (() => void) =>
  topics.get('settings')!((settings) => (cluster.copySettings = copySettingsOf(settings as AllSettings)));

/** The same process with the same words, so that whoever watches over it sees no end of it. */
function beginAgain(): void {
  const { execPath, execArgv, argv, env } = process;
  if (process.execve !== undefined) process.execve(execPath, [execPath, ...execArgv, ...argv.slice(1)], env);
  io.err('ringpost: this node was told to begin anew, which a program cannot do by itself here. Start it again.\n');
}

/** It has to fit a machine of 256 MB, and nobody waits for its pauses: a mail is on two disks before it hears of it. */
const witnessHeap = { workingBytesMax: 48 * 1024 * 1024 };

async function isWitnessIn(dataDirectory: string): Promise<boolean> {
  const { readIdentity } = await import('../cluster/identity/identity-files.ts');
  return (await readIdentity(dataDirectory))?.isWitness === true;
}

/** P6: a broken promise or a failed fsync stops the node. What was acknowledged is on disk; the next start goes on. */
function die(log: Logger, error: unknown): void {
  log.fatal(
    { err: error },
    'this node stops at once, since it must not go on with bad state; nothing acknowledged is lost',
  );
  log.flush();
  process.exit(1);
}

const io = systemIo();

/** Those of the command line go before those that `init` has kept. */
async function seed(core: CoreApi, dataDirectory: string, seeds: ReturnType<typeof splitSets>): Promise<void> {
  const kept = splitSets(readFirstSettings(dataDirectory)).cluster;
  const given = new Map([...kept, ...seeds.cluster].map((setting) => [setting.key, setting]));
  await seedSettings(core, [...given.values()], {
    clock: systemClock,
    tell,
    given: () => dropFirstSettings(dataDirectory),
  });
}

const tell = (text: string): void => io.err(`ringpost: ${text}\n`);

/** Loaded here, since most commands look at no data. */
async function isNode(dataDirectory: string): Promise<boolean> {
  const { holdsNode } = await import('./store/data-directory.ts');
  return holdsNode(dataDirectory);
}

const newClusterText = (dataDirectory: string): string =>
  `${dataDirectory} holds no node yet: it becomes the first node of a new cluster. (A node of a cluster that is there: ringpost join)\n`;

const commands: NodeCommands = {
  splitSets,
  settingNames,
  async start(sources) {
    const sets = sources.sets ?? [];
    const loaded = loadConfig({ ...sources, sets: splitSets(sets).node, alsoKnown: settingNames });
    const { data, smtp } = loaded.config;
    const isThere = await isNode(data);
    const seeds = splitSetsOfNode(sets, isThere, tell);
    const at = smtp.listen.map(({ host, port }) => `${host}:${port}`).join(', ');
    const served = async (): Promise<void> => {
      const isWitness = await isWitnessIn(data);
      const what = isWitness ? 'is the witness of its cluster, and takes no mail' : 'serves';
      await io.out(
        `Ringpost ${version} ${what}: data in ${data}${isWitness ? '' : `, SMTP on ${at || 'no address'}`}\n`,
      );
    };
    if (!isThere) await io.out(newClusterText(data));
    await runNode(loaded, { setUp: (core) => seed(core, data, seeds), served });
  },
  async quickstart(sources, address) {
    const sets = sources.sets ?? [];
    const node = splitSets(sets).node;
    const loaded = loadConfig({ ...sources, sets: node, alsoKnown: settingNames, defaults: quickstartDefaults });
    // Before there is a node whose data directory would stay behind.
    if (address !== null) parseAddress(address);
    const { data, hostname, smtp, imap, imaps, http } = loaded.config;
    const isNew = !(await isNode(data));
    const seeds = splitSetsOfNode(sets, !isNew, tell);
    await io.out(`Everything is kept in ${resolve(data)}\n`);
    // Before the node is made, as `init` does. Given again they replace what was refused the first time.
    const kept = isNew ? [...quickstartAddresses(loaded), ...seeds.node] : seeds.node;
    if (sources.file === undefined && (isNew || isNodeFileOwn(data))) keepInNodeFile(data, kept);
    let instructions = '';
    const setUp = async (core: CoreApi): Promise<void> => {
      const [{ quickstart }, { hashPassword, requirePasswordHash }, { makeKeyPair }] = await Promise.all([
        import('../actors/admin/quickstart.ts'),
        import('../actors/account/password.ts'),
        import('../actors/dkim/key-pair.ts'),
      ]);
      await seed(core, data, seeds);
      const principal = { kind: 'operator', id: 'quickstart' } as const;
      const chance = { clock: systemClock, random: systemRandom };
      const secrets = { hashPassword, checkPasswordHash: requirePasswordHash, makeKeyPair };
      const facts = {
        hostname,
        dnsServers: dnsServersOf(loaded.config),
        clientServices: clientServicesOf(loaded.config),
        isOpenToMail: isOpenToMail(smtp.listen),
      };
      const context = { core, principal, ...chance, ...facts, ...secrets };
      const listener = smtp.listen[0] ?? { host: '127.0.0.1', port: 25 };
      const reading = imap.listen[0] ?? imaps.listen[0] ?? null;
      const where = {
        address,
        smtp: listener,
        imap: reading,
        http: http.listen[0] ?? null,
        dataDirectory: data,
        program,
      };
      try {
        instructions = (await quickstart(context, where)).text;
      } catch (error) {
        // One of several nodes, and the others are not there: it serves when they are, and all was made before.
        if (isNew || !(error instanceof OperationError) || !error.transient) throw error;
        instructions = `This node runs and waits for the others: ${error.message}. See: ${program} cluster status --data ${data}`;
      }
    };
    await runNode(loaded, { setUp, served: () => io.out(`${instructions}\n`) });
  },
};

/** All other commands. A node that starts needs none of them, and they are a third of what it would load. */
async function otherCommands(): Promise<Pick<CliSpec, 'rows' | 'nouns'>> {
  const [{ clusterCliRows, clusterNouns, withJoinTokens }, { mailCliRows, mailNouns }] = await Promise.all([
    import('../cluster/admin/cli/cli-rows.ts'),
    import('../actors/admin/cli-rows.ts'),
  ]);
  const ofCluster = clusterCliRows({
    version,
    splitSets,
    settingNames,
    keepFirstSettings,
    async features() {
      const [{ kinds }, { clusterActor }] = await Promise.all([
        import('../actors/kinds.ts'),
        import('../cluster/membership/metadata/cluster-actor.ts'),
      ]);
      return featuresOfProgram([...kinds.values(), clusterActor]);
    },
    async startDrill(words) {
      // Only this command starts other processes.
      const { runDrill } = await import('../cluster/admin/local-cluster/programs.ts');
      return runDrill(words);
    },
  });
  return {
    rows: [...ofCluster, ...withJoinTokens(mailCliRows)],
    nouns: new Map([...clusterNouns, ...mailNouns]),
  };
}

const words = process.argv.slice(2);
const ofNode = nodeRows(commands);
// Only where the first word is the command: behind an option, it may be help that is asked for.
const others = ofNode.some(({ name }) => name === words[0]) ? { rows: [], nouns: new Map() } : await otherCommands();
process.exitCode = await runCli(words, {
  rows: [...ofNode, ...others.rows],
  nouns: new Map([...nodeNouns, ...others.nouns]),
  version,
  io,
  clock: systemClock,
  random: systemRandom,
});
