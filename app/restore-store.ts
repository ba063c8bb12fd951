/** Connects the restore of a store with the mail actors and the replicated log. */
import { restoredLogRows } from '../cluster/replication/recovery/restored-logs.ts';
import type { ActorRestore, RestoreSteps } from '../runtime/backup/restore/protocol.ts';
import { type RestoredStore, restoreStore, type StoreRestore } from '../runtime/backup/restore/restore-store.ts';
import { invariant } from '../runtime/base/invariant.ts';
import type { Feature, RestoreContext } from './feature.ts';
import { featureList } from './features.ts';
import { kinds } from './kinds.ts';

/** Returns the steps for one restore, in the order of the features. */
export async function restoreStepsOf(features: readonly Feature[]): Promise<RestoreSteps> {
  const context: RestoreContext = { mailboxOwners: new Map(), accounts: new Map(), groups: new Map() };
  const steps = new Map<string, ActorRestore>();
  for (const feature of features) {
    for (const { kind } of (await feature.kinds?.()) ?? []) {
      const step = feature.restore?.[kind] ?? '';
      invariant(step !== '', `the descriptor of ${kind} has a restore step, or the reason why it needs none`);
      if (typeof step !== 'string') steps.set(kind, await step(context));
    }
  }
  return steps;
}

/** Fills an empty store. A node that starts on it as a founder serves the backup as a cluster of one. */
export async function restoreMailStore(restore: StoreRestore): Promise<RestoredStore> {
  const steps = await restoreStepsOf(featureList);
  const words = { events: 'the message history', unknownNotice: ', which may have been a delivery,' };
  return await restoreStore(restore, { kinds, steps, words, logStart: restoredLogRows });
}
