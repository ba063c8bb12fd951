/**
 * All configuration keys of a node, collected from the subsystems in the order in which `ringpost config describe` prints them.
 * Importing this file has no side effects.
 */
import type { AskListener } from '../cluster/node/twin-watch.ts';
import { clientServicesOf, type NodeOffer } from '../actors/base/config/client-services.ts';
import { courierConfig } from '../actors/base/config/courier.ts';
import { balancerConfig, limitsConfig, ownOriginOf } from '../actors/base/config/config.ts';
import { httpConfig } from '../actors/base/config/http.ts';
import { imapConfig } from '../actors/base/config/imap.ts';
import { manageSieveConfig } from '../actors/base/config/managesieve.ts';
import { mailDnsConfig, mailLogConfig, mailNodeConfig } from '../actors/base/config/node.ts';
import { pop3Config } from '../actors/base/config/pop3.ts';
import { smtpConfig, submissionConfig } from '../actors/base/config/smtp.ts';
import { peerGroupConfig } from '../cluster/admin/peer-group/config.ts';
import { discoveryConfig } from '../cluster/discovery/config.ts';
import { memberConfig } from '../cluster/membership/config.ts';
import type { AnnouncedListeners } from '../cluster/membership/node-description.ts';
import { meshConfig } from '../cluster/mesh/config.ts';
import { type ConfigSchema, schemaOfParts } from '../runtime/config/load.ts';
import type { ConfigOf } from '../runtime/config/schema.ts';
import { httpClientConfig } from '../runtime/http/config.ts';
import { dnsConfig, logConfig, nodeConfig, storeConfig, tlsConfig } from '../runtime/node/config.ts';
import { s3Config } from '../runtime/objects/s3/config.ts';
import { shippingConfig } from '../runtime/observe/shipping/config.ts';
import { telemetryConfig } from '../runtime/observe/tracing/config.ts';
import { scrubConfig } from '../runtime/store/scrub/config.ts';
import { watchdogConfig } from '../runtime/watchdog/config.ts';

const parts = [
  nodeConfig,
  mailNodeConfig,
  memberConfig,
  peerGroupConfig,
  smtpConfig,
  submissionConfig,
  imapConfig,
  pop3Config,
  manageSieveConfig,
  dnsConfig,
  mailDnsConfig,
  courierConfig,
  httpConfig,
  httpClientConfig,
  balancerConfig,
  meshConfig,
  discoveryConfig,
  limitsConfig,
  tlsConfig,
  logConfig,
  mailLogConfig,
  shippingConfig,
  telemetryConfig,
  storeConfig,
  scrubConfig,
  watchdogConfig,
  s3Config,
] as const;

export type Config = ConfigOf<typeof parts>;

export const configSchema: ConfigSchema<Config> = schemaOfParts(parts);

/** Loads the SMTP client only for a node that has moved. */
export const askListener: AskListener = async (...given) =>
  await (await import('../actors/edge/smtp/twin-question.ts')).askTwinBySmtp(...given);

export function announcedListeners(config: Config): AnnouncedListeners {
  const { smtp, http, https, courier } = config;
  const offer: NodeOffer = {
    services: clientServicesOf(config),
    origin: ownOriginOf(config),
    sourceAddresses: courier.sources.map(({ address }) => address),
    hasDnsCommand: config.dns.providerCommand !== '',
  };
  return { inbound: smtp.listen, http: http.listen, https: https.listen, offer };
}
