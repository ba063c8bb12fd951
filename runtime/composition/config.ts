/**
 * All configuration keys of a node, collected from the subsystems in the order in which `ringpost config describe` prints them.
 * Importing this file has no side effects.
 */
import { courierConfig } from '../../actors/courier/config.ts';
import { balancerConfig, limitsConfig } from '../../actors/edge/config.ts';
import { httpConfig } from '../../actors/edge/http/config.ts';
import { imapConfig } from '../../actors/edge/imap/config.ts';
import { manageSieveConfig } from '../../actors/edge/managesieve/config.ts';
import { pop3Config } from '../../actors/edge/pop3/config.ts';
import { smtpConfig, submissionConfig } from '../../actors/edge/smtp/config.ts';
import { discoveryConfig } from '../../cluster/discovery/config.ts';
import { memberConfig } from '../../cluster/membership/config.ts';
import { meshConfig } from '../../cluster/mesh/config.ts';
import { type ConfigSchema, schemaOfParts } from '../config/load.ts';
import type { ConfigOf } from '../config/schema.ts';
import { dnsConfig, logConfig, nodeConfig, storeConfig, tlsConfig } from '../node/config.ts';
import { shippingConfig } from '../observe/shipping/config.ts';
import { telemetryConfig } from '../observe/tracing/config.ts';
import { scrubConfig } from '../store/scrub/config.ts';

const parts = [
  nodeConfig,
  memberConfig,
  smtpConfig,
  submissionConfig,
  imapConfig,
  pop3Config,
  manageSieveConfig,
  dnsConfig,
  courierConfig,
  httpConfig,
  balancerConfig,
  meshConfig,
  discoveryConfig,
  limitsConfig,
  tlsConfig,
  logConfig,
  shippingConfig,
  telemetryConfig,
  storeConfig,
  scrubConfig,
] as const;

export type Config = ConfigOf<typeof parts>;

export const configSchema: ConfigSchema<Config> = schemaOfParts(parts);
