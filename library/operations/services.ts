/** The services that let an operator watch a library node and back it up. Each loads its code only when it is configured or called. */
import type { ClusterMap } from '../../cluster/membership/metadata/protocol.ts';
import type { ActorKind } from '../../runtime/actor/actor.ts';
import { schedule } from '../../runtime/backup/schedule/schedule.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { Core } from '../../runtime/node/core.ts';
import type { Service } from '../../runtime/node/service.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { MetricTable, NodeCounts } from '../../runtime/observe/metric-table.ts';
import { coreMethod } from '../../runtime/threads/core-method.ts';
import type { ClusterAccess } from '../actor-client.ts';
import type { ActorKind as Definition } from '../actor-types.ts';
import type { LibraryConfig } from '../config.ts';
import type { ActorPage, PageRequest } from './actor-pages.ts';

export interface OperatedNode {
  readonly config: LibraryConfig;
  readonly version: string;
  readonly kinds: readonly ActorKind[];
  readonly effectKinds: readonly Definition[];
  readonly isTrial: boolean;
  readonly clock: Clock;
  readonly log: Logger;
  readonly map: () => ClusterMap | null;
}

interface Operations {
  /** The given kinds, which count their turns and effects if metrics are on. */
  kinds: readonly ActorKind[];
  effectKinds: readonly Definition[];
  /** Returns the way in for the application's calls, which starts their traces. */
  accessTo: (cluster: ClusterAccess) => ClusterAccess;
  readonly services: Service[];
  readonly metrics: MetricTable[];
}

/** Every node has it, because any node may lead its shard. An application may have a kind with the server's name for it. */
export const backupSchedule: ActorKind = { ...schedule, kind: 'ringpost.backup', control: { protects: 'actor' } };

/** Runs on the leader of the shard. Only library nodes have it, so a mail server cannot return a row. */
export const actorPage = coreMethod<PageRequest, ActorPage>('actorPage');

/** Opens nothing before the services start. */
export async function operationsOf(node: OperatedNode): Promise<Operations> {
  const { config, kinds, effectKinds } = node;
  const operations: Operations = {
    kinds,
    effectKinds,
    accessTo: (cluster) => cluster,
    services: [inspectionService(node.clock)],
    metrics: [],
  };

  if (config.backup.target !== '' && node.isTrial) {
    // Its old state would become the newest backup of the real cluster, and it would prune the real backups.
    node.log.warn({}, 'this node runs no scheduled backups, because it was started with runEffects: false');
  } else if (config.backup.target !== '') {
    operations.services.push(await (await import('./backups.ts')).backupService(node));
    operations.metrics.push((await import('../../runtime/backup/schedule/metrics.ts')).backupMetrics);
  }

  // The OTEL_* variables alone do not turn it on, because they may be meant for the application's own SDK.
  if (config.telemetry.otlp.endpoint !== '') {
    const { tracingService, withSpans } = await import('./tracing.ts');
    operations.accessTo = withSpans;
    operations.services.push(tracingService(node));
    operations.metrics.push((await import('../../runtime/observe/tracing/metrics.ts')).tracingMetrics);
  }

  if (config.metrics.listen.length > 0) {
    const { countedEffects, countedKinds } = await import('./counts.ts');
    let counts: NodeCounts | undefined;
    const turns = countedKinds(node, (kind) => counts?.counter('ringpost_dead_letters_total', kind).add());
    const effects = countedEffects(node);

    operations.kinds = turns.kinds;
    operations.effectKinds = effects.kinds;
    operations.services.push({ attach: (_core, opened) => void (counts = opened) });
    operations.metrics.push(turns.table, effects.table);
  }

  return operations;
}

function inspectionService(clock: Clock): Service {
  let core: Core;
  return {
    attach: (opened) => void (core = opened),
    inspections: [
      actorPage.handledBy(async (request) => (await import('./actor-pages.ts')).readPage(core, clock, request)),
    ],
  };
}
