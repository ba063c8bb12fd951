/** The configuration with which a node of a fixed group runs. */
import { holdsNode, readDataHeader } from '../../../runtime/store/data-directory.ts';
import type { GroupConfig } from './config.ts';

/** A replacement has the configuration of its predecessor and another name. The peers are also seeds. */
export function asGroupMember<Config extends GroupConfig>(config: Config): Config {
  const { data, node, mesh, join } = config;
  const id = holdsNode(data) ? readDataHeader(data).nodeId : node.id;
  const seeds = [...mesh.seeds, ...join.peers.filter((peer) => peer !== join.self)];
  return { ...config, node: { ...node, id }, mesh: { ...mesh, seeds } };
}
