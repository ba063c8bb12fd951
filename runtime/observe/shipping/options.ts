/** What the core passes to the log thread for shipping. This file loads no shipping code. */
import type { Environment } from '../../config/schema.ts';
import { type OtlpKeys, type OtlpTarget, otlpTarget } from '../tracing/otlp-target.ts';
import type { ShippingKeys } from './config.ts';
import { isRehearsal } from '../../node/rehearsal.ts';

const destinationNames = ['otlp', 'elasticsearch', 'splunk', 'syslog'] as const;
export type DestinationName = (typeof destinationNames)[number];

/** RFC 5424 §6.2.1. */
export const syslogFacilities = {
  user: 1,
  mail: 2,
  daemon: 3,
  local0: 16,
  local1: 17,
  local2: 18,
  local3: 19,
  local4: 20,
  local5: 21,
  local6: 22,
  local7: 23,
} as const;

/** Plain data. */
export interface ShippingOptions {
  readonly destinations: readonly DestinationName[];
  readonly keys: ShippingKeys;
  readonly node: string;
  readonly hostname: string;
  readonly version: string;
  /** Null unless logs go to OTLP. */
  readonly otlp: OtlpTarget | null;
}

interface ShippingSources {
  readonly log: ShippingKeys;
  readonly telemetry: { readonly otlp: OtlpKeys };
  readonly node: { readonly id: string };
  readonly hostname: string;
}

export function activeDestinations(config: ShippingSources, environment: Environment): DestinationName[] {
  if (isRehearsal()) return [];
  const hasOtlp = otlpLogTarget(config, environment).target !== null;
  return destinationNames.filter((name) => (name === 'otlp' ? hasOtlp : config.log[name].url !== ''));
}

/** Returns null if the node has no log destination. */
export function shippingOptions(
  config: ShippingSources,
  version: string,
  environment: Environment,
): ShippingOptions | null {
  const { log: keys, node, hostname } = config;
  const otlp = otlpLogTarget(config, environment).target;
  const destinations = activeDestinations(config, environment);
  return destinations.length === 0 ? null : { destinations, keys, node: node.id, hostname, version, otlp };
}

/** An endpoint alone sends no logs, because they hold mail addresses and platforms set OTEL_* variables for every program. */
export function otlpLogTarget(
  { log, telemetry }: Pick<ShippingSources, 'log' | 'telemetry'>,
  environment: Environment,
): ReturnType<typeof otlpTarget> {
  if (!log.otlp.enabled) return { target: null, warnings: [] };
  const found = otlpTarget(telemetry.otlp, environment, 'logs');
  if (found.target !== null || found.warnings.length > 0) return found;
  const why = 'telemetry.otlp.endpoint is empty, or an OTEL_* variable turns the export off';
  return { target: null, warnings: [`log.otlp.enabled is set, but no logs are exported: ${why}.`] };
}

/** Returns the host without the brackets of an IPv6 address. */
export const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');
