/** The mesh address that a node advertises to the others. */
import { networkInterfaces } from 'node:os';
import { formatHostPort } from '../../runtime/config/host-ports.ts';
import { isLoopback } from '../../runtime/config/loopback.ts';
import type { LoadedConfig } from '../../runtime/config/load.ts';
import type { MeshConfig } from './config.ts';

/**
 * `mesh.advertise`, else the first address of `mesh.listen`. Listening on all interfaces says no address: then it is that
 * of the first interface to a network. Null: the mesh is off.
 */
export function meshAddress({ mesh }: MeshConfig, ownAddress: () => string = firstAddress): string | null {
  if (mesh.advertise !== '') return mesh.advertise;
  const listener = mesh.listen.find(({ host }) => !isLoopback(host)) ?? mesh.listen[0];
  if (listener === undefined) return null;
  const isAll = listener.host === '::' || listener.host === '0.0.0.0';
  return formatHostPort({ host: isAll ? ownAddress() : listener.host, port: listener.port });
}

/** Whether `mesh.listen` has its default. The node then starts even if the port is taken. */
export function isDefaultMeshListen({ sources }: Pick<LoadedConfig, 'sources'>): boolean {
  const source = sources.get('mesh.listen');
  return source === undefined || source === 'default';
}

/** Returns the address of the first network interface. IPv4 is preferred, because the first IPv6 address is often temporary. */
export function firstAddress(): string {
  const all = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const outward = all.filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
  const found = outward.find(({ family }) => family === 'IPv4') ?? outward[0];
  return found?.address ?? '127.0.0.1';
}
