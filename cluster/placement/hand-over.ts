/** Transfers the leadership of a stopping node. Shards that are not transferred in time hold a normal election. */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { sleep } from '../../runtime/base/waiting.ts';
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
  /** The link slack of the slowest peer (`../mesh/link-slack.ts`). Default: 0. */
  readonly slackMs?: number;
}

const { lagEntriesMax, stepMsMin, urgentTransfersMax } = moverSettings;
const handOverMsMax = 1_500;
/** A transfer takes two round trips, and a node needs several rounds of transfers. */
const exchanges = 8;
const extraMsMax = 10_000;

/** Settles when every shard with a live candidate has been transferred, or at the timeout. */
export async function handOver(options: HandOverOptions): Promise<void> {
  const { clock, slackMs = 0 } = options;
  const endMs = clock.monotonicMs() + handOverMsMax + Math.min(exchanges * slackMs, extraMsMax);
  while (giveAway(options) > 0 && clock.monotonicMs() < endMs) {
    await sleep(clock, stepMsMin);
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
