/**
 * Wire format of the probe with which a standby measures its lag (`cluster/mesh/contract.md`).
 *
 * The decoders validate every field and throw `frameRefused` otherwise.
 */
import { groupCount } from '../../runtime/actor/shard.ts';
import { type ShardId, shardId } from '../../runtime/base/ids.ts';
import { FrameFields } from '../rpc/frame-fields.ts';

/** The notices that a shard has not delivered yet: for each target shard, the last sequence number. */
export type PendingNotices = readonly (readonly [target: ShardId, last: number])[];

export interface ShardProbe {
  readonly shard: ShardId;
  /** The notices to report on. Null: all that the shard has now. */
  readonly awaited: PendingNotices | null;
}

export interface ShardPosition {
  readonly shard: ShardId;
  /** Covers every entry that was committed before the probe arrived. */
  readonly index: number;
  /** The awaited notices that are still undelivered. */
  readonly pending: PendingNotices;
}

export const encodeProbes = (probes: readonly ShardProbe[]): unknown =>
  probes.map(({ shard, awaited }) => [shard, awaited]);

export function decodeProbes(fields: FrameFields, shardCount: number): readonly ShardProbe[] {
  return fields.list('shards', groupCount(shardCount)).map((each) => {
    const probe = new FrameFields(each);
    const shard = shardId(probe.count('shard', shardCount));
    const awaited = probe.next();
    return { shard, awaited: awaited === null ? null : decodePending(awaited, shardCount) };
  });
}

export const encodePositions = (positions: readonly ShardPosition[]): unknown =>
  positions.map(({ shard, index, pending }) => [shard, index, pending]);

export function decodePositions(value: unknown, shardCount: number): readonly ShardPosition[] {
  return new FrameFields([value]).list('shards', groupCount(shardCount)).map((each) => {
    const position = new FrameFields(each);
    return {
      shard: shardId(position.count('shard', shardCount)),
      index: position.count('index'),
      pending: decodePending(position.next(), shardCount),
    };
  });
}

function decodePending(value: unknown, shardCount: number): PendingNotices {
  return new FrameFields([value]).list('notices', groupCount(shardCount)).map((each) => {
    const channel = new FrameFields(each);
    return [shardId(channel.count('target', shardCount)), channel.count('sequence')];
  });
}
