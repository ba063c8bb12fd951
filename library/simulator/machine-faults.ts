/** Crashes, pauses and partitions: the faults that apply to any application. Each one schedules its own end. */
import type { Machine } from './machine.ts';
import { nature } from './timeline.ts';
import type { World } from './world.ts';

export interface FaultSettings {
  /** Its place in the plan; faults that are left out keep theirs. */
  readonly number: number;
  readonly forMs: number;
  /** 0 … 1, for whatever the kind wants to be told. */
  readonly size: number;
  /** A kill or power loss that waits for the next transaction, and comes in the middle of it. */
  readonly isInWrite: boolean;
}

export const machineFaults = {
  kill: (world, machine, fault) => dieSometime(world, machine, fault, 'kill', 0.7),
  powerLoss: (world, machine, fault) => dieSometime(world, machine, fault, 'powerLoss', 0.2),

  pause(world, machine, { forMs }) {
    if (!machine.isUp) return;
    machine.pausedUntilMs = Math.max(machine.pausedUntilMs, world.nowMs + forMs);
    world.tell('pause', `${machine.id} is paused for ${seconds(forMs)}`);
  },

  partition(world, machine, fault) {
    const dice = world.dice.split(`sides ${fault.number}`);
    const others = world.machines.filter((other) => other !== machine);
    const side = [machine, ...dice.some(others, dice.whole(0, others.length - 1))];
    const beyond = world.machines.filter((other) => !side.includes(other));
    const ways = side.flatMap((a) =>
      beyond.flatMap(
        (b) =>
          [
            [a, b],
            [b, a],
          ] as const,
      ),
    );
    cutAll(world, ways, fault);
    world.tell('partition', `${names(side)} and ${names(beyond)} are cut apart for ${seconds(fault.forMs)}`);
  },

  oneWay(world, machine, fault) {
    const dice = world.dice.split(`sides ${fault.number}`);
    const others = world.machines.filter((other) => other !== machine);
    const to = dice.some(others, dice.whole(1, others.length));
    const isOut = dice.chance(0.5);
    cutAll(
      world,
      to.map((other) => (isOut ? ([machine, other] as const) : ([other, machine] as const))),
      fault,
    );
    const way = isOut ? `${machine.id} is not heard by ${names(to)}` : `${machine.id} does not hear ${names(to)}`;
    world.tell('oneWay', `${way} for ${seconds(fault.forMs)}`);
  },

  partial(world, machine, fault) {
    const dice = world.dice.split(`sides ${fault.number}`);
    const other = dice.pick(world.machines.filter((each) => each !== machine));
    cutAll(
      world,
      [
        [machine, other],
        [other, machine],
      ],
      fault,
    );
    world.tell('partial', `${machine.id} and ${other.id} do not hear each other for ${seconds(fault.forMs)}`);
  },
} satisfies Record<string, (world: World, machine: Machine, fault: FaultSettings) => void>;

/** Cuts each link in the given direction until the fault ends. */
export function cutAll(
  world: World,
  ways: readonly (readonly [Machine, Machine])[],
  { forMs, number }: FaultSettings,
): void {
  const dice = world.dice.split(`cut ${number}`);
  for (const [from, to] of ways) world.network.cut(from, to);
  world.timeline.after(forMs, nature, () => {
    const isBroken = dice.chance(0.5);
    for (const [from, to] of ways) world.network.heal(from, to, isBroken);
  });
}

function dieSometime(
  world: World,
  machine: Machine,
  fault: FaultSettings,
  kind: 'kill' | 'powerLoss',
  luck: number,
): void {
  if (!fault.isInWrite) return die(world, machine, fault, kind, luck);
  machine.disk.onWrite = (tookMs) => {
    world.timeline.after(tookMs * fault.size, nature, () => die(world, machine, fault, kind, luck));
  };
}

export function die(
  world: World,
  machine: Machine,
  { forMs }: FaultSettings,
  kind: 'kill' | 'powerLoss',
  luck: number,
): void {
  if (!machine.isUp) return;
  const what = kind === 'kill' ? 'is killed' : 'loses power';
  const when = machine.disk.isWriting ? ' while it writes' : '';
  world.tell(kind, `${machine.id} ${what}${when}, and is back after ${seconds(forMs)}`);
  world.stop(machine, luck, kind === 'powerLoss');
  world.timeline.after(forMs, nature, () => world.start(machine));
}

export const names = (machines: readonly Machine[]): string => machines.map(({ id }) => id).join(', ');

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
