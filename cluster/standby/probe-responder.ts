/**
 * Answers a standby's probe for the shards that this node leads.
 *
 * Guarantees: a position is read only after a majority has confirmed the leadership. A deposed leader would report an old
 * position, and the standby would look more current than it is. Shards that are not confirmed are left out.
 */
import { keptChannels } from '../../runtime/actor/outbox.ts';
import { CorruptRowError } from '../../runtime/codec/row.ts';
import type { ReadableStore } from '../../runtime/store/layered-store.ts';
import type { GroupHost } from '../replication/host.ts';
import type { PeerCalls } from '../rpc/peer-calls.ts';
import { kind } from '../rpc/wire.ts';
import { decodeProbes, encodePositions, type ShardPosition, type ShardProbe } from './probe-wire.ts';

export interface ProbeResponderOptions {
  readonly shardCount: number;
  readonly store: ReadableStore;
  readonly host: Pick<GroupHost, 'confirm' | 'committedIndex'>;
  readonly calls: Pick<PeerCalls, 'serve'>;
}

export function serveProbes(options: ProbeResponderOptions): void {
  const { shardCount, host, calls } = options;
  calls.serve(kind.standbyProbe, ({ fields, reply }) => {
    const probes = decodeProbes(fields, shardCount);
    const positions: ShardPosition[] = [];
    let open = probes.length + 1;
    const finishOne = (): void => {
      if (--open === 0) reply({ outcome: { ok: true, answer: encodePositions(positions) }, hint: null, doubt: 'none' });
    };
    for (const probe of probes) {
      host.confirm(probe.shard, (isLeader) => {
        const position = isLeader ? positionOf(probe, options) : null;
        if (position !== null) positions.push(position);
        finishOne();
      });
    }
    finishOne();
  });
}

function positionOf({ shard, awaited }: ShardProbe, { store, host }: ProbeResponderOptions): ShardPosition | null {
  try {
    const limits = awaited === null ? null : new Map(awaited);
    const pending = [...keptChannels(store, shard)].flatMap(({ target, first, last }) => {
      const limit = limits === null ? last : (limits.get(target) ?? 0);
      return first <= limit ? [[target, limit] as const] : [];
    });
    return { shard, index: host.committedIndex(shard), pending };
  } catch (error) {
    // The sender of the notices reports and repairs the row. The recovery point stands still until then.
    if (error instanceof CorruptRowError) return null;
    throw error;
  }
}
