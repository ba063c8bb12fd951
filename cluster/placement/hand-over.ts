/** Transfers the leadership of a stopping node. Shards that are not transferred in time hold a normal election. */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import type { GroupHost } from '../replication/host.ts';
import { keepsUp } from './next-move.ts';
import { moverSettings } from './settings.ts';
import type { Configuration } from '../raft/protocol.ts';

export interface HandOverOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly host: Pick<GroupHost, 'status' | 'transfer'>;
  /** In the order in which they should lead. */
  readonly candidates: (shard: ShardId, configuration: Configuration) => readonly NodeId[];
  readonly isAlive: (node: NodeId) => boolean;
}

const { lagEntriesMax, stepMsMin, urgentTransfersMax } = moverSettings;
const handOverMsMax = 1_500;

/** Settles when others lead all that somebody can take, or after a moment. */
export async function handOver(options: HandOverOptions): Promise<void> {
  const { clock } = options;
  const endMs = clock.monotonicMs() + handOverMsMax;
  while (giveAway(options) > 0 && clock.monotonicMs() < endMs) {
    await new Promise<void>((resolve) => void clock.after(stepMsMin, resolve));
  }
}

/** @returns how many groups somebody could take that are led here still */
function giveAway({ self, host, candidates, isAlive }: HandOverOptions): number {
  const led = host.status().filter(({ role }) => role === 'leader');
  let transfers = led.filter(({ transferTo }) => transferTo !== null).length;
  let left = 0;
  for (const group of led) {
    const living = candidates(group.shard, group.configuration).filter((node) => node !== self && isAlive(node));
    if (living.length > 0) left++;
    // A shard is not served until whoever is to get it has caught up: one that has just come back would keep it waiting.
    const to = living.find((node) => keepsUp(group, node, lagEntriesMax));
    if (to === undefined || group.transferTo !== null || transfers >= urgentTransfersMax) continue;
    transfers++;
    host.transfer(group.shard, to, () => undefined);
  }
  return left;
}
