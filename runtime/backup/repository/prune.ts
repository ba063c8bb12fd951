/**
 * Removes backups, and the data that only they need. It can be interrupted at any point: manifests go first, and a pack goes only
 * after its needed bodies are in another one.
 */
import { fallback, OperationError, problemOf, refused } from '../../base/errors.ts';
import { BodyPacker } from './body-packer.ts';
import { readCopies } from './body-reader.ts';
import { digestOf } from './body-table.ts';
import { Uploads } from './uploads.ts';
import { objectName, parseObjectName } from './layout.ts';
import { Lock, refuseIfInUse } from './locks.ts';
import { deleteManifest, manifestNames, repairManifests } from './manifest.ts';
import { loadAvoided, loadNotes, writeNote } from './notes.ts';
import type { ByteProgress, PruneRules, PruneResult } from './protocol.ts';
import { type BackupSelection, type DataPlan, planData, selectBackups } from './prune-plan.ts';
import { getJson, putJson, type Target } from './target.ts';

/** Old packs are deleted after this many are rewritten, which bounds the extra space that a prune needs. */
const rewriteBatchPacks = 16;

const policiesName = 'prune-policies';
const policiesMax = 8;

export async function firstUseMs(target: Target, policy: string, isDryRun: boolean): Promise<number> {
  const nowMs = target.clock.nowMs();
  const { value } = await getJson<[policy: string, sinceMs: number][]>(target, policiesName);
  const uses = new Map(value?.filter(([, sinceMs]) => sinceMs <= nowMs));
  if (uses.has(policy) || isDryRun) return uses.get(policy) ?? nowMs;

  const recorded = putJson(target, policiesName, [...uses, [policy, nowMs]].slice(-policiesMax));
  return await recorded.then(() => nowMs, fallback(0, 'targetFull'));
}

/** Reports what a prune would do. The freed size is an estimate. */
export async function previewPrune(target: Target, keep: PruneRules): Promise<PruneResult> {
  const { kept, removed, spared } = await selectBackups(target, keep);
  const plan = await planData(target, kept, await loadAvoided(target));
  const sizes = await listSizes(target);
  let freedBytes = sum([...removed.flatMap(manifestNames), ...plan.garbage].map((name) => sizes.get(name) ?? 0));
  for (const { pack, neededShare } of plan.rewritten) freedBytes += Math.round(pack.sizeBytes! * (1 - neededShare));
  return { kept, removed, spared, freedBytes };
}

export async function prune(
  target: Target,
  keep: PruneRules,
  progress: ByteProgress | undefined,
): Promise<PruneResult> {
  const bytesBefore = sum((await listSizes(target)).values());
  const { lock, removedEarly } = await lockEvenIfFull(target, keep).catch(explainIfFull);
  try {
    const selection = await selectBackups(target, keep);
    await lock.assertHeld();
    await deleteBackups(target, selection);
    const avoided = await loadAvoided(target);
    const plan = await planData(target, selection.kept, avoided);
    await plan.catalog.repairIndexObjects(target);
    await deleteData(target, lock, plan.garbage);
    await repairManifests(target, avoided);
    await rewritePacks(target, lock, plan, progress);
    const sizes = await listSizes(target);
    await deleteObsoleteNotes(target, lock, sizes);
    const freedBytes = Math.max(0, bytesBefore - sum(sizes.values()));
    return {
      kept: selection.kept,
      removed: [...removedEarly, ...selection.removed],
      spared: selection.spared,
      freedBytes,
    };
  } catch (error) {
    return explainIfFull(error);
  } finally {
    await lock.release();
  }
}

/** The usual fix for a full target is to prune it. */
function explainIfFull(error: unknown): never {
  if (!(error instanceof OperationError) || error.code !== 'targetFull') throw error;
  throw refused('targetFull', {
    problem: `${problemOf(error.data)} The prune could not free enough space to finish.`,
    fix: 'keep fewer backups with --keep and --now, or add space for one more prune. If the bucket keeps versions, expire the noncurrent ones.',
  });
}

/**
 * Pruning is the remedy for a full target, where not even a lock can be written. Expired manifests and their row packs can go
 * without one, because a new backup builds only on the rows of the newest backup.
 */
async function lockEvenIfFull(
  target: Target,
  keep: PruneRules,
): Promise<{ lock: Lock; removedEarly: readonly string[] }> {
  try {
    return { lock: await Lock.acquire(target, 'prune'), removedEarly: [] };
  } catch (error) {
    if (!(error instanceof OperationError) || error.code !== 'targetFull') throw error;
  }
  const selection = await selectBackups(target, keep);
  await refuseIfInUse(target);
  await deleteBackups(target, selection);
  for (const name of selection.removedRowPacks) await target.store.delete(name);
  return { lock: await Lock.acquire(target, 'prune'), removedEarly: selection.removed };
}

async function deleteBackups(target: Target, { removed, oldCancellations }: BackupSelection): Promise<void> {
  for (const id of [...removed, ...oldCancellations]) await deleteManifest(target, id);
}

/**
 * The note is written while the lock is still held, so every later backup sees it. The deletions are then safe however long this
 * process is paused.
 */
async function deleteData(target: Target, lock: Lock, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  await lock.assertHeld();
  const note = await writeNote(target, names);
  await lock.assertHeld();
  for (const name of names) await target.store.delete(name);
  await target.store.delete(note);
}

async function rewritePacks(
  target: Target,
  lock: Lock,
  plan: DataPlan,
  progress: ByteProgress | undefined,
): Promise<void> {
  const { catalog, rewritten } = plan;
  const uploads = new Uploads();
  const packer = new BodyPacker(target, uploads);
  const totalBytes = sum(rewritten.map(({ pack }) => pack.sizeBytes!));
  let doneBytes = 0;
  try {
    for (let start = 0; start < rewritten.length; start += rewriteBatchPacks) {
      const replaced: string[] = [];
      for (const { pack } of rewritten.slice(start, start + rewriteBatchPacks)) {
        const needed = catalog.copiesIn(pack).filter((copy) => plan.isNeeded(copy));
        const intact: { hash: string; bytes: Uint8Array }[] = [];
        for await (const read of readCopies(
          target,
          catalog,
          needed.map(({ number }) => number),
        )) {
          if (read.bytes !== null) intact.push(read);
        }
        // A pack with the only, damaged copy of a body stays: it may yet be repaired, and it explains the loss.
        if (intact.length === needed.length) {
          for (const { hash, bytes } of intact) await packer.add(digestOf(hash)!, [{ bytes }]);
          replaced.push(pack.name, objectName('index', pack.id));
        } else if (pack.isReliable) await writeNote(target, [pack.name]);
        doneBytes += pack.sizeBytes!;
        progress?.(doneBytes, totalBytes);
      }
      packer.flush();
      await uploads.finish();
      await deleteData(target, lock, replaced);
    }
  } finally {
    await uploads.settle();
  }
}

/** A note is obsolete when its packs are gone. The manifests that it names have been repaired or removed by now. */
async function deleteObsoleteNotes(target: Target, lock: Lock, sizes: ReadonlyMap<string, number>): Promise<void> {
  const isPresentPack = (name: string): boolean =>
    sizes.has(name) && ['packs', 'rows'].includes(parseObjectName(name)!.folder);
  const notes = await loadNotes(target);
  // A later process may have written notes about packs that are newer than `sizes`.
  await lock.assertHeld();
  for (const [note, names] of notes) if (!names.some(isPresentPack)) await target.store.delete(note);
}

/** Returns the size of each object except the locks. */
async function listSizes({ store }: Target): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for await (const { name, sizeBytes } of store.list('')) {
    const folder = parseObjectName(name)?.folder;
    if (folder !== undefined && folder !== 'locks') sizes.set(name, sizeBytes);
  }
  return sizes;
}

const sum = (numbers: Iterable<number>): number => [...numbers].reduce((total, number) => total + number, 0);
