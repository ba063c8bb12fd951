/**
 * The part of a running node in a fixed group: it admits empty peers, and holds back writes and readiness until its replicas exist.
 *
 * Guarantees: a member is removed only after this node has reached an empty node at that member's address, and only if the checks of
 * `ringpost remove` pass. It is removed before its successor joins, so no shard ever needs the vote of a half-built node.
 * Leaves to others: the join itself (`../../identity/join-endpoint.ts`), and building the replicas (`../../placement/`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { errorData, OperationError } from '../../../runtime/base/errors.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { waitAtMost } from '../../../runtime/base/waiting.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { Environment } from '../../../runtime/config/schema.ts';
import type { Service } from '../../../runtime/node/service.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { readIfThere, replaceFile } from '../../identity/identity-files.ts';
import type { ClusterMap, NodeRecord } from '../../membership/metadata/protocol.ts';
import type { Join } from '../../mesh/mesh-listener.ts';
import { clusterApi } from '../api.ts';
import { type ClusterFacts, factsOf } from '../status/facts.ts';
import { peerNotReached, peerQuorumLost, peerRunning } from './codes.ts';
import type { GroupConfig } from './config.ts';
import { askPeer, type PeerAnswer, peerEndpoint, type PeerRequest, readSecret } from './protocol.ts';

export interface GroupMemberOptions {
  readonly config: GroupConfig;
  readonly environment: Environment;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Reads the cluster map from its leader. @throws {OperationError} */
  readonly latestMap: () => Promise<ClusterMap | null>;
  /** Whether a quorum has recorded this start of the node. */
  readonly isAccepted: () => boolean;
  /** Makes the node unready for this reason, or ready with null. */
  readonly holdReadiness: (reason: string | null) => void;
  /** Makes the shards that this node leads refuse changes while they have fewer voters. */
  readonly requireVoters: (count: number) => void;
}

/** Holds the number of voters that the group once reached. Later starts then wait only for a quorum, as after a quorum recovery. */
const formedName = 'group-formed.txt';
const votersMax = 3;
const checkEveryMs = 1_000;
const tokenLifeMs = 2 * 60_000;
/** Well below the time that the caller waits for an answer. */
const quorumMsMax = 10_000;
const nameCharactersMax = 32;

export class GroupMember implements Service {
  readonly endpoint: Join;
  /** True if this node had its replicas in an earlier run. */
  readonly isFormed: boolean;
  readonly #o: GroupMemberOptions;
  readonly #run: string;
  #clusterId = '';
  #core: CoreApi | undefined;
  #cancel = (): void => undefined;
  #isStopped = false;

  private constructor(options: GroupMemberOptions, isFormed: boolean) {
    this.#o = options;
    this.isFormed = isFormed;
    this.#run = randomText(options.random, 26);
    this.endpoint = peerEndpoint(options.environment, (request) => this.#answer(request));
  }

  static async open(options: GroupMemberOptions): Promise<GroupMember> {
    const { config, environment, log } = options;
    // A member needs the secret only to admit others, so it starts without one.
    await readSecret(environment).catch((error: unknown) =>
      log.warn({ code: errorData(error).code }, `empty peers cannot join through this node: ${errorData(error).text}`),
    );
    const reached = Number(await readIfThere(`${config.data}/${formedName}`));
    return new GroupMember(options, reached >= votersWanted(config.join.peers));
  }

  attach({ directory }: Parameters<NonNullable<Service['attach']>>[0]): void {
    this.#clusterId = directory.header.clusterId;
    if (this.isFormed) return this.#o.holdReadiness('this node has not reached a quorum since its start');
    this.#o.requireVoters(votersWanted(this.#o.config.join.peers));
    this.#o.holdReadiness('this node has not checked its replicas yet');
  }

  start(core: CoreApi): void {
    this.#core = core;
    if (this.isFormed) this.#awaitQuorum();
    else void this.#check(core);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel();
  }

  /** A node that starts cut off must not look ready, or a rollout would stop the next one. */
  #awaitQuorum(): void {
    if (this.#o.isAccepted()) this.#o.holdReadiness(null);
    else this.#cancel = this.#o.clock.after(checkEveryMs, () => this.#awaitQuorum());
  }

  async #check(core: CoreApi): Promise<void> {
    const { config, clock, log, holdReadiness, requireVoters } = this.#o;
    const { peers } = config.join;
    try {
      const lack = replicasLacking(factsOf(await clusterApi.report.call(core)), peers);
      if (this.#isStopped) return;
      if (lack === null) {
        await replaceFile(config.data, formedName, `${votersWanted(peers)}\n`, 0o644);
        requireVoters(1);
        log.info({}, 'the group of peers has formed, and this node has its replicas');
        return holdReadiness(null);
      }
      holdReadiness(lack);
    } catch (error) {
      holdReadiness(`this node cannot check its replicas: ${errorData(error).text}`);
    }
    if (!this.#isStopped) this.#cancel = clock.after(checkEveryMs, () => void this.#check(core));
  }

  async #answer(request: PeerRequest): Promise<PeerAnswer> {
    const { self, peers } = this.#o.config.join;
    const core = this.#isStopped ? undefined : this.#core;
    // A node that cannot admit others yet must still prevent them from founding.
    const state = core === undefined ? 'joining' : 'member';
    const own = { state, self, peers, run: this.#run, clusterId: this.#clusterId, keyHash: '' } as const;
    if (request.kind === 'state' || core === undefined) return own;
    try {
      return { ...own, ...(await this.#admit(core, request)) };
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      return { ...own, refusal: error.data };
    }
  }

  async #admit(core: CoreApi, request: Exclude<PeerRequest, { kind: 'state' }>): Promise<Pick<PeerAnswer, 'ticket'>> {
    const { environment, clock, log, latestMap } = this.#o;
    const { kind, self: address, run, name } = request;
    // The map is read first. A node that joins at this address after the call below is then not taken for a lost one.
    const map = await waitAtMost(clock, quorumMsMax, latestMap()).catch((error: unknown) => {
      if (error instanceof OperationError) return null;
      throw error;
    });
    if (map === null) throw peerQuorumLost();
    const there = await askPeer(address, { kind: 'state' }, await readSecret(environment), clock);
    if ('why' in there) throw peerNotReached(address, there.why);
    if (there.run !== run) throw peerNotReached(address, 'another node answers there');
    for (const { id: node } of predecessorsOf(map.nodes, address, there.keyHash)) {
      const order = { kind: 'remove', node, isForced: false, acceptsFewerReplicas: true } as const;
      const { plan } = await clusterApi.orderMembers
        .call(core, { order, isPlan: kind === 'token' })
        .catch((error: unknown) => {
          throw errorData(error).code === 'nodeLives' ? peerRunning(node, address) : error;
        });
      if (kind === 'vacate')
        log.warn(
          { peer: node, warnings: plan.warnings },
          `removed ${node}, because an empty node now runs at ${address}`,
        );
    }
    if (kind === 'vacate') return {};
    const { token } = await clusterApi.createJoinToken.call(core, { expiresInMs: tokenLifeMs });
    return { ticket: { token, name: nameFor(map.nodes, name, there.keyHash) } };
  }
}

const votersWanted = (peers: readonly string[]): number => Math.min(votersMax, peers.length);

type Known = Pick<NodeRecord, 'id' | 'state' | 'address' | 'keyHash'>;

/** The record with the key of the new node is that of its own interrupted join. */
export const predecessorsOf = (nodes: readonly Known[], address: string, keyHash: string): readonly Known[] =>
  nodes.filter((node) => node.state !== 'removed' && node.address === address && node.keyHash !== keyHash);

/** Returns the name of an interrupted join, or else the first of `usual`, `usual-2`, `usual-3`… that was never used. */
export function nameFor(nodes: readonly Known[], usual: string, keyHash: string): string {
  const own = nodes.find((node) => node.keyHash === keyHash);
  if (own !== undefined) return own.id;
  for (let count = 1; ; count++) {
    const suffix = count === 1 ? '' : `-${count}`;
    const name = usual.slice(suffix.length - nameCharactersMax).replace(/^-+/, '') + suffix;
    if (!nodes.some(({ id }) => id === name)) return name;
  }
}

/** Returns why this node is not ready yet, or null. */
export function replicasLacking({ report, shards, metadata }: ClusterFacts, peers: readonly string[]): string | null {
  // A node that is only linked does not count: the desired replicas include it once the map has its start.
  const started = report.map?.nodes.filter((node) => node.state !== 'removed' && node.started !== null) ?? [];
  const self = report.self.id;
  if (!started.some(({ id }) => id === self)) return 'the cluster has not recorded the start of this node yet';
  const isComplete = started.length >= peers.length;
  const absent = isComplete ? [] : peers.filter((peer) => !started.some(({ address }) => address === peer));
  const lacking = [...shards, metadata].filter(({ voters, desired, catchingUp }) => {
    if (voters === null || desired === null) return true;
    if (desired.includes(self) && (!voters.includes(self) || catchingUp.includes(self))) return true;
    // Edge and standby nodes do not vote, so a complete group can have fewer voters than peers.
    const wanted = Math.min(votersWanted(peers), isComplete ? desired.length : votersMax);
    return voters.filter((voter) => started.some(({ id }) => id === voter)).length < wanted;
  });
  if (lacking.length === 0) return null;
  const awaited = absent.length === 0 ? '' : `; waiting for ${absent.join(', ')} to join`;
  const count = lacking.filter((group) => group !== metadata).length;
  return `replicas are still missing for ${count === 0 ? 'the cluster map' : formatPlural(count, 'shard')}${awaited}`;
}
