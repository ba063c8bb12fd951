/** A cluster of one elects itself: all is served when its node says that it is ready. */
import { metadataShard } from '../../runtime/actor/shard.ts';
import type { CoreParts } from '../../runtime/node/core.ts';
import type { GroupHost } from '../replication/host.ts';

/** Settles at once where others vote, too, or a promotion waits. */
export async function servedAlone(
  host: GroupHost,
  { self, shardCount, clock }: Pick<CoreParts, 'self' | 'shardCount' | 'clock'>,
): Promise<void> {
  const last = metadataShard(shardCount);
  if (host.isHalted || !host.status().every(({ configuration }) => configuration.voters.length === 1)) return;
  while (host.leader(last) === self && !host.serves(last)) await new Promise<void>((resolve) => clock.soon(resolve));
}
