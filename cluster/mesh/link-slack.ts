/** The extra time that timeouts between nodes allow for slow links and starved machines. */
import type { NodeId } from '../../runtime/base/ids.ts';

/** Returns the time to add for each exchange with a peer, or with the slowest live peer. It is 0 on a healthy LAN. */
export type LinkSlack = (peer?: NodeId) => number;

export const noSlack: LinkSlack = () => 0;

/** The slack is the amount by which the failure detector has lengthened the peer's suspicion timeout. */
export function linkSlackOf(timing: {
  timeoutMs(peer?: NodeId): number;
  timeoutScale(peer?: NodeId): number;
}): LinkSlack {
  return (peer) => Math.round(timing.timeoutMs(peer) * (1 - 1 / timing.timeoutScale(peer)));
}
