/**
 * The simulated world of one seed: virtual time, machines with their disks and clocks, and the network between them.
 *
 * Leaves to subclasses: the program that the machines run, and what counts as a failure.
 */
import { type Marks, openMarks } from '../../cluster/identity/boot-records.ts';
import type { Store } from '../../runtime/store/store.ts';
import { type DiskSettings, SimDisk } from './disk.ts';
import { type Life, Machine } from './machine.ts';
import { Network } from './network.ts';
import { Hardware } from './node-clock.ts';
import { Dice } from './random.ts';
import { type Owner, Timeline } from './timeline.ts';
import { Trace } from './trace.ts';

/** The free space below which a simulated disk counts as full. */
export const freeBytesMin = 512 * 1024;

export interface MachineSettings {
  readonly name: string;
  readonly skewMs: number;
  readonly pace: number;
  readonly disk: DiskSettings;
}

export function drawMachine(dice: Dice, index: number, skews: boolean): MachineSettings {
  const slowest = dice.spread(0.4, 12);
  return {
    name: `n${index + 1}`,
    skewMs: skews ? Math.round(dice.between(-4_000, 4_000)) : 0,
    pace: skews ? dice.between(0.98, 1.02) : 1,
    disk: { commitMsMin: slowest / 4, commitMsMax: slowest },
  };
}

/** The parts that exist once a starting node has written its boot record. */
export interface Boot {
  readonly tree: Store;
  readonly random: Dice;
  readonly marks: Marks;
}

export abstract class World {
  readonly dice: Dice;
  readonly trace: Trace;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly machines: readonly Machine[];
  /** The faults that happened, in words. */
  readonly story: string[] = [];
  /** Event counts, for the summary. */
  readonly counts = new Map<string, number>();
  /** Fault kinds that truly happened. */
  readonly happened = new Set<string>();

  constructor(
    plan: { readonly seed: number; readonly machines: readonly MachineSettings[] },
    print: ((line: string) => void) | null,
  ) {
    this.dice = new Dice(`seed ${plan.seed}`);
    this.trace = new Trace(print);
    this.timeline = new Timeline(
      (atMs, owner) => {
        this.trace.number(atMs);
        this.trace.text(owner.name);
      },
      (owner, error) => this.#threw(owner, error),
    );
    this.machines = plan.machines.map(({ name, skewMs, pace, disk }) => {
      const simDisk = new SimDisk(this.timeline, this.dice.split(`disk ${name}`), disk, () => undefined);
      return new Machine(name, simDisk, new Hardware(skewMs, pace));
    });
    this.network = new Network(this.timeline, this.dice.split('network'), this.machines);
  }

  /** Ends the run with a failure. */
  abstract fail(what: string, error: unknown): void;

  /** Assembles the node of a machine that is starting. */
  protected abstract run(machine: Machine, life: Life, boot: Boot): Promise<void> | void;

  /** Handles an error that would end the node's process. */
  protected abstract stopped(machine: Machine, life: Life, error: unknown): void;

  get nowMs(): number {
    return this.timeline.nowMs;
  }

  note(text: string): void {
    this.trace.note(this.nowMs, text);
  }

  /** Records a fault. */
  tell(kind: string, text: string): void {
    this.happened.add(kind);
    this.count(kind);
    this.story.push(`${(this.nowMs / 1_000).toFixed(3).padStart(8)} s  ${text}`);
    this.note(text);
  }

  count(what: string, by = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + by);
  }

  start(machine: Machine): void {
    if (machine.isUp || !machine.hasJoined) return;
    const life = machine.beginLife(this.timeline);
    this.note(`${machine.place} starts for the ${machine.lives}. time`);
    const random = this.dice.split(`node ${machine.place} ${machine.lives}`);
    const tree = machine.disk.open(life, (error) => this.stopped(machine, life, error));
    // A node sends nothing before its boot record is on disk.
    openMarks(tree, random)
      .then((marks) => this.run(machine, life, { tree, random, marks }))
      .catch((error: unknown) => this.stopped(machine, life, error));
  }

  /**
   * @param luck see `SimDisk.halt`
   * @param isSilent without power: the others are not told
   */
  stop(machine: Machine, luck: number, isSilent = false): void {
    if (!machine.isUp) return;
    machine.die(luck);
    machine.hasPower = !isSilent;
    this.network.died(machine, isSilent);
  }

  #threw(owner: Owner, error: unknown): void {
    const machine = this.machines.find(({ life }) => life === owner);
    if (machine === undefined) this.fail(owner.name, error);
    else this.stopped(machine, machine.life!, error);
  }
}
