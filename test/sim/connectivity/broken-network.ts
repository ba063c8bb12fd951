/**
 * A simulated cluster with dead nodes, cut links and ports that are closed in one direction, whose nodes answer `cluster status`.
 *
 * The simulated network has no dialling, so this file plays the attempts and knocks, and gives their outcomes to the mesh's `Contact`.
 */
import { clusterApi } from '../../../cluster/admin/api.ts';
import type { ClusterReport } from '../../../cluster/admin/status/report.ts';
import { StatusReporter } from '../../../cluster/admin/status/status-reporter.ts';
import { clusterActor } from '../../../cluster/membership/metadata/cluster-actor.ts';
import { featuresOfProgram } from '../../../cluster/membership/metadata/features.ts';
import { Contact } from '../../../cluster/mesh/contact.ts';
import type { DialOutcome } from '../../../cluster/mesh/dial-attempt.ts';
import type { LinkView } from '../../../cluster/mesh/link-view.ts';
import { assembleNode, openNode } from '../../../library/simulator/assemble-node.ts';
import { ClusterWorld } from '../../../library/simulator/cluster-world.ts';
import { simClusterId } from '../../../library/simulator/greeter.ts';
import type { Life, Machine } from '../../../library/simulator/machine.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { type Boot, drawMachine } from '../../../library/simulator/world.ts';
import { clusterPort } from '../../../runtime/node/cluster-port.ts';

export const obstacles = ['refused', 'timedOut', 'unresolved', 'noRoute'] as const;
type Obstacle = (typeof obstacles)[number];

const shardCount = 6;
const duties = { keepsMail: true, takesMail: false, hostname: '' };

export const addressOf = ({ id }: Machine): string => `${id}:4700`;

export class BrokenNetwork extends ClusterWorld {
  /** Both are keyed by `from to`. */
  readonly #closed = new Map<string, Obstacle>();
  readonly #contacts = new Map<string, Contact>();

  constructor(seed: number, nodes: number) {
    const machines = Array.from({ length: nodes }, (_, i) => drawMachine(new Dice(`machine ${seed} ${i}`), i, false));
    super({ seed, machines, shardCount, features: featuresOfProgram([clusterActor]), duties }, null);
  }

  /** Only the node with the smaller name dials, so the other direction carries nothing but knocks. */
  close(from: Machine, to: Machine, obstacle: Obstacle): void {
    this.#closed.set(`${from.id} ${to.id}`, obstacle);
    if (from.id > to.id) return;
    this.network.cut(from, to);
    this.network.cut(to, from);
    this.network.reset(from, to);
  }

  /** Returns why `from` cannot connect to `to`, or null if it can. */
  obstacle(from: Machine, to: Machine): Obstacle | null {
    return this.#closed.get(`${from.id} ${to.id}`) ?? (to.isUp ? null : to.hasPower ? 'refused' : 'timedOut');
  }

  isLinked(a: Machine, b: Machine): boolean {
    return a.isUp && b.isUp && (a.id < b.id ? this.obstacle(a, b) : this.obstacle(b, a)) === null;
  }

  /** Lets every node dial or knock at its missing peers once a second. */
  async keepTrying(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left--) {
      for (const from of this.machines.filter(({ isUp }) => isUp)) {
        for (const to of this.machines) if (to !== from && !this.isLinked(from, to)) this.#attempt(from, to);
      }
      await this.timeline.sleep(1_000);
    }
  }

  reportAt({ node }: Machine): Promise<ClusterReport> {
    return clusterApi.report.call(node!.target);
  }

  #attempt(from: Machine, to: Machine): void {
    const cause = this.obstacle(from, to);
    const outcome: DialOutcome =
      cause === null
        ? { kind: 'answered', note: this.#contact(to, from).knocked(false) }
        : cause === 'refused'
          ? { kind: 'nobodyListens' }
          : { kind: 'failed', reason: cause, cause };
    this.#contact(from, to).attempted(addressOf(to), outcome, true);
  }

  #contact(at: Machine, of: Machine): Contact {
    const key = `${at.id} ${of.id}`;
    if (!this.#contacts.has(key)) this.#contacts.set(key, new Contact(at.life!.clock));
    return this.#contacts.get(key)!;
  }

  protected run(machine: Machine, life: Life, boot: Boot): void {
    const place = this.placeOf(machine, life, boot, new Map([[clusterActor.kind, clusterActor]]));
    const opened = openNode(place);
    const own = { clock: life.clock, self: machine.id, version: 'sim', incarnation: boot.marks.incarnation };
    const reporter = new StatusReporter({
      ...own,
      meshAddress: () => addressOf(machine),
      clusterId: simClusterId,
      shardCount,
    });
    const linkTo = (peer: Machine) =>
      ({
        node: peer.id,
        isLinked: this.isLinked(machine, peer),
        contact: this.#contact(machine, peer).view,
      }) as LinkView;
    reporter.of(opened.cluster, { links: () => this.machines.map(linkTo), refusals: () => [] }, { table: () => [] });

    const inspections = new Map([
      clusterApi.report.handledBy(() => {
        const map = opened.cluster.membership.map!;
        reporter.mapChanged(map);
        return reporter.report(map);
      }),
      clusterApi.ledGroups.handledBy((which) => reporter.ledHere(which === 'lacking')),
      clusterPort.nodeProblems.handledBy(() => []),
    ]);
    machine.node = assembleNode({ ...place, attach: () => ({ inspections }) }, opened);
  }
}
