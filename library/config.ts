/** The configuration keys of a node that an application starts with `startNode`. */
import { peerGroupConfig } from '../cluster/admin/peer-group/config.ts';
import { discoveryConfig } from '../cluster/discovery/config.ts';
import { memberConfig } from '../cluster/membership/config.ts';
import { meshConfig } from '../cluster/mesh/config.ts';
import { type ConfigSchema, schemaOfParts } from '../runtime/config/load.ts';
import type { ConfigOf } from '../runtime/config/schema.ts';
import { dnsConfig, nodeConfig, storeConfig } from '../runtime/node/config.ts';
import { telemetryConfig } from '../runtime/observe/tracing/config.ts';
import { scrubConfig } from '../runtime/store/scrub/config.ts';
import { watchdogConfig } from '../runtime/watchdog/config.ts';
import { operationsConfig } from './operations/config.ts';

export const parts = [
  nodeConfig,
  memberConfig,
  dnsConfig,
  meshConfig,
  peerGroupConfig,
  discoveryConfig,
  storeConfig,
  scrubConfig,
  watchdogConfig,
  telemetryConfig,
  operationsConfig,
] as const;

export type LibraryConfig = ConfigOf<typeof parts>;

export const configSchema: ConfigSchema<LibraryConfig> = schemaOfParts(parts);
