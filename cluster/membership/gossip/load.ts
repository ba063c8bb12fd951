/**
 * A node's load as gossip tells it: the percentage of the last while in which the thread of its actors was at work.
 *
 * Promises: in coarse steps, rounded down, so that an idle node has no news and sends nothing.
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
