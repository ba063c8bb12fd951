/** The cluster's counts and queue length over `alerts.window`. Every node keeps one, so a new notifier can judge rates at once. */
import type { Reading } from './bulletin.ts';

type Counts = Reading['counts'];

export interface WindowTotals extends Counts {
  /** False until this node has watched a whole window. */
  readonly isCovered: boolean;
  /** The queue length at the start of the window, and the highest since. Null if it was never known. */
  readonly queuedFirst: number | null;
  readonly queuedPeak: number;
}

interface Slot {
  readonly atMs: number;
  readonly counts: Counts;
  readonly queued: number | null;
}

const names = ['bounced', 'finished', 'errors', 'requests', 'inDoubt'] as const;
const noCounts = (): Counts => ({ bounced: 0, finished: 0, errors: 0, requests: 0, inDoubt: 0 });
const slotsMax = 360;

export class Window {
  readonly #previous = new Map<string, Counts>();
  #slots: Slot[] = [];
  #startedMs: number | null = null;

  /** @param queued null if the length of some queues is unknown */
  add(nowMs: number, windowMs: number, readings: ReadonlyMap<string, Reading>, queued: number | null): WindowTotals {
    this.#startedMs ??= nowMs;
    this.#slots = this.#slots.filter(({ atMs }) => nowMs - atMs <= windowMs);
    let slot = this.#slots.at(-1);
    if (slot === undefined || nowMs - slot.atMs >= windowMs / slotsMax) {
      this.#slots.push((slot = { atMs: nowMs, counts: noCounts(), queued }));
    }
    for (const [node, { counts }] of readings) {
      const before = this.#previous.get(node) ?? counts;
      const hasRestarted = names.some((name) => counts[name] < before[name]);
      for (const name of names) slot.counts[name] += counts[name] - (hasRestarted ? 0 : before[name]);
      this.#previous.set(node, counts);
    }
    const totals = noCounts();
    for (const { counts } of this.#slots) for (const name of names) totals[name] += counts[name];
    const known = this.#slots.filter((each) => each.queued !== null);
    // The highest length of the first tenth, because the queues are still being counted after a start or a failover.
    const first = known.filter(({ atMs }) => atMs - known[0]!.atMs <= windowMs / 10);
    const highest = (slots: readonly Slot[]): number => Math.max(0, ...slots.map((each) => each.queued ?? 0));
    return {
      ...totals,
      isCovered: nowMs - this.#startedMs >= windowMs,
      queuedFirst: first.length === 0 ? null : highest(first),
      queuedPeak: highest(known),
    };
  }
}
