/** Connects the services that run in the background: scheduled backups, ACME, object storage, webhooks and discovery. */
import { resolve } from 'node:path';
import { acmeOptionsOf } from '../actors/admin/certificate/node-options.ts';
import { BackupService } from '../actors/operations/backup/service.ts';
import { AcmeService } from '../actors/operations/certificates/service.ts';
import { clientListeners } from '../actors/base/config/config.ts';
import { ObjectService } from '../actors/operations/object-storage/service.ts';
import type { SettingsAnswers } from '../actors/base/settings/protocol.ts';
import { WebhookService } from '../actors/tracking/webhooks/service.ts';
import type { ClusterMap } from '../cluster/membership/metadata/protocol.ts';
import { acmeViewOf, backupViewOf } from '../cluster/node/backup-view.ts';
import { DiscoveryService } from '../cluster/node/discovery-service.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { systemRandom } from '../runtime/base/random.ts';
import { dnsServersOf } from '../runtime/config/host-ports.ts';
import { backupPort } from '../runtime/node/backup-port.ts';
import type { NodeProblem } from '../runtime/node/cluster-port.ts';
import type { Core } from '../runtime/node/core.ts';
import type { Node } from '../runtime/node/node.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import type { Readings } from '../runtime/observe/metric-table.ts';
import type { CoreApi } from '../runtime/threads/core-api.ts';
import type { Config } from './config.ts';

interface ServiceParts {
  readonly config: Config;
  readonly version: string;
  readonly isWitness: boolean;
  readonly log: Logger;
  readonly map: () => ClusterMap | null;
  /** Like `map`, but null until the map has learned of a quorum recovery. */
  readonly currentMap: () => ClusterMap | null;
  readonly node: () => Node;
}

interface Services {
  readonly inspections: readonly [string, (argument: unknown) => unknown][];
  readonly webhooks: Pick<WebhookService, 'start'>;
  /** Call this when the core is open. */
  attach(core: Core): void;
  start(core: CoreApi): void;
  problems(): readonly NodeProblem[];
  warnings(): readonly NodeProblem[];
  settingsChanged(settings: SettingsAnswers['all']): void;
  readings(): Promise<Readings>;
  /** Never rejects. */
  stop(): Promise<unknown>;
  /** Ends what the last sessions still needed after `stop`. */
  close(): void;
}

export function composeServices({ config, version, isWitness, log, map, currentMap, node }: ServiceParts): Services {
  const shared = { isWitness, log, clock: systemClock };
  const backups = new BackupService({
    ...shared,
    node: config.node.id,
    dataDirectory: resolve(config.data),
    cluster: () => backupViewOf(map()),
  });
  const acme = new AcmeService({ ...shared, ...acmeOptionsOf(config), version, cluster: () => acmeViewOf(map()) });
  const objects = new ObjectService({ ...shared, random: systemRandom, cluster: currentMap });
  const webhooks = new WebhookService({
    ...shared,
    config: { node: config.node.id, dnsServers: dnsServersOf(config), logLevel: config.log.level },
  });
  const listeners = clientListeners(config);
  const discovery = new DiscoveryService({ ...shared, config, version, listeners, node, environment: process.env });
  const all = [backups, acme, objects];
  return {
    inspections: [
      backupPort.status.handledBy(() => backups.status()),
      ...acme.inspections,
      ...objects.inspections,
      ...webhooks.inspections,
    ],
    webhooks,
    attach(core) {
      objects.attach(core);
      discovery.start();
    },
    warnings: () => discovery.warnings(),
    problems: () => objects.problems(),
    close: () => objects.close(),
    start: (core) => all.forEach((service) => service.start(core)),
    settingsChanged: (settings) => all.forEach((service) => service.settingsChanged(settings)),
    readings: async () => ({
      ...(await backups.readings()),
      ...(await acme.readings()),
      ...(await objects.readings()),
      ...(await webhooks.readings()),
      ...discovery.readings(),
    }),
    stop: () => Promise.all([...all, webhooks, discovery].map((service) => service.stop())),
  };
}
