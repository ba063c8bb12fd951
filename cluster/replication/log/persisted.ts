/**
 * Reports newly durable entries to the Raft core, and applies those that are already known to be committed.
 *
 * Leaves to others: the transaction (`batch-writer.ts`), applying entries (`entry-applier.ts`).
 */
import { logIndex } from '../../../runtime/base/ids.ts';
import type { EntryApplier } from './entry-applier.ts';
import type { EntryCache } from './entry-cache.ts';
import type { GatheredEntry } from './pending-batch.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { RaftDriver } from '../raft-driver.ts';

export function settlePersisted(
  entries: readonly GatheredEntry[],
  {
    stepping,
    applying,
    cache,
  }: { readonly stepping: RaftDriver; readonly applying: EntryApplier; readonly cache: EntryCache },
): void {
  for (const group of noted(entries, cache)) {
    // Read it before the steps, which may change it.
    const { durable } = group;
    tellRepaired(group, stepping);
    const term = group.raft.termAt(durable);
    if (term !== null) stepping.step(group, { kind: 'persisted', upTo: { index: logIndex(durable), term } });
    applying.apply(group);
  }
  for (const { group, entry } of entries) if (entry.index > group.applied.index) applying.waitsForOthers(entry);
}

/** Advances the durable index of each group. @returns the affected groups, each once */
function noted(entries: readonly GatheredEntry[], cache: EntryCache): Iterable<HostedGroup> {
  const groups = new Set<HostedGroup>();
  for (const { group, entry } of entries) {
    groups.add(group);
    cache.written(group, entry);
    // The entry may have been truncated while it was being written.
    if (group.entry(entry.index) === entry && entry.index > group.durable) group.durable = entry.index;
  }
  return groups;
}

/** Tells the core how far the leader has resent the damaged entries. */
function tellRepaired(group: HostedGroup, stepping: RaftDriver): void {
  const { damagedFrom } = group.raft;
  if (damagedFrom === null) return;
  const next = group.notApplied.find(({ kind, batch }) => kind === 'data' && batch === 0);
  if (next !== undefined && next.index <= damagedFrom) return;
  stepping.step(group, { kind: 'repaired', damagedFrom: next?.index ?? null });
}
