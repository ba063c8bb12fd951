/**
 * Drives a promotion on a running node: reports the plan, takes the order, applies it after the restart, and closes it once the
 * cluster map records it.
 *
 * Refusals are in `plan.ts`, the exchange with other nodes in `agreement.ts`, and the changes to the logs in `apply-promotion.ts`.
 */
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import type { LogParts } from '../../../runtime/actor/log.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import { formatTime } from '../../../runtime/cli/units.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { ClusterParts } from '../cluster-parts.ts';
import type { Identity, PromotionOrder } from '../../identity/identity-files.ts';
import type { LinkRefusal } from '../../mesh/codes.ts';
import { nextGeneration, ordinalOf } from '../../mesh/generation.ts';
import { isWitness, theCluster } from '../../membership/metadata/protocol.ts';
import type { MetadataClient } from '../../membership/metadata-client.ts';
import type { PromotionWish } from '../status/report.ts';
import { PromotionAgreement } from './agreement.ts';
import { type Promotion, standAlone, takeShare } from './apply-promotion.ts';
import { replicaFoundCorrupt, planChanged } from './codes.ts';
import { type Holdings, isLacking, keptOf } from './holdings.ts';
import { namedShards, planOf, type PromotionPlan, type PromotionUnderWay } from './plan.ts';
import type { PromotionFiles } from './promotion-files.ts';
import { decodeDivision } from './wire.ts';

export interface PromotionCoordinatorOptions {
  readonly parts: LogParts;
  readonly files: PromotionFiles;
  /** What this start has found on disk; null: nothing. */
  readonly order: Promotion | null;
  readonly identity: () => Identity;
  readonly kinds: Iterable<ActorKind>;
  readonly cluster: Pick<ClusterParts, 'host' | 'liveness' | 'calls' | 'membership'>;
  readonly lostMs: (node: NodeId) => number | null;
  readonly recoveryPointOf?: (shard: ShardId) => number | null;
  /** Of the cluster, now. */
  readonly generation: () => number;
  readonly restart: () => void;
  readonly log: Pick<Logger, 'warn'>;
}

/** Gives the answer to the operator time to leave before the restart. */
const restartAfterMs = 200;
const againMs = 500;

export class PromotionCoordinator {
  readonly #o: PromotionCoordinatorOptions;
  readonly #agreement: PromotionAgreement;
  /** What this start carries out, until it is closed. */
  #order: Promotion | null;
  #isStopped = false;
  #cancel: () => void = () => undefined;

  constructor(options: PromotionCoordinatorOptions) {
    this.#o = options;
    const { parts, files, order, cluster, restart, log } = options;
    const prepared = order?.isPrepared ? order : null;
    this.#order = prepared === null ? order : null;
    this.#agreement = new PromotionAgreement({
      ...parts,
      host: cluster.host,
      calls: cluster.calls,
      prepared,
      isAlive: (node) => cluster.liveness.isAlive(node),
      recoveryPointOf: options.recoveryPointOf,
      living: () => this.#living(),
      write: (written) => {
        // Closing the one before would delete this one.
        this.#order = null;
        return files.writeOrder(written);
      },
      halted: () =>
        log.warn(
          {},
          'this node serves no shards until "ringpost promote" finishes; if it was interrupted, run it again',
        ),
      restart: () => {
        if (!this.#isStopped) this.#cancel = parts.clock.after(restartAfterMs, restart);
      },
    });
  }

  /**
   * Unless only the plan is wanted, the surviving nodes restart in a new generation.
   * @throws {OperationError} `promotionRefused`, `promotionCutOff`
   */
  async asked(wish: PromotionWish): Promise<PromotionPlan | PromotionUnderWay> {
    const { self, random } = this.#o.parts;
    const order = this.#agreement.ordered ?? this.#order;
    if (order !== null) return { node: self, fellows: this.#fellowsOf(order), toGeneration: order.generation };
    const holdings = await this.#agreement.survey();
    const plan = this.#planOf(holdings, wish);
    if (wish.isDryRun) return plan;
    requireWished(plan, wish);
    const generation = nextGeneration(this.#o.generation(), random);
    if (plan.fellows.length === 0 && !plan.shards.some(isLacking)) await this.#agreement.order({ generation });
    else {
      const judge = (all: readonly Holdings[]): void => requireWished(this.#planOf(all, wish), wish);
      await this.#agreement.reach(generation, [self, ...plan.fellows], judge);
    }
    const { recoveryPointMs = null } = plan;
    if (recoveryPointMs !== null) {
      const text = `promotion: every write acknowledged before ${formatTime(recoveryPointMs)} is kept`;
      this.#o.log.warn({ recoveryPointMs }, text);
    }
    return plan;
  }

  /** @returns whether the other end has only gone ahead with a promotion that this node is part of: then this node restarts too */
  follows(refusal: LinkRefusal): boolean {
    const order = this.#agreement.decidedBy(refusal);
    if (order !== null) this.#agreement.order(order).catch(this.#o.parts.fatal);
    return order !== null;
  }

  /** Before the node hears anybody. @throws {OperationError} `promotionRefused`: a copy is not whole any more */
  async carryOut(): Promise<void> {
    const { parts, files, cluster, identity, kinds, log } = this.#o;
    const order = this.#order;
    if (order === null || order.isCarriedOut) return;
    const generation = ordinalOf(order.generation);
    const standing = { ...parts, host: cluster.host, kinds };
    if (order.division === undefined) {
      await this.#requireIntact();
      log.warn({ generation }, 'promotion: this node continues alone, and the other nodes are removed');
      await standAlone(standing);
    } else {
      const division = decodeDivision(order.division, parts.shardCount);
      const { survivors, sources } = division;
      const empty = sources.flatMap(({ isEmpty }, shard) => (isEmpty ? [shard] : []));
      log.warn(
        { generation, survivors, empty },
        'promotion: the surviving nodes continue, and the other nodes are removed',
      );
      await takeShare(standing, parts.self, division);
    }
    await files.writeMembers(identity());
  }

  /** The shards are served: the map is told, and when all who go on have come, the order is done with. */
  async close(commands: Pick<MetadataClient, 'ask'>): Promise<void> {
    const { parts, files, cluster, log } = this.#o;
    const order = this.#order;
    if (order === null) return;
    const { generation } = order;
    const survivors = this.#fellowsOf(order);
    let isTold = (cluster.membership.map?.generation ?? 0) >= generation;
    try {
      if (!isTold) await commands.ask(theCluster, { kind: 'promote', generation, survivors });
      isTold = true;
    } catch (err) {
      log.warn({ err }, 'could not record the promotion in the cluster map; retrying');
    }
    if (this.#isStopped || this.#order === null) return;
    const isRemoved = (node: NodeId): boolean =>
      cluster.membership.map?.nodes.find(({ id }) => id === node)?.state === 'removed';
    if (!isTold || !survivors.every((node) => cluster.calls.isLinked(node) || isRemoved(node))) {
      this.#cancel = parts.clock.after(againMs, () => void this.close(commands));
      return;
    }
    await files.removeOrder().catch((err: unknown) => {
      // The next start sees that it is carried out, and tries again.
      log.warn(
        { err },
        'could not delete promotion.json after the promotion; check the permissions of the data directory',
      );
    });
    this.#order = null;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #planOf(holdings: readonly Holdings[], wish: PromotionWish): PromotionPlan {
    const { parts, cluster, lostMs } = this.#o;
    const isAlive = (node: NodeId): boolean => cluster.liveness.isAlive(node);
    return planOf({ self: parts.self, map: cluster.membership.map, holdings, wish, isAlive, lostMs });
  }

  /** Also those that the map here, which may be old, does not know. A witness has nothing that could be missed. */
  #living(): readonly NodeId[] {
    const { liveness, membership } = this.#o.cluster;
    const witnesses = membership.map?.nodes.filter(isWitness).map(({ id }) => id) ?? [];
    const peers = liveness.peers().map(({ node }) => node);
    return peers.filter((node) => liveness.isAlive(node) && !witnesses.includes(node)).sort();
  }

  #fellowsOf({ division }: PromotionOrder): readonly NodeId[] {
    const { self, shardCount } = this.#o.parts;
    return division === undefined ? [] : decodeDivision(division, shardCount).survivors.filter((node) => node !== self);
  }

  /** What was whole when the operator asked may be found corrupt by this start. */
  async #requireIntact(): Promise<void> {
    const { self } = this.#o.parts;
    const lacking = this.#o.cluster.host.status().filter((group) => isLacking({ kept: keptOf(group, self) }));
    if (lacking.length === 0) return;
    await this.#o.files.removeOrder();
    throw replicaFoundCorrupt(lacking.length, namedShards(lacking.map(({ shard }) => shard)));
  }
}

function requireWished({ refusal, fellows }: PromotionPlan, wish: PromotionWish): void {
  if (refusal !== null) throw new OperationError({ ...refusal, transient: false });
  if (fellows.join() !== (wish.fellows ?? []).join()) throw planChanged();
}
