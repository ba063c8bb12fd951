/**
 * The part that the mix `tiering` adds to an ordinary run: an object store with faults, a mover on every node, clients that share
 * bodies, and faults that are aimed at the steps of an upload, a deletion and a recall.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Policy } from '../../../runtime/objects/tier/parts.ts';
import { Edge } from '../clients/edge.ts';
import { scheduleFaults } from '../faults.ts';
import type { FaultKind } from '../plan.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { runForkedCluster } from './forked-cluster.ts';
import { SharingClient } from './sharing-client.ts';
import { bucketUrl, type Request, SimBucket } from './sim-bucket.ts';
import { TierLedger } from './tier-ledger.ts';
import { type Call, TierNode } from './tier-node.ts';

type Step = Call | Request;

const aimedSteps: readonly Step[] = ['beginUpload', 'put', 'get', 'commitUpload', 'delete', 'deleted', 'recall'];
const aimedKinds: readonly FaultKind[] = ['kill', 'powerLoss', 'pause', 'partition'];
/** Above the numbers of the plan's faults and of a backup's. */
const firstAimedNumber = 2_000;
const checkEveryMs = 500;
const claimMsMax = 5_000;
const clusterId = 'sim';
/** A file of the operator, another cluster's object, and one of an earlier generation. */
const foreignNames = ['sim/1-k1/0/notes.txt', `other/1-k1/0/${'a'.repeat(26)}`, `sim/0-k1/0/${'a'.repeat(26)}`];
/** A crash leaves its node's probe behind. */
const isForeign = (name: string): boolean => foreignNames.includes(name) || name.startsWith(`${clusterId}/probe/`);

export class TieringRun {
  /** Why the objects are not at rest yet. */
  left: string | null = null;
  readonly #world: SimWorld;
  readonly #dice: Dice;
  readonly #bucket: SimBucket;
  readonly #ledger: TierLedger;
  readonly #clients: readonly SharingClient[];
  readonly #nodes = new Map<Machine, TierNode>();
  readonly #aimed: Set<Step>;
  readonly #owners: Edge;
  #hasForked = false;
  #policy: Policy | null = null;
  #isOver = false;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#dice = world.dice.split('tiering');
    const { clock } = new Edge(world, 'bucket');
    this.#bucket = new SimBucket(world, () => clock.nowMs());
    for (const name of foreignNames) this.#bucket.objects.set(name, { bytes: new Uint8Array(1), modifiedMs: 0 });
    this.#owners = new Edge(world, 'owners');
    this.#ledger = new TierLedger(world, this.#bucket);
    this.#clients = ['sharer1', 'sharer2'].map((name) => new SharingClient(world, name));
    this.#aimed = new Set(this.#dice.some(aimedSteps, 2));
  }

  started(machine: Machine): void {
    const world = this.#world;
    const { node, life } = machine;
    if (node === null || life === null) return;
    const dice = this.#dice.split(`${machine.id} ${life.number}`);
    const store = this.#bucket.clientOf(life, (request, name) => {
      if (request === 'delete') this.#ledger.deleting(name);
      if (!isForeign(name)) this.#reached(machine, request);
    });
    const tierNode = new TierNode({
      node,
      life,
      dice,
      store,
      name: machine.id,
      actors: this.#owners.core,
      policy: () => (this.#isOver || life.isOver ? null : this.#policy),
      wantsRecall: () => this.#policy?.url === '' || (!world.isClosing && dice.chance(0.25)),
      calling: (call) => this.#reached(machine, call),
      called: (call, shard) => {
        this.#ledger.noteApplied(node, shard);
        if (aimedSteps.includes(call)) world.count(`tiering: ${call}`);
      },
      count: (what, by) => world.count(what, by),
    });
    this.#nodes.set(machine, tierNode);
    tierNode
      .run(() => this.#isOver)
      .catch((error: unknown) => world.oracle.fail(`mover: ${error instanceof Error ? error.stack : String(error)}`));
  }

  async setUp(): Promise<void> {
    for (const client of this.#clients) await client.setUp();
  }

  async run(isOver: () => boolean): Promise<void> {
    void this.#watch();
    const clients = this.#clients.map((client) => client.run(isOver));
    await Promise.all([...clients, this.#bucket.misbehave(), this.#changeSettings(), this.#fork()]);
  }

  /** Waits until all is tiered, freed and cleaned up. Some runs then recall everything. */
  async settle(): Promise<void> {
    const world = this.#world;
    const policy = this.#drawPolicy();
    await this.#until(policy, policy.minBytes);
    if (this.#dice.chance(0.3)) {
      await this.#until({ ...policy, url: '' }, null);
      world.count('complete recalls');
    }
    this.#isOver = true;
    const lost = foreignNames.find((name) => !this.#bucket.objects.has(name));
    if (lost !== undefined) world.oracle.fail(`the foreign object ${lost} was deleted`);
    for (const client of this.#clients) await client.check();
  }

  async #until(policy: Policy, minBytes: number | null): Promise<void> {
    this.#setPolicy(policy);
    do {
      await this.#world.timeline.sleep(2 * checkEveryMs);
      this.left = (await this.#claim()) ?? this.#ledger.whatIsLeft(minBytes, isForeign);
    } while (this.left !== null);
  }

  /** In every third run, a copy of the cluster uses the bucket until the faults end. */
  async #fork(): Promise<void> {
    const world = this.#world;
    if (world.plan.seed % 3 !== 0) return;
    await world.timeline.sleep(this.#dice.between(0.3, 0.7) * world.plan.activeMs);
    this.#hasForked = true;
    world.note('a copy of the cluster starts');
    const deleting = (name: string): void => world.oracle.fail(`a copy of the cluster deleted ${name}`);
    await runForkedCluster(world, this.#bucket, this.#drawPolicy(), deleting);
  }

  /** Does what the operator does if a node reports a copy, and returns that problem. */
  async #claim(): Promise<string | null> {
    const running = [...this.#nodes].filter(([machine]) => machine.node !== null).map(([, node]) => node.ownership);
    const doubting = running.find((ownership) => ownership.problems().length > 0);
    if (doubting === undefined) return null;
    const { code } = doubting.problems()[0]!;
    if (!this.#hasForked) this.#world.oracle.fail(`a cluster without a copy reports ${code}`);

    const claimed = doubting.claim().catch((error: unknown) => {
      if (!(error instanceof OperationError)) throw error;
    });
    // The node may leave the cluster meanwhile, and then never answers.
    if (await Promise.race([claimed, this.#world.timeline.sleep(claimMsMax)]))
      this.#world.count('claims of the bucket');
    return code;
  }

  /** Tiering starts when mail already exists, and its limits change once more. */
  async #changeSettings(): Promise<void> {
    const { timeline, plan } = this.#world;
    for (const part of [0.2, 0.7]) {
      await timeline.sleep(this.#dice.between(0, part * plan.activeMs));
      this.#setPolicy(this.#drawPolicy());
    }
  }

  #drawPolicy(): Policy {
    const dice = this.#dice;
    const limits = { minBytes: dice.pick([1, 800, 1_400]), afterMs: dice.pick([0, 500]), graceMs: dice.pick([0, 500]) };
    return { clusterId, generation: 1, url: bucketUrl, bytesPerSecond: 0, ...limits };
  }

  #setPolicy(policy: Policy): void {
    this.#policy = policy;
    this.#world.note(`tiering: ${JSON.stringify(policy)}`);
    for (const { mover } of this.#nodes.values()) mover.settingsChanged();
  }

  async #watch(): Promise<void> {
    const { timeline, oracle } = this.#world;
    while (!this.#isOver) {
      await timeline.sleep(checkEveryMs);
      const broken = this.#ledger.whatIsBroken();
      if (broken !== null) return oracle.fail(broken);
    }
  }

  /** Hits the mover's own node, before or after the step takes effect. */
  #reached(machine: Machine, step: Step): void {
    const world = this.#world;
    const dice = this.#dice;
    if (world.isClosing || !this.#aimed.has(step) || dice.chance(0.5)) return;
    this.#aimed.delete(step);
    const fault = {
      number: firstAimedNumber + this.#aimed.size,
      kind: world.machines.length === 1 ? 'powerLoss' : dice.pick(aimedKinds),
      atMs: 0,
      forMs: dice.spread(100, 4_000),
      machine: world.machines.indexOf(machine),
      size: dice.fraction(),
      isInWrite: false,
    } as const;
    world.count(`fault at ${step}`);
    scheduleFaults(world, [fault], world.nowMs + dice.spread(0.1, 40), { restartEdge: () => undefined });
  }
}
