/** Decides which services a node registers, and at which addresses. */
import { parseHostPort } from '../../runtime/config/host-ports.ts';
import type { Listener } from '../../runtime/config/listeners.ts';
import { isLoopback } from '../../runtime/config/loopback.ts';
import { meshService, type Service } from './registry.ts';

export interface NodeEndpoints {
  /** The advertised `host:port`, or null if the mesh is off. */
  readonly meshAddress: string | null;
  /** The client listeners by configuration key, such as `smtp.listen`. */
  readonly listeners: ReadonlyMap<string, readonly Pick<Listener, 'host' | 'port'>[]>;
  /** The value of `discovery.address`. */
  readonly configuredHost: string;
  /** The address of the first network interface. */
  readonly interfaceHost: string;
}

/** @param problem the reason why the node is not ready, or null */
export function servicesOf(endpoints: NodeEndpoints, problem: string | null): readonly Service[] {
  const { listeners, configuredHost, interfaceHost } = endpoints;
  const mesh = parseHostPort(endpoints.meshAddress ?? '');
  const isLocalCluster = mesh === null || isLoopback(mesh.host);
  const hostOf = (host: string): string => {
    if (isLoopback(host)) return host;
    if (configuredHost !== '') return configuredHost;
    if (host !== '::' && host !== '0.0.0.0') return host;
    return isLocalCluster ? interfaceHost : mesh.host;
  };
  const forClients = [...listeners].flatMap(([key, all]): Service[] => {
    const fixed = all.filter(({ port }) => port !== 0);
    // Other machines would take a loopback address for their own.
    const listener = fixed.find(({ host }) => !isLoopback(host)) ?? (isLocalCluster ? fixed[0] : undefined);
    if (listener === undefined) return [];
    return [{ name: key.replace(/\.listen$/, ''), host: hostOf(listener.host), port: listener.port, problem }];
  });
  // The mesh is healthy even if the node is not ready: nodes must find each other before they can have a quorum.
  return mesh === null ? forClients : [{ name: meshService, ...mesh, problem: null }, ...forClients];
}
