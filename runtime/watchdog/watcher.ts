/**
 * Watches the turns of the core thread from another thread, and interrupts one that uses too much CPU time or memory.
 *
 * Only CPU time counts, and only a little of it for each check. So a stopped process, a suspended machine, a breakpoint, a slow disk
 * and a starved CPU add nothing, and no clock is read.
 */
import { readFileSync } from 'node:fs';
import { sharedTurnState, slot, verdict, type WatchedCore } from './shared-state.ts';

const idleCheckMs = 250;
/** The interval once two checks have found the same turn. */
const busyCheckMs = 50;
/** A hypervisor may count the time in which the machine was suspended as CPU time. */
const creditMsMax = 500;
/** The share of the free heap that one turn may fill. Garbage alone fills at most half of it before V8 collects it. */
const heapShareMax = 0.6;
/** In a heap that is nearly full, a turn's own growth cannot be told from garbage. */
const freeShareMin = 0.25;

const pause = (delayMs: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, delayMs));

/** Returns the CPU time of the main thread, or of the whole process where there is no /proc. */
function coreCpuMs(): number {
  if (process.platform !== 'linux') {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  }

  try {
    // proc(5): utime and stime are the 12th and 13th field after the name, in hundredths of a second.
    const fields = readFileSync(`/proc/self/task/${process.pid}/stat`, 'latin1')
      .replace(/^.*\) /s, '')
      .split(' ');
    return 10 * (Number(fields[11]) + Number(fields[12]));
  } catch {
    // The process may have no free file descriptor.
    return Number.NaN;
  }
}

/** Follows one turn until it ends or is interrupted. */
export async function followTurn(core: WatchedCore, turn: number): Promise<void> {
  let usedMs = 0;
  let lastCpuMs = core.cpuMs();
  let firstHeapShare: number | undefined;
  for (;;) {
    await core.wait(busyCheckMs);
    const cpuMs = core.cpuMs();
    const limitMs = Atomics.load(core.state, slot.limitMs);
    if (Atomics.load(core.state, slot.turn) !== turn) return;

    const creditMs = Math.min(creditMsMax, cpuMs - lastCpuMs) || 0;
    lastCpuMs = cpuMs;
    usedMs += creditMs;
    if (usedMs >= limitMs) return await core.interrupt(turn, verdict.time);
    if (creditMs === 0) continue;

    const heapShare = await core.heapShare();
    firstHeapShare ??= heapShare;
    if (heapShare - firstHeapShare > heapShareMax * Math.max(freeShareMin, 1 - firstHeapShare))
      return await core.interrupt(turn, verdict.memory);
  }
}

/** Watches until the thread ends. */
export function watchTurns(failed: (error: unknown) => void): void {
  const state = sharedTurnState();
  const inspector = () => import('./inspector.ts');
  const core: WatchedCore = {
    state,
    wait: pause,
    cpuMs: coreCpuMs,
    heapShare: async () => await (await inspector()).heapShare(core),
    interrupt: async (turn, reason) => await (await inspector()).interrupt(core, turn, reason),
  };

  let lastTurn = 0;
  let isFollowing = false;
  setInterval(() => {
    const turn = Atomics.load(state, slot.turn);
    const isLong = turn !== 0 && turn === lastTurn;
    lastTurn = turn;
    if (!isLong || isFollowing) return;

    isFollowing = true;
    void followTurn(core, turn)
      .catch(failed)
      .finally(() => (isFollowing = false));
  }, idleCheckMs);
}
