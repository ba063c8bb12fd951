/**
 * Tells the backups of a cluster from those of a copy of it, which has the same cluster ID and writes to the same target.
 *
 * The cluster records the ID of each backup before the backup exists, so no crash can leave one of its own unknown. A backup that
 * says it was recorded, and that this cluster does not know, belongs to another history.
 */
import type { BackupSummary } from '../repository/protocol.ts';
import type { ClusterFacts } from '../source.ts';

export interface Origins {
  /** Both lists are ascending. */
  readonly own: readonly string[];
  /** The backups of a copy that an operator has declared gone. */
  readonly others: readonly string[];
  /** An ID up to this one may have been dropped from the lists. */
  readonly forgottenUpTo: string;
}

export type NewOrigins = Pick<Origins, 'own' | 'others'>;

export const noOrigins: Origins = { own: [], others: [], forgottenUpTo: '' };
export const originsMax = 1_000;

export function withOrigins(before: Origins, added: NewOrigins): Origins {
  const own = [...new Set([...before.own, ...added.own])].sort();
  const others = [...new Set([...before.others, ...added.others])].sort();
  const dropped = [own, others].map((ids) => ids.at(-originsMax - 1) ?? '');
  const forgottenUpTo = [before.forgottenUpTo, ...dropped].sort().at(-1)!;
  return { own: own.slice(-originsMax), others: others.slice(-originsMax), forgottenUpTo };
}

/** Returns the IDs of the backups that a copy has made, and that no operator has seen to. */
export function foreignBackups(
  oldestFirst: readonly Pick<BackupSummary, 'id' | 'cluster' | 'isRecorded'>[],
  { own, others, forgottenUpTo }: Origins,
  { clusterId, generation }: Pick<ClusterFacts, 'clusterId' | 'generation'>,
): string[] {
  const known = new Set([...own, ...others]);
  // A restore or a promotion may have lost the records of the generations before it.
  const first = oldestFirst.findIndex(
    ({ cluster }) => cluster.clusterId === clusterId && cluster.generation === generation,
  );
  return (first < 0 ? [] : oldestFirst.slice(first))
    .filter(({ id, isRecorded }) => isRecorded === true && id > forgottenUpTo && !known.has(id))
    .map(({ id }) => id);
}
