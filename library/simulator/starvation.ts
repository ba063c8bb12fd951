/** CPU starvation: the process runs in short bursts, and waits for the scheduler or for its own long turns in between. */
import type { Machine } from './machine.ts';
import type { Dice } from './random.ts';
import { nature, type Timeline } from './timeline.ts';

export interface Starvation {
  /** The share of a core that the process gets. */
  readonly cpuPart: number;
  /** The longest wait. Most waits are far shorter. */
  readonly waitMsMax: number;
}

const waitMsMin = 20;

/** Starves the machine, across restarts of its process, until `machine.starvation` is changed. */
export function starve(timeline: Timeline, machine: Machine, starvation: Starvation, dice: Dice): void {
  const { cpuPart, waitMsMax } = starvation;
  const wait = (): void => {
    if (machine.starvation !== starvation) return;
    const waitMs = dice.spread(waitMsMin, waitMsMax);
    machine.pausedUntilMs = Math.max(machine.pausedUntilMs, timeline.nowMs + waitMs);
    timeline.after(waitMs / (1 - cpuPart), nature, wait);
  };
  machine.starvation = starvation;
  wait();
}
