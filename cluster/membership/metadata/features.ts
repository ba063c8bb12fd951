/**
 * Feature flags for capabilities that older nodes lack and that are visible in the cluster map or on the wire.
 *
 * A feature turns on when every started node supports it, and stays on. After that, a node without it is rejected at its start.
 * So a rolling upgrade needs no particular order, and an unsafe downgrade fails before it misreads data.
 *
 * Released nodes accept at most 64 names. So a list holds the flags of version 0.1.0 by name, and one level, such as `level-0-2-0`,
 * that stands for every later flag up to that release. Nodes of 0.1.0 store a level like any name that they lack: it stays off while
 * one of them is a member, and they refuse to start, join or restore once it is on.
 *
 * To gate a new feature, check the level of its release, as in `isOn(map, '0.2.0')`. See `runtime/node/feature-flags.ts`.
 */
import type { OperationError } from '../../../runtime/base/errors.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import { type FeatureFlag, feature, releaseLevels } from '../../../runtime/node/feature-flags.ts';
import { featureMissing, featureOff } from './codes.ts';
import type { ClusterMap, NodeRecord } from './protocol.ts';

export { feature };

const isRelease = (flag: string): boolean => flag.includes('.');

/** The name of a level has no dot, because released nodes would take it for a row version and refuse the join. */
const nameOf = (flag: string): string => (isRelease(flag) ? `level-${flag.replaceAll('.', '-')}` : flag);

/** Returns a number that orders levels, including those of later releases. Returns 0 for any other name. */
function rankOf(name: string): number {
  const parts = /^level-(\d{1,5})-(\d{1,5})-(\d{1,5})$/.exec(name)?.slice(1) ?? [];
  return parts.reduce((rank, part) => rank * 100_000 + Number(part), 0);
}

function covers(names: readonly string[], name: string): boolean {
  if (names.includes(name)) return true;
  const rank = rankOf(name);
  return rank > 0 && names.some((other) => rankOf(other) >= rank);
}

/** Removes repeated names, and every level but the highest. */
function condensed(names: readonly string[]): string[] {
  const highest = Math.max(...names.map(rankOf));
  return [...new Set(names)].filter((name) => [0, highest].includes(rankOf(name)));
}

/** Returns the list that a program with these flags announces. */
export const announcedNames = (flags: readonly string[]): string[] => condensed(flags.map(nameOf));

/** The names that every application announces. */
export const ownFeatures: readonly string[] = announcedNames([...Object.values(feature), ...releaseLevels]);

/** Returns the names of `needed` that `offered` lacks. Compare lists only with this, because a level includes all lower ones. */
export const missingFeatures = (needed: readonly string[], offered: readonly string[]): string[] =>
  needed.filter((name) => !covers(offered, name));

/**
 * With the rows that actors write: a kind whose rows have a new version is a feature by itself, `mailbox.2`, so that nobody has
 * to remember it here.
 */
export function featuresOfProgram(
  kinds: Iterable<{ readonly kind: string; readonly rowVersion: number }>,
  applicationFlags: readonly string[] = [],
): string[] {
  const rows = [...kinds].flatMap(({ kind, rowVersion }) =>
    Array.from({ length: rowVersion - 1 }, (_, below) => `${kind}${rowsMark}${below + 2}`),
  );
  const names = [...ownFeatures, ...applicationFlags, ...rows];
  invariant(names.length <= featuresMax, 'released nodes accept the list of features');
  return names.sort();
}

const rowsMark = '.';
/** Whether it is about rows that a node writes as soon as it starts, rather than when all can read them. */
export const isOfRows = (name: string): boolean => name.includes(rowsMark);

export const featuresMax = 64;

export const isOn = (map: Pick<ClusterMap, 'features'> | null, name: FeatureFlag): boolean =>
  covers(map?.features ?? [], nameOf(name));

/** @throws {OperationError} `featureOff` */
export function requireFeature(map: ClusterMap, name: FeatureFlag): void {
  if (isOn(map, name)) return;
  const behind = map.nodes.filter((node) => node.state !== 'removed' && !isOn(node.started, name));
  throw featureOff(
    isRelease(name) ? `new in version ${name}` : name,
    behind.map(({ id }) => id),
  );
}

/** Those that were on, and those that all can by now. A node that never started is judged when it does. */
export function featuresOf({ nodes, features = [] }: Pick<ClusterMap, 'nodes' | 'features'>): readonly string[] {
  const started = nodes.filter((node) => node.state !== 'removed' && node.started !== null);
  const lists = started.map(featuresOfNode);
  const common = [...new Set(lists.flat())].filter((name) => lists.every((names) => covers(names, name)));
  return condensed([...features, ...common]).sort();
}

const featuresOfNode = ({ started }: Pick<NodeRecord, 'started'>): readonly string[] => started?.features ?? [];

/** Whether a node that can do so much may start in this cluster. */
export function judgeFeatures(
  on: readonly string[],
  {
    node,
    version,
    features,
  }: { readonly node: string; readonly version: string; readonly features: readonly string[] },
): OperationError | null {
  const missing = missingFeatures(on, features);
  return missing.length === 0 ? null : featureMissing(node, version, missing);
}
