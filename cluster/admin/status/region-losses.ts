/**
 * What the loss of each region would do to the cluster as it is now: whether mail still flows, and which accepted mail would be gone
 * if the region's disks never came back. Pure.
 *
 * It reads the actual voters, not the desired ones, and counts only those that are up and up to date. A node without a label may be
 * in any region, so it counts as lost with each of them.
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { Durability } from '../../membership/metadata/protocol.ts';
import { standbyStatusOf } from '../standby/standby-status.ts';
import { type ClusterFacts, isVoter, type ShardFact } from './facts.ts';
import type { Problem } from './problem.ts';

/** `defersMail`: all shards keep a quorum, but `copies.durability = regions` refuses changes in some. */
export type LossOutcome = 'survives' | 'defersMail' | 'stops';
/** `recent`: the mail that has not reached a replica or a standby in another region yet. `all`: some shard has no such copy. */
export type DataAtRisk = 'none' | 'recent' | 'all';

export interface RegionLoss {
  readonly region: string;
  readonly nodes: readonly NodeId[];
  readonly outcome: LossOutcome;
  /** Shards without a quorum afterwards. The metadata shard is not counted, but its loss also makes the outcome `stops`. */
  readonly stoppedShards: number;
  readonly deferringShards: number;
  readonly mailAtRisk: DataAtRisk;
  readonly text: string;
}

export interface RegionsStatus {
  readonly leaderRegion: string | null;
  readonly durability: Durability;
  readonly unlabelledNodes: readonly NodeId[];
  readonly losses: readonly RegionLoss[];
}

/** The cluster after the loss of one region. */
class Remainder {
  readonly #facts: ClusterFacts;
  readonly #regions: ReadonlyMap<NodeId, string>;
  readonly #living: ReadonlySet<NodeId>;
  readonly #hasStandbyCopy: boolean;

  constructor(facts: ClusterFacts, lost: string) {
    const left = facts.members.filter(({ region }) => region !== '' && region !== lost);
    const standby = standbyStatusOf(facts.report);
    this.#facts = facts;
    this.#regions = new Map(left.map(({ id, region }) => [id, region]));
    this.#living = new Set(left.filter(({ alive }) => alive).map(({ id }) => id));
    this.#hasStandbyCopy = standby.isComplete && standby.nodes.every(({ id }) => this.#regions.has(id));
  }

  /** True if the voters that remain are a majority, whether they are up or not. */
  hasVoters({ voters }: ShardFact): boolean {
    return voters !== null && 2 * voters.filter((node) => this.#regions.has(node)).length > voters.length;
  }

  isStopped(shard: ShardFact): boolean {
    const { voters, witness } = shard;
    const copies = this.#copies(shard).length;
    const votes = copies + Number(witness !== null && this.#living.has(witness));
    return voters === null || copies === 0 || 2 * votes <= voters.length || this.#losesOnlyDisk(shard);
  }

  isDeferring(shard: ShardFact): boolean {
    if (durabilityOf(this.#facts) !== 'regions' || this.isStopped(shard)) return false;
    return new Set(this.#copies(shard).map((node) => this.#regions.get(node))).size < 2;
  }

  mailAtRisk(shard: ShardFact): DataAtRisk {
    const voters = shard.voters ?? [];
    const outside = voters.filter((node) => this.#regions.has(node));
    if (outside.every((node) => node === shard.witness)) return this.#hasStandbyCopy ? 'recent' : 'all';
    if (durabilityOf(this.#facts) === 'regions') return 'none';
    // The lost nodes alone may have acknowledged a message if they are a majority.
    return 2 * outside.length < voters.length || this.#losesOnlyDisk(shard) ? 'recent' : 'none';
  }

  #copies({ voters, witness, catchingUp }: ShardFact): NodeId[] {
    return (voters ?? []).filter((node) => node !== witness && this.#living.has(node) && !catchingUp.includes(node));
  }

  #losesOnlyDisk({ isOnOneDisk, leader }: ShardFact): boolean {
    return isOnOneDisk && leader !== null && !this.#regions.has(leader);
  }
}

const durabilityOf = ({ report }: ClusterFacts): Durability => report.map?.durability ?? 'majority';

const votingRegions = ({ members }: ClusterFacts): string[] =>
  [...new Set(members.filter(isVoter).map(({ region }) => region))].filter((region) => region !== '').sort();

const votersIn = ({ members }: ClusterFacts, region: string): NodeId[] =>
  members.filter((member) => isVoter(member) && member.region === region).map(({ id }) => id);

/** Returns null if no voting node has a region. */
export function regionsStatusOf(facts: ClusterFacts): RegionsStatus | null {
  const regions = votingRegions(facts);
  if (regions.length === 0) return null;
  return {
    leaderRegion: facts.report.map?.leaderRegion ?? null,
    durability: durabilityOf(facts),
    unlabelledNodes: votersIn(facts, ''),
    losses: regions.map((region) => lossOf(facts, region)),
  };
}

function lossOf(facts: ClusterFacts, region: string): RegionLoss {
  const remainder = new Remainder(facts, region);
  const stoppedShards = facts.shards.filter((shard) => remainder.isStopped(shard)).length;
  const deferringShards = facts.shards.filter((shard) => remainder.isDeferring(shard)).length;
  const risks = new Set(facts.shards.map((shard) => remainder.mailAtRisk(shard)));
  const mailAtRisk = risks.has('all') ? 'all' : risks.has('recent') ? 'recent' : 'none';
  const stops = stoppedShards > 0 || remainder.isStopped(facts.metadata);
  const outcome = stops ? 'stops' : deferringShards > 0 ? 'defersMail' : 'survives';
  const loss = { region, nodes: votersIn(facts, region), outcome, stoppedShards, deferringShards, mailAtRisk } as const;
  return { ...loss, text: `loss of ${region}: ${serviceText(loss)} · ${riskTexts[mailAtRisk]}` };
}

const riskTexts: Readonly<Record<DataAtRisk, string>> = {
  none: 'no accepted data is lost',
  recent: 'data that has not reached another region yet can be lost',
  all: 'data that is in no backup can be lost',
};

function serviceText({ outcome, stoppedShards, deferringShards }: Omit<RegionLoss, 'text'>): string {
  if (outcome === 'survives') return 'service continues';
  if (outcome === 'defersMail') return `writes are deferred in ${formatPlural(deferringShards, 'shard')}`;
  if (stoppedShards === 0) return 'the membership cannot change';
  return `${formatPlural(stoppedShards, 'shard')} ${stoppedShards === 1 ? 'stops' : 'stop'}`;
}

/** The lines of the status screen, if the cluster has regions. */
export function regionLines(facts: ClusterFacts): string[] {
  const status = regionsStatusOf(facts);
  if (status === null) return [];
  const { leaderRegion, durability, unlabelledNodes, losses } = status;
  const unlabelled = `no region, so counted as lost with each: ${unlabelledNodes.join(' ')}`;
  return [
    `  regions   durability ${durability} · leaders in ${leaderRegion ?? 'any region'}`,
    ...[...losses.map(({ text }) => text), ...(unlabelledNodes.length === 0 ? [] : [unlabelled])].map(
      (line) => `            ${line}`,
    ),
  ];
}

/**
 * With voters in three regions an operator expects to survive the loss of any one. Reports the regions for which the replicas are not
 * placed that way. Nodes that are down have problems of their own.
 */
export function regionProblems(facts: ClusterFacts): Problem[] {
  const regions = votingRegions(facts);
  if (regions.length < 3) return [];
  const unlabelled = votersIn(facts, '');
  const cure =
    unlabelled.length > 0
      ? `set node.region on ${unlabelled.join(', ')} and restart`
      : 'wait until the replicas have moved; if "ringpost cluster shards" shows no progress, start the nodes that are down';
  return regions.flatMap((region): Problem[] => {
    const remainder = new Remainder(facts, region);
    const stopped = facts.shards.filter((shard) => shard.voters !== null && !remainder.hasVoters(shard));
    if (stopped.length === 0) return [];
    const text = `losing region ${region} would stop ${formatPlural(stopped.length, 'shard')}: the other regions have no quorum`;
    const shards = stopped.map(({ shard }) => shard);
    return [{ code: 'regionAtRisk', nodes: votersIn(facts, region), shards, text, cure }];
  });
}
