/** What each kind of fault does, and how it ends. A row a kind: to add one, add it to `plan.ts` and here. */
import { groupCount } from '../../runtime/actor/shard.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { keyspace, type RowKey, rowKey, below } from '../../runtime/store/keys.ts';
import type { Fault, FaultKind } from './plan.ts';
import { upgrade } from './earlier-program.ts';
import { join } from './forming.ts';
import { dieForGood, leave } from './leaving.ts';
import { changeMembers } from './membership.ts';
import { changeLayout, moveCopies } from './moving.ts';
import { putBackOldDisk } from './old-disk.ts';
import { fillSuddenly } from './sudden-full.ts';
import type { Flip } from '../../library/simulator/disk.ts';
import type { LinkQuality } from '../../library/simulator/link-quality.ts';
import { cutAll, die, machineFaults, names, seconds } from '../../library/simulator/machine-faults.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import type { SimWorld } from './world/sim-world.ts';
import { starve } from '../../library/simulator/starvation.ts';
import { nature } from '../../library/simulator/timeline.ts';

const lastUpgradeMs = 100;

/** Who else can be hurt. */
export interface Victims {
  /** A worker of an edge crashes, and another takes its place. */
  restartEdge(size: number): void;
}

type CarryOut = (world: SimWorld, machine: Machine, fault: Fault, victims: Victims) => void;

const carryOut: Readonly<Record<FaultKind, CarryOut>> = {
  ...machineFaults,

  slow(world, machine, { forMs, size }) {
    machine.slowness = 2 + 60 * size;
    world.tell('slow', `${machine.id} is ${machine.slowness.toFixed(0)} times slower for ${seconds(forMs)}`);
    world.timeline.after(forMs, nature, () => {
      machine.slowness = 1;
    });
  },

  stall(world, machine, { forMs }) {
    machine.disk.stalledUntilMs = world.nowMs + forMs;
    world.tell('stall', `the disk of ${machine.id} hangs for ${seconds(forMs)}`);
  },

  eio(world, machine) {
    if (!machine.isUp) return;
    machine.disk.failsNext = true;
    world.tell('eio', `the next transaction of ${machine.id} fails with EIO`);
  },

  full(world, machine, { forMs, size }) {
    machine.disk.setRoom(Math.round(size * 500_000));
    world.tell('full', `the disk of ${machine.id} is nearly full for ${seconds(forMs)}`);
    world.timeline.after(forMs, nature, () => machine.disk.setRoom(null));
  },

  suddenFull: fillSuddenly,

  jump(world, machine, { size, forMs }) {
    // Seconds, hours as with a wrong time zone, or years as with an empty battery.
    const choice = Math.round(size * 1_000);
    const byMs = Math.round((size - 0.4) * [40_000, 12_000_000, 100_000_000_000][choice % 3]!);
    setClock(world, machine, machine.hardware.skewMs + byMs);
    world.tell('jump', `the wall clock of ${machine.id} jumps by ${seconds(byMs)}`);
    if (choice % 2 === 0) world.timeline.after(forMs, nature, () => setClock(world, machine, 0));
  },

  skew(world, machine) {
    world.tell('skew', `the clocks are wrong from the start: ${world.machines.map(wrongness).join(', ')}`);
    void machine;
  },

  flip(world, machine, fault) {
    // Half of them hit the end of the log of a machine that is down, where entries lie that are nowhere else on it.
    if (fault.isInWrite && machine.isUp) die(world, machine, { ...fault, forMs: fault.forMs / 4 }, 'kill', 0.5);
    const key = someRow(world, machine, fault);
    const flip = key === null ? null : machine.disk.flip(key, world.dice.split(`flip ${fault.number}`));
    if (flip === null) return;
    world.damagedRows++;
    if (flip.key.startsWith(keyspace.log)) machine.hasRottenLog = true;
    world.tell(
      'flip',
      `a bit of a row in '${flip.key.charAt(0)}' of ${machine.id} is wrong for ${seconds(fault.forMs)}`,
    );
    world.timeline.after(fault.forMs, nature, () => repair(world, machine, flip));
  },

  edgeRestart(world, _machine, { size }, victims) {
    world.tell('edgeRestart', 'a worker of an edge crashes');
    victims.restartEdge(size);
  },

  replyLoss(world, _machine, { forMs, size }) {
    world.net.lossPart = 0.05 + 0.5 * size;
    world.tell('replyLoss', `${(100 * world.net.lossPart).toFixed(0)} % of all answers are lost for ${seconds(forMs)}`);
    world.timeline.after(forMs, nature, () => {
      world.net.lossPart = 0;
    });
  },

  blink(world, machine, { forMs }) {
    if (!machine.isUp) return;
    // Without a word, and back before anybody misses it.
    world.tell('blink', `${machine.id} is without power for ${seconds(forMs)}`);
    world.stop(machine, 0.5, true);
    world.timeline.after(forMs, nature, () => world.start(machine));
  },

  nap(world, _machine, fault) {
    const leader = someLeader(world);
    if (leader === undefined) return;
    const { forMs } = fault;
    leader.pausedUntilMs = Math.max(leader.pausedUntilMs, world.nowMs + forMs);
    const others = world.machines.filter((other) => other !== leader);
    const ways = others.flatMap((other) => [[leader, other] as const, [other, leader] as const]);
    cutAll(world, ways, { ...fault, forMs: forMs + 1_000 });
    world.tell('nap', `${leader.id}, which leads, is paused for ${seconds(forMs)}, and cut off for a second longer`);
  },

  lostVote(world, _machine, fault) {
    const leader = someLeader(world);
    if (leader === undefined) return;
    world.tell('lostVote', `whoever votes next loses power right then, and its candidate is cut off`);
    die(world, leader, { ...fault, forMs: fault.forMs / 3 }, 'kill', 0.5);
    world.oracle.raft.onVote = (voter, candidate) => {
      world.oracle.raft.onVote = null;
      world.timeline.after(0, nature, () => loseVote(world, fault, voter, candidate));
    };
  },

  linkReset(world, machine, { number }) {
    const other = world.dice.split(`peer ${number}`).pick(world.machines.filter((each) => each !== machine));
    if (world.network.reset(machine, other))
      world.tell('linkReset', `the link of ${machine.id} and ${other.id} breaks`);
  },

  latency(world, _machine, { forMs, size }) {
    world.network.extraDelayMs = 5 + 300 * size;
    world.tell('latency', `every frame takes ${world.network.extraDelayMs.toFixed(0)} ms more for ${seconds(forMs)}`);
    world.timeline.after(forMs, nature, () => {
      world.network.extraDelayMs = 0;
    });
  },

  slowLinks: (world, machine, fault) =>
    degrade(world, machine, fault, { roundTripMs: 100 + 900 * fault.size, lossPart: 0 }),

  packetLoss(world, machine, fault) {
    const lossPart = world.dice.split(`loss ${fault.number}`).between(0.01, 0.08);
    degrade(world, machine, fault, { roundTripMs: 400 * fault.size, lossPart });
  },

  starvation(world, machine, fault) {
    const dice = world.dice.split(`starvation ${fault.number}`);
    const starved = dice.chance(0.5) ? world.machines : [machine];
    const starvation = { cpuPart: 0.15, waitMsMax: 100 + 1_400 * fault.size };
    for (const each of starved) starve(world.timeline, each, starvation, dice.split(each.id));
    world.tell('starvation', `CPU starvation on ${names(starved)} for ${seconds(fault.forMs)}`);
    world.timeline.after(fault.forMs, nature, () => {
      for (const each of starved) if (each.starvation === starvation) each.starvation = null;
    });
  },

  clog(world, machine, fault) {
    const others = world.machines.filter((other) => other !== machine);
    for (const other of others) world.network.cut(machine, other);
    world.tell('clog', `what ${machine.id} sends is clogged for ${seconds(fault.forMs)}`);
    world.timeline.after(fault.forMs, nature, () => {
      for (const other of others) world.network.heal(machine, other, false);
    });
  },

  transfer(world, machine, { number }) {
    const { node } = machine;
    if (node === null) return;
    const dice = world.dice.split(`transfer ${number}`);
    for (const { shard, role, configuration } of node.host.status()) {
      if (role !== 'leader') continue;
      const others = configuration.voters.filter((id) => id !== machine.id);
      if (others.length === 0) continue;
      const to = dice.pick(others);
      node.host.transfer(shard, to, () => undefined);
      world.tell('transfer', `${machine.id} gives shard ${shard} to ${to}`);
    }
  },

  membership(world, machine, { number }) {
    const dice = world.dice.split(`membership ${number}`);
    if (world.plan.forming === 'mapless') return void changeMembers(world, dice);
    if (machine.hasJoined) return;
    world.tell('membership', `${machine.id} joins`);
    join(world, machine, dice);
  },

  leave: (world, machine) => goes(world, machine, leave(world, machine)),

  removal: (world, machine, fault) => goes(world, machine, dieForGood(world, machine, fault)),

  layout(world) {
    changeLayout(world).catch((error: unknown) => world.oracle.fail(`changing the layout: ${String(error)}`));
  },

  move(world, _machine, fault) {
    moveCopies(world, fault).catch((error: unknown) => world.oracle.fail(`moving copies: ${String(error)}`));
  },

  drain(world, machine, { forMs }) {
    const { life, node } = machine;
    if (node === null) return;
    world.tell('drain', `${machine.id} is drained for ${seconds(forMs)}`);
    node.cluster.liveness.stepAside('it is drained');
    world.timeline.after(forMs, nature, () => {
      if (machine.life === life) node.cluster.liveness.stepAside(null);
    });
  },

  upgrade: (world, machine, { forMs }) => upgrade(world, machine, forMs),

  oldDisk(world, machine, { forMs, number }) {
    putBackOldDisk(world, machine, forMs, world.dice.split(`old disk ${number}`)).catch((error: unknown) => {
      world.oracle.fail(`putting back an old disk: ${String(error)}`);
    });
  },
};

/** Degrades the links of one machine, or all links. */
function degrade(world: SimWorld, machine: Machine, { kind, number, forMs }: Fault, quality: LinkQuality): void {
  const machines = world.dice.split(`links ${number}`).chance(0.5) ? world.machines : [machine];
  const effect = `a round trip of ${quality.roundTripMs.toFixed(0)} ms and ${(100 * quality.lossPart).toFixed(0)} % loss`;
  world.tell(kind, `the links of ${names(machines)} have ${effect} for ${seconds(forMs)}`);
  world.timeline.after(forMs, nature, world.network.degrade(machines, quality));
}

function goes(world: SimWorld, { id }: Machine, going: Promise<void>): void {
  going.catch((error: unknown) => world.oracle.fail(`the way out of ${id}: ${String(error)}`));
}

function setClock(world: SimWorld, { hardware }: Machine, skewMs: number): void {
  // A small step back delays timers by up to twice its size.
  world.clocksSetByMs = Math.max(world.clocksSetByMs, 2 * Math.abs(skewMs - hardware.skewMs));
  hardware.skewMs = skewMs;
}

export function scheduleFaults(world: SimWorld, faults: readonly Fault[], fromMs: number, victims: Victims): void {
  for (const fault of faults) {
    world.timeline.at(fromMs + fault.atMs, nature, () => {
      carryOut[fault.kind](world, world.machines[fault.machine]!, fault, victims);
    });
  }
}

/** The end of all faults, whatever was still going on. */
export function healAll(world: SimWorld): void {
  world.note('all is healed');
  world.net.lossPart = 0;
  world.oracle.raft.onVote = null;
  world.network.healAll();
  for (const machine of world.machines) {
    setClock(world, machine, 0);
    machine.pausedUntilMs = 0;
    if (machine.life !== null) world.timeline.hurry(machine.life);
    machine.node?.cluster.liveness.stepAside(null);
    machine.slowness = 1;
    machine.starvation = null;
    machine.disk.onWrite = null;
    machine.disk.failsNext = false;
    machine.disk.setRoom(null);
    // What all can do is awaited by some: a node that leaves is told so only then that it may go.
    upgrade(world, machine, lastUpgradeMs);
  }
}

const someLeader = (world: SimWorld): Machine | undefined =>
  world.machines.find(({ node }) => node?.host.status().some(({ isServed }) => isServed));

function loseVote(world: SimWorld, fault: Fault, voter: NodeId, candidate: NodeId): void {
  const to = world.machines.find(({ id }) => id === candidate);
  const from = world.machines.find(({ id }) => id === voter);
  if (to === undefined || from === undefined) return;
  const others = world.machines.filter((other) => other !== to);
  const ways = others.flatMap((other) => [[to, other] as const, [other, to] as const]);
  cutAll(world, ways, fault);
  world.note(`${voter} has voted for ${candidate}, which is cut off`);
  die(world, from, { ...fault, forMs: 30 + 0.1 * fault.forMs * fault.size }, 'powerLoss', 0);
}

/** Rows of all sorts, the rare ones as often as the many. */
function someRow(world: SimWorld, machine: Machine, { number }: Fault): RowKey | null {
  const dice = world.dice.split(`flipped row ${number}`);
  const { rows } = machine.disk;
  // Of two that hold mail one that has lost its log stops the other, as it must: it cannot say what it had acked. And one
  // whose state rots may have the only whole copy of it: the other may lag so far that it takes one.
  if (world.machines.length > 1 && (world.plan.witness !== null || !hasThirds(world))) return null;
  // Under its old name and its new one it would be two of four voters that have lost their logs: no majority is left then.
  if (hasLostVoter(world)) return null;
  const spaces = Object.values(keyspace);
  if (!machine.isUp) {
    const { start, end } = below(rowKey([keyspace.log]));
    const newest = rows.range(start, end, 4, true);
    if (newest.length > 0) return dice.pick(newest).key;
  }
  for (const space of dice.some(spaces, 6)) {
    const { start, end } = below(rowKey([space]));
    const found = rows.range(start, end, 200, dice.chance(0.5));
    if (found.length > 0) return dice.pick(found).key;
  }
  return null;
}

/** Of each shard, as far as they are known. */
function votersOf(world: SimWorld): (readonly NodeId[])[] {
  const length = groupCount(world.plan.shardCount);
  return Array.from({ length }, (_, shard) => world.configurationOf(shard as ShardId)?.voters ?? []);
}

const hasThirds = (world: SimWorld): boolean => votersOf(world).every(({ length }) => length >= 3);

/** One whose disk was replaced still votes somewhere. */
const hasLostVoter = (world: SimWorld): boolean =>
  votersOf(world).some((voters) => voters.some((voter) => !world.machines.some(({ id }) => id === voter)));

function repair(world: SimWorld, machine: Machine, flip: Flip): void {
  const isUndone = machine.disk.unflip(flip);
  world.damagedRows--;
  world.note(isUndone ? `the row of ${machine.id} is right again` : `the row of ${machine.id} was written anew`);
}

const wrongness = ({ id, hardware }: Machine): string =>
  `${id} ${seconds(hardware.skewMs)} and ${((hardware.pace - 1) * 100).toFixed(1)} %`;
