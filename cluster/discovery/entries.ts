/**
 * The entries of a node in etcd and ZooKeeper: one JSON object for each service, at `/NAME/SERVICE/NODE`.
 * These registries have no health state, so an entry exists only while its service is healthy.
 */
import { formatHostPort, parseHostPort } from '../../runtime/config/host-ports.ts';
import type { Registration } from './registry.ts';

export interface Entry {
  readonly path: string;
  /** Null if the entry must not exist. */
  readonly value: string | null;
}

export const servicePath = (name: string, service: string): string => `/${name}/${service}`;

export function entriesOf(name: string, { node, labels, services }: Registration): readonly Entry[] {
  return services.map(({ name: service, host, port, problem }) => ({
    path: `${servicePath(name, service)}/${node}`,
    value: problem === null ? JSON.stringify({ node, host, port, labels }) : null,
  }));
}

/** Returns `host:port` from the value of an entry, or null if the value is invalid. */
export function addressInEntry(value: string): string | null {
  const { host, port } = fieldsOf(parseJson(value));
  return validAddress(host, port);
}

export function validAddress(host: unknown, port: unknown): string | null {
  if (typeof host !== 'string' || typeof port !== 'number') return null;
  const parsed = parseHostPort(formatHostPort({ host, port }));
  return parsed === null ? null : formatHostPort(parsed);
}

/** Returns undefined for invalid JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Other programs write to a registry too, and proxies answer with HTML.
    return undefined;
  }
}

/** Returns the fields of an object, and no fields for any other value. */
export const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
