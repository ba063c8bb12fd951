/**
 * The world of one seed: machines, the ways between them, and who watches. It has no will of its own: clients
 * (`clients/`) and faults (`faults.ts`) make things happen.
 */
import { kinds } from '../../../app/kinds.ts';
import { accounts } from '../../../actors/directory/account/protocol.ts';
import { addresses } from '../../../actors/directory/address/protocol.ts';
import { localDomains } from '../../../actors/directory/local-domain/protocol.ts';
import { clusterSettings } from '../../../actors/base/settings/protocol.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { InvariantError } from '../../../runtime/base/invariant.ts';
import type { Configuration } from '../../../cluster/raft/protocol.ts';
import { nodeId, type ShardId } from '../../../runtime/base/ids.ts';
import { limits as usualLimits } from '../../../runtime/base/limits.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import { MemoryDisk } from '../../../runtime/store/memory-store.ts';
import { ClientNet } from '../../../library/simulator/client-net.ts';
import { newProbe } from '../clients/probe-actor.ts';
import { SimCore } from '../clients/sim-core.ts';
import { isTooLate, misread } from '../earlier-program.ts';
import { Oracle } from '../oracle/oracle.ts';
import type { Plan } from '../plan.ts';
import { aboutOf, beginFormed, configuring, foundingOf, isWitness } from '../forming.ts';
import { assembleNode, openNode } from '../../../library/simulator/assemble-node.ts';
import type { Life, Machine } from '../../../library/simulator/machine.ts';
import type { ClusterPlace, NodePlace, SimNode } from '../../../library/simulator/sim-node.ts';
import { nature } from '../../../library/simulator/timeline.ts';
import type { AppendedEntry } from '../../../library/simulator/watched-log.ts';
import { type Boot, freeBytesMin, World } from '../../../library/simulator/world.ts';
import { RoleWatch } from './role-watch.ts';

const mailKinds = [...kinds];
/** As `app/main.ts` has them. */
const hintedKinds = [clusterSettings.kind, addresses.kind, accounts.kind, localDomains.kind];

export class SimWorld extends World {
  readonly plan: Plan;
  readonly net: ClientNet;
  readonly oracle: Oracle;
  /** A node that finds damage may say so and stop, while there is some. */
  damagedRows = 0;
  /** How far a clock was put forward, by a fault or in the end. */
  clocksSetByMs = 0;
  /** Nodes that are about to join, or to be replaced. */
  joining = 0;
  /** Clients and faults come only then; and they are over. */
  isSetUp = false;
  isClosing = false;
  /** Told of each start of a node; and of a node that the others do not let in any more. */
  started: (machine: Machine) => void = () => undefined;
  turnedAway: (machine: Machine) => void = () => undefined;
  /** A node that leaves has stopped, and the others know that it has gone, or it goes on at its next start. */
  gone: (machine: Machine, isKnown: boolean) => void = () => undefined;
  /** Called for each entry that a leader appends. */
  appended: (node: SimNode, shard: ShardId, entry: AppendedEntry) => void = () => undefined;
  /** Called each time the client of a mailbox has finished a command and updated its ledger. */
  readonly mailboxWatchers: ((mailboxId: string) => void)[] = [];
  /** Another way to put a node together, which may take its time and says which oracle watches the node's logs. */
  assembling: ((machine: Machine, placeFor: (oracle: Oracle) => NodePlace) => Promise<SimNode>) | null = null;

  constructor(plan: Plan, print: ((line: string) => void) | null) {
    super(plan, print);
    this.plan = plan;
    this.net = new ClientNet(this.timeline, this.dice.split('client net'));
    this.oracle = new Oracle((text) => this.trace.note(this.timeline.nowMs, `BROKEN ${text}`));
    beginFormed(this);
    this.oracle.raft.hasWitness = plan.forming === 'mapless' || plan.witness !== null;
    if (plan.regions !== null) {
      const { labels, roundTripMs } = plan.regions;
      // A machine that joins again has a new name.
      const regionOf = (node: string): string | undefined => labels[this.machines.findIndex(({ id }) => id === node)];
      this.network.distanceMs = (from, to) => (regionOf(from) === regionOf(to) ? 0 : roundTripMs / 2);
    }
    this.network.linking = (a, b) => this.#linking(a, b);
    this.network.refused = (machine, by, { code, text }) => {
      this.note(`${machine.id} is turned away by ${by}: ${code}`);
      if (code === 'nodeRemoved' && machine.node?.cluster.turnedAway() === true) return;
      const isForGood = code === 'diskOlder' || code === 'nodeRemoved';
      if (isForGood && machine.life !== null)
        this.stopped(machine, machine.life, new OperationError({ code, transient: false, text }));
    };
  }

  fail(what: string, error: unknown): void {
    this.oracle.fail(`${what}: ${describe(error)}`);
  }

  protected async run(machine: Machine, life: Life, own: Boot): Promise<void> {
    if (life.isOver) return;
    const placeFor = (oracle: Oracle): NodePlace => this.#place(machine, life, own, oracle);
    const atOnce = (place: NodePlace): SimNode => assembleNode(place, openNode(place));
    const node = this.assembling === null ? atOnce(placeFor(this.oracle)) : await this.assembling(machine, placeFor);
    // It may have found something wrong on the way.
    if (life.isOver as boolean) return;
    machine.node = node;
    this.started(machine);
  }

  #place(machine: Machine, life: Life, own: Boot, oracle: Oracle): NodePlace {
    const { plan } = this;
    const probe = newProbe();
    return {
      ...own,
      id: machine.id,
      kinds: new Map([...mailKinds, [probe.kind, probe]]),
      hintedKinds,
      clock: life.clock,
      hardware: machine.hardware,
      shardCount: plan.shardCount,
      limits: { ...usualLimits, ...plan.limits },
      freeBytesMin,
      cluster: this.#cluster(machine, life, oracle),
      events: {
        fatal: (error) => this.stopped(machine, life, error),
        bug: (what, error) => this.#bug(machine, what, error),
        appended: (shard, term, index, writeSet) => {
          if (life.isOver) return;
          oracle.shards.appended(machine.id, shard, term, index, writeSet);
          if (machine.node !== null) this.appended(machine.node, shard, { term, index, writeSet });
          const wrong = misread(this, machine.node?.cluster.membership.map ?? null, writeSet);
          if (wrong !== null) oracle.fail(`shard ${shard}, entry ${index}: ${wrong}`);
        },
        committed: (shard, index) => {
          if (life.isOver) return;
          this.trace.number(index);
          oracle.shards.committed(machine.id, shard, index, machine.node!.log.term(shard));
        },
        served: (shard, term, committed) => {
          if (!life.isOver) oracle.shards.served(machine.id, life.number, shard, term, committed);
        },
        lost: () => undefined,
      },
    };
  }

  override stop(machine: Machine, luck: number, isSilent = false): void {
    const { life } = machine;
    if (life === null) return;
    this.countWays(machine);
    super.stop(machine, luck, isSilent);
    this.net.died(life);
  }

  /** How what was asked of this life found its way. */
  countWays({ node }: Machine): void {
    if (node === null || this.machines.length === 1) return;
    const { served, forwarded, relayed, redirected } = node.cluster.router.stats;
    this.count('calls of peers served', served);
    this.count('calls forwarded', forwarded);
    this.count('calls relayed', relayed);
    this.count('calls redirected', redirected);
  }

  /** An empty machine under another name. */
  rename(machine: Machine): void {
    machine.id = nodeId(`${machine.id}x`);
    machine.disk.rows = new MemoryDisk();
    machine.hasOldDisk = false;
    machine.isLeaving = false;
    machine.isConfigured = false;
    machine.nodesKnown = [];
  }

  /** As the last leader of `termMin` or later has it; null: there is none. A change that is under way may still be undone. */
  configurationOf(shard: ShardId, termMin = 0): Configuration | null {
    let term = termMin;
    let found: Configuration | null = null;
    for (const { node } of this.machines) {
      const status = node?.host.statusOf(shard);
      if (status === undefined || status.role !== 'leader' || status.term < term) continue;
      term = status.term;
      found = status.configuration;
    }
    return found;
  }

  /** A worker of an edge, with command ids of its own. */
  newCore(name: string, isFaithful = false): SimCore {
    return new SimCore({
      name,
      timeline: this.timeline,
      net: this.net,
      machines: this.machines,
      dice: this.dice.split(`core ${name}`),
      shardCount: this.plan.shardCount,
      attemptMs: this.plan.attemptMs,
      isFaithful,
      answered: (ref, command, answer) => this.oracle.answered(ref, command, answer),
    });
  }

  #cluster(machine: Machine, life: Life, { raft, maps }: Oracle): ClusterPlace {
    const { forming, batchesKept, awayTimes, checkpointRows } = this.plan;
    const watch = new RoleWatch({
      transport: this.network.transportOf(machine, life),
      looked: (status) => raft.looked(machine.id, status, () => this.network.isCutOff(machine)),
      sent: (to, messages, status) => raft.sent(machine.id, to, messages, status),
      counted: (what, by) => this.count(what, by),
    });
    return {
      transport: watch.transport(),
      about: aboutOf(this, machine),
      known: machine.nodesKnown,
      found: foundingOf(this, machine),
      configurationOf: configuring(this, machine),
      isWitness: isWitness(this, machine),
      isMapless: forming === 'mapless',
      host: { batchesKept, awayBatchesKept: awayTimes * batchesKept, checkpointRows },
      repairAfterMs: this.plan.repairAfterMs,
      // As the program does it: first its sessions end, then it says that it has gone.
      movedOff: () => void machine.node?.cluster.handOver(),
      gone: (isKnown) => {
        if (!life.isOver) this.gone(machine, isKnown);
      },
      mapChanged: (map, desired) => {
        if (life.isOver) return;
        machine.nodesKnown = map.nodes.filter(({ state }) => state !== 'removed').map(({ id }) => id);
        this.trace.number(map.version);
        maps.told(machine.id, life.number, map, desired);
      },
      opened(host) {
        raft.started(machine.id, host.status(), machine);
        watch.begin(host);
      },
      counted: (what, by) => this.count(what, by),
    };
  }

  /** One whose disk was put back is let in by nobody who remembers more. */
  #linking(a: Machine, b: Machine): void {
    for (const [old, other] of [
      [a, b],
      [b, a],
    ] as const) {
      if (old.hasOldDisk && other.node?.cluster.membership.map != null)
        this.oracle.fail(`${old.id} has an older disk, and ${other.id} lets it in`);
    }
  }

  protected stopped(machine: Machine, life: Life, error: unknown): void {
    if (life.isOver) return;
    const text = error instanceof Error ? error.message : String(error);
    this.note(`${machine.id} stops: ${text}`);
    // It was killed right after it had said that it has gone.
    if (machine.isLeaving && codeOf(error) === 'nodeRemoved') return this.gone(machine, true);
    const isAllowed = this.#isExpected(machine, error);
    if (!isAllowed) this.oracle.fail(`${machine.id} stopped: ${describe(error)}`);
    this.stop(machine, 0.5);
    if (machine.hasOldDisk && codeOf(error) === 'diskOlder') {
      machine.hasJoined = false;
      return this.turnedAway(machine);
    }
    this.timeline.after(this.dice.split(`up ${machine.id} ${machine.lives}`).spread(100, 3_000), nature, () => {
      this.start(machine);
    });
  }

  #isExpected(machine: Machine, error: unknown): boolean {
    const code = codeOf(error);
    if (code === 'storeFailed' || (code === 'diskOlder' && machine.hasOldDisk)) return true;
    // All are there from the start, and one may say so before it was admitted.
    if (code === 'nodeUnknown' && !this.isSetUp) return true;
    if (code === 'featureMissing' && isTooLate(this, machine)) return true;
    if (this.damagedRows === 0) return false;
    if (error instanceof CorruptRowError) return true;
    return !(error instanceof InvariantError);
  }

  #bug(machine: Machine, what: string, error: unknown): void {
    // A timer that meets it tries again, as a client does.
    if (this.damagedRows > 0 && (error instanceof CorruptRowError || codeOf(error) === 'rowDamaged')) return;
    this.oracle.fail(`${machine.id}: ${what}: ${describe(error)}`);
  }
}

const codeOf = (error: unknown): unknown => (error as { readonly code?: unknown }).code;

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const lines = (error.stack ?? '').split('\n').filter((line) => /\/(app|runtime|actors|cluster)\//.test(line));
  const at = lines
    .slice(0, 5)
    .map((line) => line.trim().replace(/^at (.*) \(?.*\/((app|runtime|actors|cluster)\/.*?)\)?$/, '$1 $2'));
  return [error.message, ...at].join(' <- ');
}
