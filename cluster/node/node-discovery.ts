/** Connects the registrar to a running node. This file is loaded only if `discovery.url` is set. */
import type { Clock } from '../../runtime/base/clock.ts';
import { problemOf } from '../../runtime/base/errors.ts';
import { parseRegistryUrl } from '../../runtime/config/registry-url.ts';
import type { Environment } from '../../runtime/config/schema.ts';
import type { NodeProblem } from '../../runtime/node/cluster-port.ts';
import type { HealthReport } from '../../runtime/observe/health.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ReadingsOf } from '../../runtime/observe/metric-table.ts';
import { RegistryConnection } from '../discovery/connection.ts';
import type { discoveryMetrics } from '../discovery/metrics.ts';
import { Registrar } from '../discovery/registrar.ts';
import type { Registration } from '../discovery/registry.ts';
import { type NodeEndpoints, servicesOf } from '../discovery/services.ts';
import type { ClusterConfig } from '../membership/config.ts';
import { firstAddress, meshAddress } from '../mesh/advertised-address.ts';
import type { Service } from '../../runtime/node/service.ts';

export interface NodeDiscoveryOptions {
  readonly config: Pick<ClusterConfig, 'discovery' | 'mesh' | 'node' | 'hostname'>;
  readonly listeners: NodeEndpoints['listeners'];
  readonly version: string;
  readonly clock: Clock;
  readonly environment: Environment;
  readonly log: Logger;
  readonly node: () => { readonly health: HealthReport; readonly isDraining: boolean };
}

export interface NodeDiscovery {
  /** A failing registry is only a warning, because a problem would mark the node as unhealthy. */
  warnings(): readonly NodeProblem[];
  readings(): ReadingsOf<typeof discoveryMetrics>;
  stop(): Promise<void>;
}

export function discoveryService(options: NodeDiscoveryOptions): Service {
  let running: NodeDiscovery | undefined;
  return {
    // Only now is the data directory locked, so a second process cannot remove the entries of the first.
    attach() {
      try {
        running = startDiscovery(options);
      } catch (error) {
        options.log.error({ err: error }, 'could not start service discovery');
      }
    },
    warnings: () => running?.warnings() ?? [],
    readings: () => running?.readings() ?? {},
    stop: async () => await running?.stop(),
  };
}

export function startDiscovery(options: NodeDiscoveryOptions): NodeDiscovery {
  const { config, clock, environment, log, node } = options;
  const keys = config.discovery;
  const urls = keys.url.map((url) => parseRegistryUrl(url)!);
  const endpoints = endpointsOf(options);
  const registrar = new Registrar({
    connection: new RegistryConnection(urls, { keys, clock, environment }),
    clock,
    log,
    ttlMs: keys.ttlMs,
    registration: () => registrationOf(options, endpoints),
    isDraining: () => node().isDraining,
  });
  registrar.start();
  const { kind } = urls[0]!;
  return {
    warnings() {
      const { error } = registrar.state;
      return error === null ? [] : [{ code: error.code, what: problemOf(error), cure: error.fix ?? 'see the log' }];
    },
    readings: () => ({
      ringpost_discovery_registered: [[kind, Number(registrar.state.isRegistered)]],
      ringpost_discovery_failures_total: [[kind, registrar.state.failures]],
    }),
    stop: () => registrar.stop(),
  };
}

function endpointsOf({ config, listeners }: NodeDiscoveryOptions): NodeEndpoints {
  const interfaceHost = firstAddress();
  return {
    meshAddress: meshAddress(config, () => interfaceHost),
    listeners,
    configuredHost: config.discovery.address,
    interfaceHost,
  };
}

function registrationOf({ config, version, node }: NodeDiscoveryOptions, endpoints: NodeEndpoints): Registration {
  const { id, region, zone } = config.node;
  const labels = Object.entries({ hostname: config.hostname, version, region, zone });
  const unmet = node().health.conditions.find(({ isMet }) => !isMet);
  return {
    node: id,
    labels: Object.fromEntries(labels.filter(([, value]) => value !== '')),
    services: servicesOf(endpoints, unmet === undefined ? null : `${unmet.name}: ${unmet.text}`),
  };
}
