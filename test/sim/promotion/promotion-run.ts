/**
 * One seed of the mix `promotion`, or of `regionLoss`, in which the lost nodes are one region:
 *
 *     form, set up  ->  mail  ->  a majority is lost  ->  promote, cut off and repeated  ->  at rest  ->  new mail  ->  last check
 */
import { Edge } from '../clients/edge.ts';
import { setUp } from '../clients/setup.ts';
import { SmtpClient } from '../clients/smtp-client.ts';
import { formCluster, isIn, isWitness } from '../forming.ts';
import { whatIsMisplaced } from '../oracle/placement-check.ts';
import { checkReplicas, whatIsUnsettled } from '../oracle/replica-check.ts';
import { runPhase } from '../phase.ts';
import { setPolicy } from '../regions/policy.ts';
import { setUpRegions } from '../regions/region-run.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { checkMailboxes, checkNotices, sendNewMails, sendNotices } from './going-on.ts';
import { Interruptions } from './interruptions.ts';
import { KeptLedger } from './kept-ledger.ts';
import { loseMajority } from './loss.ts';
import { promote } from './operator.ts';
import { PromotableNodes } from './promotable-nodes.ts';

const phaseMsMax = 200_000;
/** The last check reads one page of each mailbox. */
const mailsMax = 500;
const lookMs = 100;

export class PromotionRun {
  readonly #world: SimWorld;
  readonly #dice: Dice;
  readonly #kept: KeptLedger;
  readonly #interruptions: Interruptions;
  readonly #nodes: PromotableNodes;
  #clients: Promise<unknown> = Promise.resolve();
  /** The nodes with mail that are left. */
  #heirs: readonly Machine[] = [];
  #awaited: string | null = null;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#dice = world.dice.split('promotion');
    this.#kept = new KeptLedger(world.plan.shardCount);
    this.#interruptions = new Interruptions(world);
    this.#nodes = new PromotableNodes(world, this.#interruptions, this.#kept);
  }

  async toTheEnd(): Promise<void> {
    await this.#phase('forming', () => this.#form());
    await this.#phase('the loss', () => this.#lose());
    await this.#phase('promotion', () => this.#promote());
    await this.#phase('going on', () => this.#goOn());
  }

  async #form(): Promise<void> {
    const world = this.#world;
    for (const machine of world.machines) world.start(machine);
    await setUp(world);
    await formCluster(world, world.newCore('form'));
    await this.#until(() => (world.machines.every(isIn) ? null : 'a node is on its way in'));
    if (world.plan.regions !== null) await setUpRegions(world);
    // In the other seeds copies may still be moving when the nodes are lost.
    if (this.#dice.chance(0.7)) await this.#until(() => whatIsMisplaced(world));
    world.isSetUp = true;
  }

  async #lose(): Promise<void> {
    const world = this.#world;
    const send = (name: string, isOver: () => boolean): Promise<void> =>
      new SmtpClient(world, new Edge(world, name), name).run(isOver);
    // Much has to be under way when the nodes die. After that one sender shows as much as many.
    this.#clients = Promise.all([
      ...Array.from({ length: world.plan.mix.smtpClients + 1 }, (_, i) => send(`s${i}`, () => this.#kept.isAfterLoss)),
      send('steady', () => world.isClosing || world.oracle.mails.size >= mailsMax),
    ]);
    await world.timeline.sleep(this.#dice.spread(50, 2_000));
    const left = await loseMajority(world);
    this.#kept.isAfterLoss = true;
    this.#interruptions.survivors = left;
    this.#heirs = left.filter((machine) => !isWitness(world, machine));
    world.count(`promotions of ${this.#heirs.length}`);
    await world.timeline.sleep(this.#dice.spread(300, 5_000));
    for (const machine of this.#heirs) this.#kept.lookAt(machine);
    if (world.plan.regions !== null && !this.#kept.isAllWhole) world.oracle.fail('a shard was lost with its region');
    // Leaps keep new mail from old UIDs, and cannot help with these (`cluster/admin/quorum-recovery/README.md`).
    for (const mailboxId of world.oracle.boxes.keys()) {
      if (!this.#kept.isForked(mailboxId)) continue;
      world.oracle.boxes.delete(mailboxId);
      world.count('mailboxes forked');
    }
  }

  /** On any node, and also when it has been ordered already: an operator whose command was cut off cannot know. */
  async #promote(): Promise<void> {
    const world = this.#world;
    const desk = { world, nodes: this.#nodes, interruptions: this.#interruptions, heirs: this.#heirs };
    while (this.#whatIsOpen() !== null) {
      const machine = this.#dice.pick(this.#heirs);
      const said = `promote on ${machine.id}: ${await promote(desk, machine)}`;
      world.note(said);
      this.#awaited = `${this.#whatIsOpen()}; ${whatIsUnsettled(world) ?? 'all shards are served'}; ${said}`;
      await world.timeline.sleep(this.#dice.spread(20, 2_000));
    }
  }

  async #goOn(): Promise<void> {
    const world = this.#world;
    // The surviving region accepts no mail until the operator lowers the level.
    if (world.plan.regions !== null) await setPolicy(world, { durability: 'majority' });
    world.isClosing = true;
    await this.#clients;
    await this.#rest();
    if (!this.#kept.isAllWhole) await this.#setUpAgain();
    const edge = new Edge(world, 'check');
    const newMails = await sendNewMails(world, edge);
    await sendNotices(world, edge);
    await this.#rest();
    checkReplicas(world);
    await checkMailboxes(world, edge, this.#kept, newMails);
    await checkNotices(world, edge);
  }

  /** As the command tells an operator who accepts a loss. A mailbox that is made anew counts its UIDs anew. */
  async #setUpAgain(): Promise<void> {
    const { boxes } = this.#world.oracle;
    this.#world.count('promotions with loss');
    for (const mailboxId of boxes.keys()) if (!this.#kept.isWhole(mailboxId)) boxes.delete(mailboxId);
    await setUp(this.#world, 'setup again');
  }

  /** Null: all survivors are of the new generation, by disk and by map, and nobody else is. */
  #whatIsOpen(): string | null {
    const { generation } = this.#nodes;
    const names = this.#heirs.map(({ id }) => id).join(' ');
    for (const machine of this.#heirs) {
      const { order, members } = this.#nodes.filesOf(machine);
      const map = machine.node?.cluster.membership.map;
      if (map?.generation !== generation || members.generation !== generation)
        return `${machine.id} is not in a new generation`;
      if (order !== null) return `${machine.id} has its order still`;
      const mapped = map.nodes.flatMap(({ id, state }) => (state === 'removed' ? [] : [id])).join(' ');
      if (mapped !== names) return `the map of ${machine.id} has ${mapped}, not ${names}`;
    }
    if (this.#interruptions.underWay > 0) return 'a fault is under way';
    const other = this.#world.machines.find((machine) => machine.hasJoined && !this.#heirs.includes(machine));
    return other === undefined ? null : `${other.id} was given up and runs`;
  }

  #rest(): Promise<void> {
    return this.#until(() => {
      const busy = this.#heirs.find(({ node }) => node?.isQuiet !== true);
      if (busy !== undefined) return `${busy.id} has work: ${JSON.stringify(busy.node?.work())}`;
      return whatIsUnsettled(this.#world) ?? whatIsMisplaced(this.#world);
    });
  }

  async #until(awaited: () => string | null): Promise<void> {
    do {
      await this.#world.timeline.sleep(lookMs);
      this.#awaited = awaited();
    } while (this.#awaited !== null);
  }

  async #phase(name: string, work: () => Promise<void>): Promise<void> {
    this.#awaited = null;
    if (this.#world.oracle.broken === null) await runPhase(this.#world, name, work(), phaseMsMax, () => this.#awaited);
  }
}
