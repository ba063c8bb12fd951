/**
 * Prepares the notices that were on their way at the time of the backup. The restored node delivers them when it starts.
 *
 * A channel must have no gap. A notice that is lost, or whose body is, is therefore replaced by one that becomes a dead letter.
 */
import { placeOf, type Waiting, waitingOwner, waitingPrefix } from '../../actor/control/pause-rows.ts';
import { damagedNotice } from '../../actor/damaged-rows.ts';
import type { DeadLetter } from '../../actor/dead-letters.ts';
import { keptChannels, type StoredNotice } from '../../actor/outbox.ts';
import { runtimeRowVersion } from '../../actor/turn.ts';
import { shardId } from '../../base/ids.ts';
import { decodeRow, encodeRow } from '../../codec/row.ts';
import { referenceOps } from '../../store/bodies.ts';
import { bodyHeadKey } from '../../store/body-rows.ts';
import { below, type KeyPart, keyParts, keyspace, type RowKey, rowKey } from '../../store/keys.ts';
import type { StoreOp } from '../../store/store.ts';
import type { BatchedStore } from './batched-store.ts';
import type { Damage } from './damage.ts';
import type { Loss, QueueCounts, RestoreSteps } from './protocol.ts';

export interface NoticeRestore {
  readonly batches: BatchedStore;
  readonly damage: Damage;
  readonly shardCount: number;
  readonly steps: RestoreSteps;
  readonly queue: QueueCounts;
  readonly lost: (loss: Loss) => void;
}

interface KeptNotice {
  readonly key: RowKey;
  readonly notice: StoredNotice;
  /** The owner of its body references. */
  readonly owner: readonly KeyPart[];
  /** Null for a dead letter, and for a notice that waits for a paused actor. */
  readonly channel: { readonly target: number; readonly seq: number } | null;
  readonly isDead?: true;
}

const runtimeRow = (key: RowKey, value: unknown): StoreOp => ({ key, value: encodeRow(runtimeRowVersion, value) });

async function* keptNotices(batches: BatchedStore, shard: number): AsyncIterable<KeptNotice> {
  for await (const { key, value } of batches.rows(below(rowKey([keyspace.outbox, shard])))) {
    const [, , target, seq] = keyParts(key) as [string, number, number, number];
    const notice = decodeRow(value).value as StoredNotice;
    yield { key, notice, owner: [shard, '', 'outbox', `${target}.${seq}`], channel: { target, seq } };
  }
  for await (const { key, value } of batches.rows(below(rowKey([keyspace.deadLetter, shard])))) {
    const { notice } = decodeRow(value).value as DeadLetter;
    yield { key, notice, owner: [shard, '', 'deadLetter', String(keyParts(key)[2])], channel: null, isDead: true };
  }
  for await (const { key, value } of batches.rows(below(waitingPrefix(shard)))) {
    const notice = decodeRow(value).value as Waiting;
    if (!('timer' in notice))
      yield { key, notice, owner: waitingOwner(shard, notice, placeOf(key).seq), channel: null };
  }
}

/** Yields the body references that the notices and dead letters of a shard hold. */
export async function* noticeReferences(
  batches: BatchedStore,
  shard: number,
): AsyncIterable<{ readonly hash: string; readonly owner: readonly KeyPart[] }> {
  for await (const { notice, owner } of keptNotices(batches, shard)) {
    for (const { hash } of notice.bodies) yield { hash, owner };
  }
}

export async function restoreNotices(restore: NoticeRestore): Promise<void> {
  const { batches, damage, shardCount } = restore;
  for (let shard = 0; shard < shardCount; shard++) {
    if (damage.hasLostRows) repairChannels(restore, shard);
    for await (const kept of keptNotices(batches, shard)) restoreNotice(restore, shard, kept);
    await batches.flushIfFull();
  }
  await batches.flush();
}

function restoreNotice({ batches, steps, queue, lost }: NoticeRestore, shard: number, kept: KeptNotice): void {
  const { key, notice, owner, channel } = kept;
  const step = steps.get(notice.kind);
  const isApplied = channel !== null && channel.seq <= counter(batches, [keyspace.inbox, channel.target, shard]);
  if (notice.bodies.every(({ hash }) => batches.store.has(bodyHeadKey(hash)))) {
    if (isApplied || kept.isDead === true) return;
    const replacement = step?.notice?.(notice.notice as never, queue) ?? null;
    if (replacement !== null) batches.add([runtimeRow(key, { ...notice, notice: replacement })]);
    return;
  }
  for (const { hash } of notice.bodies) batches.add(referenceOps(hash, owner, false));
  if (channel === null) batches.add([{ key, value: null }]);
  else batches.add([runtimeRow(key, damagedNotice(`${shard}.${channel.target}.${channel.seq}`))]);
  if (isApplied) return;
  const text = `A ${notice.notice.kind} notice to ${notice.kind} ${notice.key}: its message body is lost.`;
  lost(step?.lostNotice?.(notice.notice as never) ?? { kind: 'notice', text });
}

/** Makes the counters and the outbox of each channel from `source` agree again. */
function repairChannels({ batches, damage, shardCount, lost }: NoticeRestore, source: number): void {
  const kept = new Map(
    Array.from(keptChannels(batches.store, shardId(source)), (each) => [each.target as number, each]),
  );
  for (let target = 0; target < shardCount; target++) {
    if (!damage.lostRowsOf(source) && !damage.lostRowsOf(target)) continue;
    const [headKey, takenKey] = [
      [keyspace.outboxHead, source, target],
      [keyspace.inbox, target, source],
    ];
    const channel = kept.get(target);
    const head = Math.max(counter(batches, headKey), counter(batches, takenKey), channel?.last ?? 0);
    if (head === 0) continue;
    // Without the target's counter, a notice that is still in the outbox is sent again. A repeat is better than a loss.
    const isTakenKnown = batches.get(rowKey(takenKey)) !== undefined || !damage.lostRowsOf(target);
    const taken = isTakenKnown ? counter(batches, takenKey) : (channel?.first ?? head + 1) - 1;
    batches.add([runtimeRow(rowKey(headKey), head), runtimeRow(rowKey(takenKey), taken)]);
    for (let seq = Math.min(taken + 1, channel?.first ?? Number.POSITIVE_INFINITY); seq <= head; seq++) {
      const key = rowKey([keyspace.outbox, source, target, seq]);
      if (batches.store.has(key)) continue;
      batches.add([runtimeRow(key, damagedNotice(`${source}.${target}.${seq}`))]);
      const text = `Notice ${seq} from shard ${source} to shard ${target}${damage.words.unknownNotice} is lost.`;
      if (seq > taken) lost({ kind: 'notice', text });
    }
  }
}

function counter(batches: BatchedStore, key: readonly KeyPart[]): number {
  const row = batches.get(rowKey(key));
  return row === undefined ? 0 : (decodeRow(row).value as number);
}
