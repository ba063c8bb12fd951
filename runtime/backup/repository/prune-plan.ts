/** Decides what a prune removes. It changes nothing at the target. */
import { refused } from '../../base/errors.ts';
import { BodyCatalog, type BodyCopy, type Pack } from './body-catalog.ts';
import { readAnyCopy } from './body-reader.ts';
import { Column } from './body-table.ts';
import { isRecentManual, selectKept, selectSuperseded } from './keep-policy.ts';
import { backupIdMs, listFolder, objectName } from './layout.ts';
import { listManifestIds, loadManifests, manifestNames } from './manifest.ts';
import type { BackupSummary, KeepPolicy, PruneRules } from './protocol.ts';
import { type VisitedSections, visitReferences } from './references.ts';
import { referencedHash } from './row-blocks.ts';
import type { Target } from './target.ts';

/** A pack is rewritten when less than this share of its content is needed. */
const neededShareMin = 0.8;
/** Frequent backups leave many small packs, each of which costs a request in every later run. */
const smallPackShare = 1 / 8;
const smallPacksMax = 16;
/** A cancellation must outlast any pause of its writer. */
const cancellationKeptMs = 30 * 86_400_000;

export interface BackupSelection {
  readonly kept: readonly string[];
  readonly removed: readonly string[];
  readonly spared: readonly string[];
  readonly oldCancellations: readonly string[];
  /** The row packs that only removed backups use. */
  readonly removedRowPacks: readonly string[];
}

export interface DataPlan {
  readonly catalog: BodyCatalog;
  /** Objects that no kept backup needs, each pack before its index. */
  readonly garbage: readonly string[];
  /** Packs to delete once their needed copies are in new packs. */
  readonly rewritten: readonly { readonly pack: Pack; readonly neededShare: number }[];
  isNeeded(copy: BodyCopy): boolean;
}

export async function selectBackups(target: Target, keep: PruneRules): Promise<BackupSelection> {
  const readable: { id: string; startedMs: number; generation: number; rowPacks: string[] }[] = [];
  const damaged: { id: string; startedMs: number }[] = [];
  const oldCancellations: string[] = [];
  const summaries: BackupSummary[] = [];
  for await (const { id, manifest, damage } of loadManifests(target, await listManifestIds(target))) {
    if (manifest !== null) {
      const { startedMs, cluster } = manifest.summary;
      readable.push({ id, startedMs, generation: cluster.generation, rowPacks: Object.keys(manifest.rowPacks) });
      summaries.push(manifest.summary);
    } else if (damage.length > 0) damaged.push({ id, startedMs: backupIdMs(id) });
    else if (target.clock.nowMs() - backupIdMs(id) > cancellationKeptMs) oldCancellations.push(id);
  }
  const all = [...readable, ...damaged];
  const keptIfIntact = selectKept(all, keep, target.clock.nowMs());
  const blocking = damaged.find(({ id }) => keptIfIntact.has(id));
  if (blocking !== undefined) refuseUnreadable(target, blocking.id);
  const { isShared = false, others = [] } = (await keep.judgeOrigins?.(summaries)) ?? {};
  const own = readable.filter(({ id }) => !others.includes(id));
  const keptBy = (policy: KeepPolicy): string[] =>
    [readable, own].flatMap((backups) => [...selectKept(backups, policy, target.clock.nowMs())]);
  const kept = new Set(isShared ? readable.map(({ id }) => id) : keptBy(keep));
  const manual = summaries.filter((summary) => isRecentManual(summary, target.clock.nowMs())).map(({ id }) => id);
  const spared = new Set(
    [
      ...(keep.alsoKept === undefined ? [] : keptBy(keep.alsoKept)),
      ...(keep.sparesSuperseded === true ? selectSuperseded(readable, target.clock.nowMs()) : []),
      ...(keep.sparesManual === true ? manual : []),
    ].filter((id) => !kept.has(id)),
  );
  for (const id of spared) kept.add(id);
  const keptRowPacks = new Set(readable.flatMap(({ id, rowPacks }) => (kept.has(id) ? rowPacks : [])));
  const rowPacks = new Set(readable.flatMap((backup) => backup.rowPacks));
  const ids = all.map(({ id }) => id).sort();
  return {
    kept: ids.filter((id) => kept.has(id)),
    removed: ids.filter((id) => !kept.has(id)),
    spared: [...spared].sort(),
    oldCancellations,
    removedRowPacks: [...rowPacks].filter((id) => !keptRowPacks.has(id)).map((id) => objectName('rows', id)),
  };
}

function refuseUnreadable({ store }: Target, id: string): never {
  throw refused('backupDamaged', {
    problem: `Cannot prune ${store.location}: the manifest of backup ${id} cannot be read, so the data that it needs is unknown.`,
    fix: `restore ${manifestNames(id).join(' or ')} from a copy of the target, or delete both to discard that backup.`,
  });
}

export async function planData(
  target: Target,
  kept: readonly string[],
  avoided: ReadonlySet<string>,
): Promise<DataPlan> {
  const catalog = await BodyCatalog.load(target, avoided);
  const { bodies, rowPacks, hasUnlisted } = await findNeeded(target, catalog, kept);
  const copies = await chooseCopies(target, catalog, bodies);
  const isNeeded = (copy: BodyCopy): boolean => copies.get(copy.number) === 1;

  const garbage: string[] = [];
  const discard = (id: string): number => garbage.push(objectName('packs', id), objectName('index', id));
  for (const [id, { name }] of await listFolder(target.store, 'rows')) if (!rowPacks.has(id)) garbage.push(name);
  // A pack without a readable index may hold the bodies that are listed nowhere else.
  if (!hasUnlisted) for (const id of catalog.unreadable) discard(id);

  const rewritten: DataPlan['rewritten'][number][] = [];
  const small: typeof rewritten = [];
  for (const pack of catalog.packs) {
    const needed = catalog.copiesIn(pack).filter(isNeeded);
    const contentBytes = pack.contentOffsets.at(-1)!;
    const neededShare = contentBytes === 0 ? 1 : needed.reduce((sum, copy) => sum + copy.sizeBytes, 0) / contentBytes;
    if (needed.length === 0) discard(pack.id);
    else if (pack.sizeBytes === null) continue;
    else if (!pack.isReliable || neededShare < neededShareMin) rewritten.push({ pack, neededShare });
    else if (contentBytes < smallPackShare * target.sizes.bodyPackBytes) small.push({ pack, neededShare });
  }
  return { catalog, garbage, rewritten: small.length > smallPacksMax ? [...rewritten, ...small] : rewritten, isNeeded };
}

async function findNeeded(
  target: Target,
  catalog: BodyCatalog,
  kept: readonly string[],
): Promise<{ bodies: Column; rowPacks: Set<string>; hasUnlisted: boolean }> {
  const needed = { bodies: new Column(), rowPacks: new Set<string>(), hasUnlisted: false };
  const visited: VisitedSections = new Map();
  const lostRanges = new Map<string, readonly [string, string]>();
  for await (const { id, manifest } of loadManifests(target, kept)) {
    if (manifest === null) refuseUnreadable(target, id);
    for (const pack of Object.keys(manifest.rowPacks)) needed.rowPacks.add(pack);
    const absent = new Set(manifest.absentBodies);
    const gaps = await visitReferences(target, manifest, visited, (hash) => {
      const body = catalog.find(hash);
      if (body !== 0) needed.bodies.set(body, 1);
      else if (!absent.has(hash)) needed.hasUnlisted = true;
    });
    for (const { first, last } of gaps) lostRanges.set(first + last, [referencedHash(first), referencedHash(last)]);
  }
  if (lostRanges.size === 0) return needed;
  // References are sorted by hash, so lost ones can only name the bodies between the bounds of their block.
  const ranges = [...lostRanges.values()];
  for (let body = 1; body <= catalog.bodies.count; body++) {
    const hash = catalog.bodies.hash(body);
    if (ranges.some(([first, last]) => first <= hash && hash <= last)) needed.bodies.set(body, 1);
  }
  return { ...needed, hasUnlisted: true };
}

/** Marks one copy of each needed body. Of several copies, it chooses one that it has read, or all if none is intact. */
async function chooseCopies(target: Target, catalog: BodyCatalog, neededBodies: Column): Promise<Column> {
  const chosen = new Column();
  const duplicated: number[] = [];
  for (let body = 1; body <= catalog.bodies.count; body++) {
    if (neededBodies.get(body) === 0) continue;
    const copies = catalog.copiesOf(body);
    if (copies.length === 1) chosen.set(copies[0]!.number, 1);
    else duplicated.push(body);
  }
  for await (const { copy, bytes } of readAnyCopy(target, catalog, duplicated)) {
    for (const { number } of bytes === null ? catalog.copiesOf(copy.body) : [copy]) chosen.set(number, 1);
  }
  return chosen;
}
