/**
 * A node's load for gossip: the percentage of recent time in which its core thread was busy.
 *
 * Guarantees: it is rounded down to coarse steps, so that an idle node sends no updates.
 */
export const loadEveryMs = 10_000;
const stepPercent = 10;

/** Milliseconds since the thread began. */
type LoopTimes = () => { readonly active: number; readonly idle: number };

/** @returns what tells the load since it was asked last; 0 the first time */
export function openLoadMeter(read: LoopTimes = () => performance.eventLoopUtilization()): () => number {
  let before: ReturnType<LoopTimes> | undefined;
  return () => {
    const now = read();
    const { active, idle } = before ?? now;
    before = now;
    const busyMs = Math.max(0, now.active - active);
    const percent = (100 * busyMs) / Math.max(1, busyMs + now.idle - idle);
    return Math.floor(percent / stepPercent) * stepPercent;
  };
}
