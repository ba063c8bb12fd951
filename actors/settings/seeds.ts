/**
 * Settings of the cluster that a node is started with: `ringpost quickstart --set relay=127.0.0.1:2526`.
 *
 * Promises: such a value holds until somebody sets another one, and never comes back over it; a wrong one is refused
 * before the node makes anything.
 * Leaves to others: the keys of the node itself, which `--set` has too (`runtime/config/load.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError, refused } from '../../runtime/base/errors.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { settingPatterns } from './patterns.ts';
import { clusterSettings, type SeededSetting } from './protocol.ts';
import { isSettingKey, parseSetting, settingOf, settingsTable } from './table.ts';
import { formatSetting, settingWarning } from './typed.ts';

export interface SplitSets {
  /** `key=value`, as they were given: for `loadConfig`, which refuses what nobody knows. */
  readonly node: readonly string[];
  readonly cluster: readonly SeededSetting[];
  /** About values of settings that were probably meant differently. */
  readonly warnings: readonly string[];
}

/** For "did you mean" among the keys of a node. */
export const settingNames: readonly string[] = [
  ...Object.keys(settingsTable),
  ...settingPatterns.map(({ name }) => name),
];

/** The later of two values for one key wins. @throws {OperationError} `badSetting` */
export function splitSets(sets: readonly string[]): SplitSets {
  const node: string[] = [];
  const cluster = new Map<string, string>();
  const warnings: string[] = [];
  for (const set of sets) {
    const equals = set.indexOf('=');
    const name = set.slice(0, Math.max(0, equals)).trim();
    if (!isSettingKey(name)) {
      node.push(set);
      continue;
    }
    const { key, value } = parseSetting(name, set.slice(equals + 1));
    cluster.set(key, value);
    const warning = settingWarning(key, set.slice(equals + 1));
    if (warning !== null) warnings.push(warning);
  }
  return { node, cluster: [...cluster].map(([key, value]) => ({ key, value })), warnings };
}

/**
 * As `splitSets`, for a process that lives on: everybody on its machine can read its command line. A node that is there starts all the
 * same, since it was once allowed, and its cluster has the secret by now.
 * @param isThere there is a node already
 * @param tell in words for the operator
 * @throws {OperationError} `badSetting`, `secretInCommandLine`
 */
export function splitSetsOfNode(sets: readonly string[], isThere: boolean, tell: (text: string) => void): SplitSets {
  const split = splitSets(sets);
  for (const warning of split.warnings) tell(`warning: ${warning}`);
  const isSecret = ({ key }: SeededSetting): boolean => settingOf(key).is.isSecret === true;
  const secret = split.cluster.find(isSecret);
  if (secret === undefined) return split;
  const why =
    `--set ${secret.key}: whoever lists the processes of this machine would read it as long as the node runs. ` +
    `Cure: start without it, then: ringpost set ${secret.key} --stdin`;
  if (!isThere) throw refused('secretInCommandLine', why);
  tell(`${why}. It is left out`);
  return { ...split, cluster: split.cluster.filter((each) => !isSecret(each)) };
}

export interface Seeding {
  readonly clock: Clock;
  /** In words for the operator: what was set before to something else, and what has to wait. */
  readonly tell: (text: string) => void;
  /** The cluster has them. */
  readonly given: () => void;
}

/** A cluster that is there takes them at once; a node may also be the first of several that start. */
const patienceMs = 5_000;
/** So long the others may take. */
const givenMsMax = 24 * 3_600_000;

/**
 * Settles when the settings are given, or when others have to start first: they are given when these do, as long as `core` is open.
 * @throws {OperationError} what the cluster refuses for good
 */
export async function seedSettings(
  core: Pick<CoreApi, 'ask'>,
  settings: readonly SeededSetting[],
  { clock, tell, given }: Seeding,
): Promise<void> {
  if (settings.length === 0) return given();
  const names = settings.map(({ key }) => key).join(', ');
  const asked = giveAll(core, settings, tell).then(given, (error: unknown) => {
    if (!(error instanceof OperationError) || !error.transient) throw error;
    tell(`${names}: not set yet (${error.message}). To set it: ringpost set KEY VALUE, or start this node again`);
  });
  const late = Promise.withResolvers<void>();
  const cancel = clock.after(patienceMs, () => {
    tell(`${names}: set when enough other nodes run`);
    asked.catch((error: unknown) => tell(`${names}: not set. ${String(error)}`));
    late.resolve();
  });
  await Promise.race([asked, late.promise]).finally(cancel);
}

async function giveAll(
  core: Pick<CoreApi, 'ask'>,
  settings: readonly SeededSetting[],
  tell: (text: string) => void,
): Promise<void> {
  const principal = { kind: 'operator', id: '--set' } as const;
  const { kept } = await core.ask(clusterSettings, { kind: 'seed', settings }, { principal, timeoutMs: givenMsMax });
  for (const { key, value } of kept) {
    const now = value === null ? 'at its default' : value === '' ? 'at none' : `at "${formatSetting(key, value)}"`;
    tell(
      `${key} stays ${now}: it was set before, and --set gives a first value only. To change it: ringpost set ${key}`,
    );
  }
}
