/** What `core.inspect` answers about the node itself: health, metrics, status. */
import { actorProblems } from '../actor/control/problems.ts';
import { countDeadLetters, deadLettersCountedMax, listDeadLetters } from '../actor/dead-letters.ts';
import { systemClock } from '../base/clock.ts';
import type { ServedCertificates } from '../lifecycle/served-certificates.ts';
import type { LoopDelay } from '../observe/event-loop.ts';
import type { Health } from '../observe/health.ts';
import { takeFlat } from '../observe/flat-counts.ts';
import { readHostUse } from '../observe/host.ts';
import type { NodeCounts, Readings, ReadingsOf } from '../observe/metric-table.ts';
import { readMetrics } from '../observe/metrics.ts';
import { type SpanBatch, spansTopic, tracer } from '../observe/tracing/tracer.ts';
import { storeApi } from './store-api.ts';
import { conversionFacts, storeProblems, storeStatusOf, storeWarnings } from '../store/conversion/store-status.ts';
import { inMemoryWarning } from '../store/file-system.ts';
import { certificatesPort } from './certificates-port.ts';
import { clusterPort, type NodeProblem } from './cluster-port.ts';
import type { Core } from './core.ts';
import type { Inspection } from './core-target.ts';
import type { Edges } from './edges.ts';
import type { RuntimeMetrics } from './metrics.ts';
import { spaceProblemsAt } from './space-watch.ts';

export interface NodeFacts {
  readonly node: string;
  readonly version: string;
  readonly core: Core;
  readonly health: Health;
  readonly counts: NodeCounts;
  readonly loopDelay: LoopDelay;
  readonly edges: Edges | undefined;
  /** Undefined before it is loaded, and on a node without listeners, such as a witness. */
  readonly certificate: () => ServedCertificates | undefined;
  /** Returns further fields of the status. */
  readonly traffic: (() => Promise<object>) | undefined;
  /** Not sent to other nodes, because those of an older release would count them as problems. */
  readonly warnings: () => readonly NodeProblem[];
  /** Returns the problems of the subsystems. */
  readonly problems?: (() => readonly NodeProblem[]) | undefined;
  /** Gauges beside those of the node itself. */
  readonly readings: (() => Promise<Readings>) | undefined;
}

export function nodeInspections(facts: NodeFacts): ReadonlyMap<string, Inspection> {
  const { core, health, counts, loopDelay, node } = facts;
  const startedAtMs = systemClock.nowMs();
  return new Map<string, Inspection>([
    [spansTopic, (batch) => tracer.relay(batch as SpanBatch)],
    ['health', () => health.report()],
    ['metrics', () => readMetrics({ counts, loopDelay, labels: { node }, read: () => nodeReadings(facts) })],
    ['status', () => status(facts, startedAtMs)],
    clusterPort.nodeProblems.handledBy(() => problems(facts)),
    certificatesPort.ownCoverage.handledBy((name) => facts.certificate()?.coverageOf(name) ?? 'missing'),
    certificatesPort.served.handledBy(
      (name) => facts.certificate()?.chainOf(name) ?? { chainPem: null, hasFile: false },
    ),
    storeApi.planCompaction.handledBy(async () => (await core.compactor()).plan()),
    storeApi.startCompaction.handledBy(async () => (await core.compactor()).start(core.erasure)),
    storeApi.compactionState.handledBy(async () => (await core.compactor()).state),
  ]);
}

/** Updates the counters from the workers, and returns the gauges. */
export async function nodeReadings({
  core,
  counts,
  edges,
  certificate,
  readings: others,
}: NodeFacts): Promise<Readings> {
  const [workers, subsystems, host] = await Promise.all([
    edges?.stats('') ?? {},
    others?.() ?? {},
    readHostUse(core.directory.path),
  ]);
  const { sizeBytes, reusableBytes, sizeBytesMax, freeBytes } = core.store.stats();
  const own: ReadingsOf<RuntimeMetrics> = {
    ringpost_backlog_commands: core.engine.stats.backlogCommands,
    ringpost_pending_bytes: core.log.pendingBytes,
    ringpost_activations: core.engine.stats.activations,
    ringpost_store_size_bytes: sizeBytes,
    ringpost_store_live_bytes: sizeBytes - reusableBytes,
    ringpost_store_size_bytes_max: sizeBytesMax,
    ringpost_store_free_bytes: freeBytes,
    ringpost_disk_size_bytes: host.diskSizeBytes,
    ringpost_dead_letters_stored: countDeadLetters(core.store, (shard) => core.log.serves(shard)),
    ringpost_host_cpu_seconds_total: Object.entries(host.cpuSeconds),
    ringpost_host_memory_size_bytes: host.memory.sizeBytes,
    ringpost_host_memory_available_bytes: host.memory.availableBytes,
    ringpost_host_network_received_bytes_total: host.network?.receivedBytes ?? null,
    ringpost_host_network_sent_bytes_total: host.network?.sentBytes ?? null,
  };
  return { ...own, ...certificate()?.readings(), ...takeFlat(counts, workers), ...subsystems };
}

async function status(facts: NodeFacts, startedAtMs: number) {
  const { core, node, version } = facts;
  const traffic = await facts.traffic?.();
  const { sizeBytes, freeBytes } = core.store.stats();
  const stored = storeStatusOf(core);
  const deadLetters = listDeadLetters(core.store, deadLettersCountedMax).length;
  return {
    node,
    version,
    dataDirectory: core.directory.path,
    isRehearsal: core.directory.header.isRehearsal === true,
    startedAtMs,
    shards: core.directory.header.shardCount,
    store: { sizeBytes, freeBytes, ...conversionFacts(stored) },
    certificate: facts.certificate()?.summary ?? null,
    ...traffic,
    pending: core.engine.stats.backlogCommands + core.engine.stats.noticesUnderWay,
    deadLetters,
    problems: problems(facts),
    warnings: [...facts.warnings(), ...storeWarnings(stored)],
  };
}

function problems({ core, edges, certificate, problems: others }: NodeFacts): NodeProblem[] {
  const found: NodeProblem[] = [];
  const { guard } = core;
  const { low, full } = spaceProblemsAt(guard.limit(), core.cluster.isSingleNode?.() === true);
  if (guard.isLow()) found.push({ code: 'lowSpace', what: `${low.effect}: ${guard.describe()}`, cure: low.fix });
  if (guard.isFull()) found.push({ code: 'diskFull', what: full.effect, cure: full.fix });
  const inMemory = inMemoryWarning(core.directory.path);
  if (inMemory !== null) found.push({ code: 'dataInMemory', what: inMemory.problem, cure: inMemory.fix });
  found.push(...storeProblems(storeStatusOf(core)));
  found.push(...actorProblems(core.engine.pausedActors, core.engine.failingTimers));
  found.push(...(certificate()?.problems() ?? []), ...(others?.() ?? []));
  if (edges === undefined) return found;
  // Without a crash, workers are down only before their start and after their stop.
  if (edges.down.length > 0 && edges.crashCount === 0) {
    const cure = 'check the log if this lasts longer than a minute';
    return [...found, { code: 'nodeNotReady', what: 'the node is starting or stopping', cure }];
  }
  for (const name of edges.down) {
    found.push({
      code: 'workerDown',
      what: `worker ${name} is down and is being restarted`,
      cure: 'see the log',
    });
  }
  return found;
}
