/** Derives the rule of the region gate (`../replication/region-gate.ts`) from the cluster map. */
import { metadataShard } from '../../runtime/actor/shard.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import { regionOf } from '../membership/metadata/regions.ts';
import type { AboutNode } from '../membership/node-description.ts';
import type { DurabilityRule } from '../replication/region-gate.ts';

/** A replica counts for the region of its node in the map. Standby nodes and nodes without a label count for none. */
export function ruleOfMap(map: ClusterMap): DurabilityRule {
  if (map.durability !== 'regions') return { level: 'majority' };
  const counted = map.nodes.filter((node) => node.state !== 'removed' && node.isStandby !== true);
  const regions = new Map(counted.map((node) => [node.id, regionOf(map, node) || null]));
  return {
    level: 'regions',
    exemptShard: metadataShard(map.shardCount),
    regionOf: (node) => regions.get(node) ?? null,
  };
}

/** A node may lead shards while its replica of the map is being rebuilt. If it has a region, it must not assume `majority`. */
export function ruleWithoutMap({ region }: AboutNode, shardCount: number): DurabilityRule {
  return region === undefined ? { level: 'majority' } : { level: 'unknown', exemptShard: metadataShard(shardCount) };
}
