/** Wraps a log, so that a part of the engine can add to the entries of all other parts. */
import type { ShardLog } from './log.ts';

export function withAppend(log: ShardLog, append: ShardLog['append']): ShardLog {
  return {
    append,
    term: (shard) => log.term(shard),
    serves: (shard) => log.serves(shard),
    onRole: (events) => log.onRole(events),
    confirm: (shard, done) => log.confirm(shard, done),
    copies: (shard, index) => log.copies(shard, index),
    lastIndex: (shard) => log.lastIndex(shard),
    committedIndex: (shard) => log.committedIndex(shard),
    lastTimeMs: (shard) => log.lastTimeMs(shard),
    appliedTimeMs: (shard) => log.appliedTimeMs(shard),
    flush: () => log.flush(),
    noteBulkTurn: (isAlone) => log.noteBulkTurn?.(isAlone) ?? false,
    damaged: (shard) => log.damaged(shard),
    onCommitted: (listener) => log.onCommitted(listener),
    get pendingBytes() {
      return log.pendingBytes;
    },
  };
}
