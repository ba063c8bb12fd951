/**
 * Nodes that can be promoted: the real `PromotionCoordinator` and `EvictionDetector` around each life, tied as `cluster/node/node-cluster.ts` ties them.
 *
 * Leaves to others: when a node is cut off (`interruptions.ts`), who asks for it (`operator.ts`).
 */
import { kinds } from '../../../app/kinds.ts';
import { EvictionDetector } from '../../../cluster/node/eviction-detector.ts';
import type { Identity } from '../../../cluster/identity/identity-files.ts';
import { rememberedOf } from '../../../cluster/identity/remembered-map.ts';
import type { PeerRefusal } from '../../../cluster/mesh/refusal-log.ts';
import { formatGeneration } from '../../../cluster/mesh/generation.ts';
import { MetadataClient } from '../../../cluster/membership/metadata-client.ts';
import { readPromotionOf } from '../../../cluster/admin/quorum-recovery/apply-promotion.ts';
import type { PromotionFiles } from '../../../cluster/admin/quorum-recovery/promotion-files.ts';
import { PromotionCoordinator } from '../../../cluster/admin/quorum-recovery/promotion-coordinator.ts';
import { groupCount } from '../../../runtime/actor/shard.ts';
import { isWitness } from '../forming.ts';
import { Oracle } from '../oracle/oracle.ts';
import { assembleNode, openNode } from '../../../library/simulator/assemble-node.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { NodePlace, SimNode } from '../../../library/simulator/sim-node.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { nature } from '../../../library/simulator/timeline.ts';
import type { Interruptions } from './interruptions.ts';
import type { KeptLedger } from './kept-ledger.ts';
import { SimFiles } from './sim-files.ts';

const noKeys = { key: '', certificate: '', caCertificate: '' };

export class PromotableNodes {
  /** The new one; null: no node has begun it yet. */
  generation: number | null = null;
  readonly #world: SimWorld;
  readonly #interruptions: Interruptions;
  readonly #kept: KeptLedger;
  /** Logs and maps go back in a promotion, so the new generation has a history of its own, under the same rules. */
  readonly #laterOracle: Oracle;
  readonly #files = new Map<Machine, SimFiles>();
  /** Of the last life of each. */
  readonly #parts = new Map<
    Machine,
    { readonly promotions: PromotionCoordinator; readonly disowning: EvictionDetector }
  >();

  constructor(world: SimWorld, interruptions: Interruptions, kept: KeptLedger) {
    this.#world = world;
    this.#interruptions = interruptions;
    this.#kept = kept;
    this.#laterOracle = new Oracle(world.oracle.fail);
    const ids = world.machines.map(({ id }) => id);
    for (let shard = 0; shard < groupCount(world.plan.shardCount); shard++) this.#laterOracle.raft.promoted(shard, ids);
    world.assembling = (machine, placeFor) => this.#assemble(machine, placeFor);
    const dice = world.dice.split('who dials');
    world.network.refused = (machine, of, theirs) => {
      // Whoever is dialled judges first: a node learns of a generation by the other's verdict or by its own.
      const hello = world.machines.find(({ id }) => id === of)?.node?.greeter.hello();
      const ours = hello !== undefined && dice.chance(0.5) ? machine.node!.greeter.judge(hello) : null;
      this.#refused(machine, { ...(ours ?? theirs), of, by: ours === null ? 'them' : 'us', atMs: 0, times: 1 });
    };
  }

  promotionsOf(machine: Machine): PromotionCoordinator {
    return this.#parts.get(machine)!.promotions;
  }

  filesOf(machine: Machine): SimFiles {
    const files = this.#files.get(machine) ?? new SimFiles(machine, this.#world.dice.split(`files ${machine.id}`));
    this.#files.set(machine, files);
    return files;
  }

  async #assemble(machine: Machine, placeFor: (oracle: Oracle) => NodePlace): Promise<SimNode> {
    const world = this.#world;
    const self = machine.id;
    const files = this.filesOf(machine).open(machine.life!.clock, (moment) =>
      this.#interruptions.reached(machine, moment),
    );
    const there = { ...this.filesOf(machine).members, ...noKeys };
    const { promotion, identity } = await readPromotionOf(files, there, { self, shardCount: world.plan.shardCount });
    const { generation } = identity;
    machine.nodesKnown = identity.nodes.map(({ id }) => id);
    const place = this.#watched(placeFor(this.#oracleOf(machine, generation)), files, identity);
    const opened = openNode(place);
    const { parts, cluster } = opened;
    const promotions = new PromotionCoordinator({
      parts,
      files,
      cluster,
      order: promotion,
      kinds: [...kinds.values()],
      identity: () => identity,
      generation: () => generation,
      lostMs: () => null,
      restart: () => void this.#restart(machine),
      log: { warn: (_fields, text) => world.note(`${self}: ${text}`) },
    });
    const disowning = new EvictionDetector({
      self,
      map: () => cluster.membership.map,
      remembered: () => identity.nodes,
      isLinked: (peer) => place.cluster.transport.isLinked(peer),
      turnedAway: () => cluster.turnedAway(),
      fatal: (error) => (isWitness(world, machine) ? this.#leaveBehind(machine) : parts.fatal(error)),
    });
    this.#parts.set(machine, { promotions, disowning });
    if (generation > there.generation) this.#interruptions.reached(machine, 'carries out');
    await promotions.carryOut();
    const node = assembleNode(place, opened, generation);
    if (generation > 1) this.#interruptions.reached(machine, 'goes on');
    void promotions.close(new MetadataClient(cluster.router, self, parts.random));
    return node;
  }

  #oracleOf({ id }: Machine, generation: number): Oracle {
    const { oracle } = this.#world;
    if (generation === 1) return oracle;
    this.generation ??= generation;
    if (generation !== this.generation)
      oracle.fail(
        `${id} begins generation ${formatGeneration(generation)} beside ${formatGeneration(this.generation)}`,
      );
    return this.#laterOracle;
  }

  /** Its entries are shown to the ledger, and its maps are written down. */
  #watched(place: NodePlace, files: PromotionFiles, identity: Identity): NodePlace {
    const mapChanged: NodePlace['cluster']['mapChanged'] = (map, desired) => {
      place.cluster.mapChanged(map, desired);
      void files.writeMembers(rememberedOf(map, identity, identity.generation));
    };
    const events = { ...place.events, ...this.#kept.watch(place.events) };
    return { ...place, events, cluster: { ...place.cluster, mapChanged } };
  }

  #refused(machine: Machine, refusal: PeerRefusal): void {
    const { promotions, disowning } = this.#parts.get(machine)!;
    if (!promotions.follows(refusal)) disowning.refused(refusal);
  }

  async #restart(machine: Machine): Promise<void> {
    const world = this.#world;
    const { life, node } = machine;
    await node!.cluster.handOver();
    await node!.host.drained();
    if (machine.life !== life) return;
    world.stop(machine, 1);
    const downMs = world.dice.split(`restart ${machine.id}`).spread(10, 1_000);
    world.timeline.after(downMs, nature, () => world.start(machine));
  }

  /** A witness is given up with the dead, and stops when it meets those who go on. */
  #leaveBehind(machine: Machine): void {
    this.#world.tell('witnesses left behind', `${machine.id}, the witness, is left behind and stops`);
    machine.hasJoined = false;
    this.#world.stop(machine, 1);
  }
}
