/** Cluster maps in a few words. */
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { feature } from '../../../cluster/membership/metadata/features.ts';
import type {
  ClusterMap,
  MovedCopy,
  NodeRecord,
  NodeRole,
  NodeState,
} from '../../../cluster/membership/metadata/protocol.ts';

export interface NodeWords {
  readonly id: string;
  readonly state?: NodeState;
  readonly role?: NodeRole;
  readonly isStarted?: boolean;
  readonly region?: string;
  readonly zone?: string;
  readonly host?: string;
  readonly isAbsent?: boolean;
  readonly isRoomLow?: boolean;
  readonly place?: string;
}

export interface MapWords {
  readonly nodes: readonly (string | NodeWords)[];
  readonly shardCount?: number;
  readonly replicas?: number;
  readonly version?: number;
  readonly generation?: number;
  readonly leaderRegion?: string;
  /** `0 n1 n2`: the copy of shard 0 that n1 should have is to be at n2. */
  readonly moves?: readonly string[];
}

export function mapOf({
  nodes,
  shardCount = 16,
  replicas = 3,
  version = 1,
  generation = 1,
  leaderRegion,
  moves,
}: MapWords): ClusterMap {
  const records = nodes.map((node) => recordOf(typeof node === 'string' ? { id: node } : node));
  return {
    clusterId: 'c',
    generation,
    shardCount,
    replicas,
    version,
    caCertificate: '',
    nodes: records.sort((a, b) => (a.id < b.id ? -1 : 1)),
    ...(records.some(({ region }) => region !== undefined) ? { features: [feature.regions] } : {}),
    ...(leaderRegion === undefined ? {} : { leaderRegion }),
    ...(moves === undefined ? {} : { moves: moves.map(moveOf) }),
  };
}

/** `a1 a2 b1 w! c1?`: the letter is the region. `!` marks a witness, `?` an absent node, and `u` a node without a region. */
export function inRegions(words: string): NodeWords[] {
  return words.split(' ').map((word) => ({
    id: word.replace(/[!?]/g, ''),
    ...(word.startsWith('u') ? {} : { region: word[0]! }),
    ...(word.includes('!') ? { role: 'witness' } : {}),
    isAbsent: word.includes('?'),
  }));
}

function moveOf(words: string): MovedCopy {
  const [shard, from, to] = words.split(' ');
  return { shard: shardId(Number(shard)), from: nodeId(from!), to: nodeId(to!) };
}

function recordOf(words: NodeWords): NodeRecord {
  const { id, state = 'member', isStarted = true, zone = '', host = '', isAbsent = false, place, role } = words;
  const started = { incarnation: 1, mark: { number: 1, nonce: id }, atMs: 0, version: '1' };
  return {
    id: nodeId(id),
    ...(role === undefined ? {} : { role }),
    ...(words.region === undefined ? {} : { region: words.region }),
    state,
    zone,
    host,
    address: `${id}.example.org:2600`,
    keyHash: '',
    certificate: '',
    admittedMs: 0,
    started: isStarted ? started : null,
    ...(words.isRoomLow === true ? { isRoomLow: true } : {}),
    ...(isAbsent ? { absentSinceMs: 1 } : {}),
    ...(place === undefined ? {} : { place }),
  };
}
