/**
 * A running node: its core, edge workers, health, metrics and certificate. They start in stages and stop in reverse order.
 * The composition root passes in everything that concerns the application or the cluster.
 */
import type { ActorKind } from '../actor/actor.ts';
import type { EngineReports } from '../actor/engine.ts';
import type { GroupCommit } from '../actor/log.ts';
import type { Clock } from '../base/clock.ts';
import { explained } from '../base/errors.ts';
import { nodeId } from '../base/ids.ts';
import { invariant } from '../base/invariant.ts';
import { limits } from '../base/limits.ts';
import { systemRandom } from '../base/random.ts';
import { inHand } from '../base/work-in-hand.ts';
import { CorruptRowError } from '../codec/row.ts';
import type { Listener } from '../config/listeners.ts';
import type { AcmeCertificate } from '../lifecycle/acme-certificates.ts';
import type { CertificateUse } from '../lifecycle/certificate-problems.ts';
import type { ServedCertificates } from '../lifecycle/served-certificates.ts';
import { Stages } from '../lifecycle/stages.ts';
import { type LoopDelay, watchLoopDelay } from '../observe/event-loop.ts';
import { Health, type HealthReport } from '../observe/health.ts';
import type { Logger } from '../observe/logger.ts';
import { NodeCounts, type Readings } from '../observe/metric-table.ts';
import { inMemoryWarning } from '../store/file-system.ts';
import { loadStoreKey } from '../store/sealing/key-source.ts';
import type { StoreKey } from '../store/sealing/store-key.ts';
import { backgroundRestMs } from '../threads/background-calls.ts';
import type { CertificateSet } from '../threads/control-channel.ts';
import type { CoreApi } from '../threads/core-api.ts';
import type { CoreTarget } from '../threads/core-target.ts';
import { LocalCore } from '../threads/local-core.ts';
import type { RuntimeConfig } from './config.ts';
import { sealSecretFiles } from './seal-files.ts';
import { type Core, type CoreOptions, openCore } from './core.ts';
import { coreTarget, type Inspection, type Topic } from './core-target.ts';
import type { Edges } from './edges.ts';
import { type NodeFacts, nodeInspections, nodeReadings } from './inspections.ts';
import { requireFreeAddresses } from './listening.ts';
import type { RuntimeMetrics } from './metrics.ts';
import { restPort } from './rest-port.ts';
import { watchSpace } from './space-watch.ts';
import { storeKeyInspections } from './store-keys.ts';
import type { KpiSampler, KpiSources } from './kpi-sampling.ts';

/** What is read at each scrape by somebody who reads the store for it. */
export interface ReadingSource {
  read(): Promise<Readings>;
  /** Reads the store no more once it is settled. */
  close(): Promise<void>;
}

export interface NodeOptions {
  readonly config: Pick<RuntimeConfig, 'data' | 'node' | 'store' | 'watchdog'>;
  /** True if a thread of the application calls `watchTurns`. Otherwise the node starts one. */
  readonly hasWatcher?: boolean;
  readonly application?: CoreOptions['application'];
  readonly clock: Clock;
  /** The key that the configuration names, if any. */
  readonly storeKey: StoreKey | undefined;
  /** The addresses that the edges will listen on, by configuration key. */
  readonly listeners?: ReadonlyMap<string, readonly Listener[]>;
  /** The certificates that the edges present. Absent for a node without TLS clients. */
  readonly certificateUse?: CertificateUse;
  readonly version: string;
  /** Applies if the data directory is empty, as `key=value`. */
  readonly newClusterSettings?: readonly string[];
  readonly kinds: ReadonlyMap<string, ActorKind>;
  /** The metrics of all subsystems, which include those of the runtime. */
  readonly metrics: RuntimeMetrics;
  /** Absent for a node that records no KPIs. */
  readonly kpis?: (sources: KpiSources) => KpiSampler;
  /** Summarises the client traffic for `ringpost status`. */
  readonly traffic?: NodeFacts['traffic'];
  /** Returns the warnings of the subsystems, for `ringpost status`. */
  readonly warnings?: NodeFacts['warnings'];
  /** Problems beside those that the node finds itself, for `ringpost status`. */
  readonly problems?: NodeFacts['problems'];
  /** Returns the due work of the subsystems, for the report of rest. */
  readonly busy?: () => Promise<readonly string[]>;
  readonly log: Logger;
  /** Wraps the target that the edges call, to amend their requests. */
  readonly wrapTarget?: (target: CoreTarget) => CoreTarget;
  readonly openLog: CoreOptions['openLog'];
  /** Not started yet; they may load already. Absent for a node without worker threads. */
  readonly edges?: Edges;
  /** Settles when what edges ask would find its way. Left out: as soon as the core is up. */
  readonly beforeEdges?: () => Promise<void>;
  /** Tells why what edges ask finds no way any more, and null when it does again; returns its end. Left out: it always does. */
  readonly watchCutOff?: (tell: (why: string | null) => void) => () => void;
  /** Further conditions of readiness. Each is unmet until `setCondition` says otherwise. */
  readonly conditions?: readonly string[];
  readonly topics?: (core: Core) => ReadonlyMap<string, Topic>;
  /** Publishes the list of `AcmeCertificate` to serve. */
  readonly acmeCertificates?: (core: Core) => Topic;
  /** What is asked of the core beside what the node itself answers. Left out: nothing. */
  readonly inspections?: (core: Core) => ReadonlyMap<string, Inspection>;
  /** What the metrics show beside the node's own. Left out: nothing. */
  readonly readings?: (core: Core, counts: NodeCounts) => ReadingSource;
  /** What has to be there before the node says that it is ready; it serves already. Left out: nothing. */
  readonly setUp?: (core: CoreApi, target: CoreTarget) => Promise<void>;
  /** The node must stop at once. */
  readonly fatal: (error: unknown) => void;
  readonly failed?: CoreOptions['failed'];
}

const conditions = {
  core: 'core',
  edges: 'edges',
  setUp: 'setup',
  space: 'space',
  open: 'open',
  reach: 'reach',
} as const;
/** Sessions get this long to come to an end; SIGTERM is to be done in under 5 s. */
const edgesGraceMs = 3_000;
/** A call that waits for other nodes ends while there is time left to say so: it is no reason to give up the start. */
const setUpMs = { call: 15_000, stage: 60_000 } as const;

export class Node {
  readonly #o: NodeOptions;
  readonly #counts: NodeCounts<RuntimeMetrics>;
  readonly #health: Health;
  readonly #stages: Stages;
  #core: Core | undefined;
  #certificate: ServedCertificates | undefined;
  #unfollowAcme: (() => void) | undefined;
  #target: CoreTarget | undefined;
  #loopDelay: LoopDelay | undefined;
  #readings: ReadingSource | undefined;
  #kpis: KpiSampler | undefined;
  /** Open as long as the node: some of it may have to wait for others. */
  #setUpCore: LocalCore | undefined;
  #endSpaceWatch: (() => void) | undefined;
  #endCutOffWatch: (() => void) | undefined;
  /** Why no new sessions are taken; null: they are. */
  #closedFor: string | null = null;
  readonly #closedListeners = new Set<(value: unknown) => void>();

  constructor(options: NodeOptions) {
    this.#o = options;
    this.#counts = new NodeCounts(options.metrics);
    for (const kind of options.kinds.keys()) {
      this.#counts.counter('ringpost_dead_letters_total', kind);
      this.#counts.counter('ringpost_turns_slow_total', kind);
      this.#counts.counter('ringpost_turns_interrupted_total', kind);
    }
    const { log, clock } = options;
    const names = [...Object.values(conditions), ...(options.conditions ?? [])];
    this.#health = new Health(names, ({ isReady }) => log.info({ isReady }, 'readiness changed'));
    this.#health.met(conditions.open);
    this.#health.met(conditions.reach);
    this.#stages = new Stages({
      clock,
      log,
      stages: [
        // A large store after a crash is looked through by LMDB, and a promotion goes through all mailboxes, from the first one
        // on if it is cut off; nothing is served meanwhile.
        {
          number: 200,
          name: 'core',
          startMsMax: 6 * 3_600_000,
          start: () =>
            this.#startCore().catch(async (error: unknown) => {
              // A stage that failed is not stopped.
              await this.#stopCore();
              throw error;
            }),
          stop: () => this.#stopCore(),
        },
        {
          number: 400,
          name: 'certificate',
          start: () => this.#startCertificate(),
          stop: () => this.#stopCertificate(),
        },
        { number: 500, name: 'edges', start: () => this.#startEdges(), stop: () => this.#stopEdges() },
        { number: 550, name: 'kpis', start: async () => this.#kpis?.start(), stop: async () => this.#kpis?.stop() },
        {
          number: 600,
          name: 'setup',
          startMsMax: setUpMs.stage,
          start: () => this.#setUp(),
          stop: () => Promise.resolve(this.#setUpCore?.close()),
        },
      ],
    });
  }

  /** @throws {OperationError} what keeps it from starting; nothing is left open then */
  async start(): Promise<void> {
    try {
      await inHand('starting', this.#stages.start());
    } catch (error) {
      // Their stage may not have come.
      await this.#o.edges?.stop(0);
      throw error;
    }
  }

  /** What the edges show. There from its stage on. */
  get certificate(): CertificateSet {
    invariant(this.#certificate, 'the certificate is loaded before the edges start');
    return this.#certificate.current;
  }

  get health(): HealthReport {
    return this.#health.report();
  }

  /** True while the node refuses new sessions because it is drained, leaving or stopping. */
  get isDraining(): boolean {
    return this.#closedFor !== null;
  }

  /** Takes nothing new, lets what was taken come to its end, closes all. */
  async stop(): Promise<void> {
    await this.#stages.stop();
  }

  /** New sessions are sent elsewhere, and those that run go on, until null is said. */
  closeFor(reason: string | null): void {
    this.#closedFor = reason;
    if (reason === null) this.#health.met(conditions.open);
    else this.#health.unmet(conditions.open, reason);
    for (const listener of this.#closedListeners) listener(reason !== null);
  }

  /** @param problem null if the condition is met */
  setCondition(name: string, problem: string | null): void {
    if (problem === null) this.#health.met(name);
    else this.#health.unmet(name, problem);
  }

  async #startCore(): Promise<void> {
    const { config, clock, log, kinds, fatal, topics, openLog } = this.#o;
    this.#loopDelay = watchLoopDelay();
    const core = await openCore({
      dataPath: config.data,
      application: this.#o.application,
      nodeId: nodeId(config.node.id),
      mayCreate: true,
      newClusterSettings: this.#o.newClusterSettings,
      kinds,
      openLog,
      storeKey: this.#o.storeKey,
      mapBytesMax: config.store.mapBytesMax,
      compresses: config.store.compression,
      freeBytesMin: config.store.freeBytesMin,
      clock,
      random: systemRandom,
      limits,
      reports: reportsTo(log, this.#counts),
      watchdog: { turnMsMax: config.watchdog.turnMsMax, hasWatcher: this.#o.hasWatcher === true, log },
      observe: commitsTo(this.#counts),
      fatal,
      failed: this.#o.failed,
    });
    this.#core = core;
    const isStarting = core.ring.filesKey !== undefined;
    core.ring.whenFilesKey(() => sealSecretFiles(core.directory.path, log, isStarting));
    const inMemory = inMemoryWarning(core.directory.path);
    if (inMemory !== null) log.warn({}, explained(inMemory).text);
    const space = watchSpace({
      guard: core.guard,
      clock,
      log,
      refill: core.refillReserves,
      isSingleNode: () => core.cluster.isSingleNode?.() === true,
      report: (problem) =>
        problem === null ? this.#health.met(conditions.space) : this.#health.unmet(conditions.space, problem),
    });
    this.#endSpaceWatch = space.end;
    const readings = this.#o.readings?.(core, this.#counts);
    this.#readings = readings;
    const local = coreTarget({
      compresses: config.store.compression,
      core,
      clock,
      topics: new Map([['storageLow', space.topic], ['closed', this.#closedTopic], ...(topics?.(core) ?? [])]),
      inspections: this.#inspections(core),
      counts: this.#counts,
      unknownMetric: (name) => log.warn({ name }, 'a worker reported an undeclared metric'),
    });
    const target = { ...(core.cluster.wholeTarget?.(local) ?? local), pacer: core.pacer };
    this.#target = this.#o.wrapTarget?.(target) ?? target;
    void core.converter.run({ bytesPerSecond: config.store.conversionBytesPerSecond, log });
    this.#health.met(conditions.core);
  }

  readonly #closedTopic: Topic = (publish) => {
    this.#closedListeners.add(publish);
    publish(this.#closedFor !== null);
    return () => void this.#closedListeners.delete(publish);
  };

  get #hasListeners(): boolean {
    return [...(this.#o.listeners?.values() ?? [])].some((addresses) => addresses.length > 0);
  }

  #inspections(core: Core): ReadonlyMap<string, Inspection> {
    const { config, clock, version, inspections, log, kpis, busy } = this.#o;
    const facts: NodeFacts = {
      node: config.node.id,
      version,
      core,
      health: this.#health,
      counts: this.#counts,
      loopDelay: this.#loopDelay!,
      edges: this.#o.edges,
      traffic: this.#o.traffic,
      warnings: this.#o.warnings ?? (() => []),
      problems: this.#o.problems,
      certificate: () => (this.#hasListeners ? this.#certificate : undefined),
      readings: () => this.#readings?.read() ?? Promise.resolve({}),
    };
    this.#kpis = kpis?.({
      core,
      clock,
      log,
      counts: this.#counts,
      read: (gauges) => nodeReadings(gauges === 'all' ? facts : { ...facts, readings: undefined }),
    });
    return new Map([
      ...nodeInspections(facts),
      restPort.ping.handledBy(() => null),
      restPort.report.handledBy(async () =>
        (await import('./rest-report.ts')).restReport({ node: config.node.id, core, clock, busy }),
      ),
      backgroundRestMs.handledBy(({ work, workMs }) => core.pacer.restMs(work, workMs)),
      ...storeKeyInspections(core, () => loadStoreKey(config.store, { clock, environment: process.env })),
      ...(this.#kpis?.inspections ?? []),
      ...(inspections?.(core) ?? []),
    ]);
  }

  async #stopCore(): Promise<void> {
    this.#endCutOffWatch?.();
    this.#endSpaceWatch?.();
    await this.#readings?.close();
    this.#loopDelay?.stop();
    await this.#core?.close();
    if (this.#core?.isHalted() === true)
      this.#o.log.warn(
        {},
        'the node stopped before its last writes; the next start recovers all acknowledged data from the journal',
      );
  }

  async #startCertificate(): Promise<void> {
    const { certificateUse, clock, log } = this.#o;
    if (certificateUse === undefined) return;
    const { ServedCertificates } = await import('../lifecycle/served-certificates.ts');
    const served = await ServedCertificates.open({
      ...certificateUse,
      dataPath: this.#core!.directory.path,
      clock,
      random: systemRandom,
      log,
      changed: (pem) => {
        this.#o.edges?.reloadCertificate(pem).catch((error: unknown) => {
          log.error({ err: error }, 'the workers failed to load the new certificate');
        });
      },
    });
    this.#certificate = served;
    const topic = this.#hasListeners ? this.#o.acmeCertificates?.(this.#core!) : undefined;
    this.#unfollowAcme = topic?.((list) => served.replaceAcme(list as readonly AcmeCertificate[]));
  }

  async #stopCertificate(): Promise<void> {
    this.#unfollowAcme?.();
    await this.#certificate?.close();
  }

  async #startEdges(): Promise<void> {
    await requireFreeAddresses(this.#o.listeners ?? new Map());
    await this.#o.beforeEdges?.();
    const crashes = this.#counts.counter('ringpost_worker_crashes_total', 'edge');
    await this.#o.edges?.start({ target: this.#target!, onCrash: () => crashes.add() });
    this.#endCutOffWatch = this.#o.watchCutOff?.((why) => {
      if (why === null) this.#health.met(conditions.reach);
      else this.#health.unmet(conditions.reach, why);
    });
    this.#health.met(conditions.edges);
  }

  async #stopEdges(): Promise<void> {
    this.#health.unmet(conditions.edges, 'this node is stopping');
    await this.#o.edges?.stop(edgesGraceMs);
  }

  async #setUp(): Promise<void> {
    const { setUp, clock } = this.#o;
    invariant(this.#target, 'the core starts before the setup stage');
    if (setUp !== undefined) {
      const core = new LocalCore({
        target: this.#target,
        clock,
        random: systemRandom,
        timeoutMs: setUpMs.call,
      });
      this.#setUpCore = core;
      await setUp(core, this.#target).catch((error: unknown) => {
        core.close();
        throw error;
      });
    }
    this.#health.met(conditions.setUp);
  }
}

function reportsTo(log: Logger, counts: NodeCounts<RuntimeMetrics>): EngineReports {
  const turnSeconds = counts.histogram('ringpost_turn_seconds');
  return {
    bug(what, error) {
      counts.counter('ringpost_bugs_total', 'actor').add();
      const words = error instanceof CorruptRowError ? 'stored data failed its checksum' : 'unexpected error';
      log.error({ err: error }, `${what}: ${words}`);
    },
    turn: (tookMs) => turnSeconds.observe(tookMs / 1_000),
    slow(kind, what, tookMs) {
      counts.counter('ringpost_turns_slow_total', kind).add();
      log.warn({ kind, tookMs }, `${kind} ${what}: slow turn`);
    },
    struck({ cause, ...fields }) {
      const turn = `${fields.handler} of ${fields.kind} ${fields.key}`;
      counts.counter('ringpost_turns_interrupted_total', fields.kind).add();
      if (cause === null) log.error(fields, `${turn}: the last process ended during this handler`);
      else log.error({ ...fields, err: cause }, `${turn}: the handler ${cause.message}`);
    },
    noticeFailed(kind, what, error, isDead) {
      if (isDead) counts.counter('ringpost_dead_letters_total', kind).add();
      log.error(
        { err: error, isDead },
        isDead ? `${what}: failed permanently and became a dead letter` : `${what}: failed and will be retried`,
      );
    },
    controlled: (what, { kind, key, by }) => log.warn({ kind, key, by }, `an operator ${what} ${kind} ${key}`),
  };
}

function commitsTo(counts: NodeCounts<RuntimeMetrics>): (commit: GroupCommit) => void {
  const seconds = counts.histogram('ringpost_commit_seconds');
  const entries = counts.histogram('ringpost_commit_entries');
  const bytes = counts.histogram('ringpost_commit_bytes');
  return (commit) => {
    seconds.observe(commit.tookMs / 1_000);
    entries.observe(commit.entries);
    bytes.observe(commit.bytes);
  };
}
