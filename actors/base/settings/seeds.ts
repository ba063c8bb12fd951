/**
 * Initial values of cluster-wide settings, given at start: `ringpost quickstart --set relay=127.0.0.1:2526`.
 *
 * Such a value never replaces one that was set before. An invalid value is rejected before the node creates anything.
 * Leaves to others: the configuration keys, which `--set` also accepts (`runtime/config/load.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { explained, OperationError, problemOf, refused } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { isLmtpRoute } from '../../mail/host-port.ts';
import { clusterSettings, type SeededSetting, sizeLimitKey } from './protocol.ts';
import { isMapSetting } from './replication.ts';
import type { SettingCatalogue } from './lookup.ts';

export interface SplitSets {
  /** `key=value`, as they were given: for the configuration, which rejects unknown keys. */
  readonly node: readonly string[];
  readonly cluster: readonly SeededSetting[];
  /** About values of settings that were probably meant differently. */
  readonly warnings: readonly string[];
}

/** A new cluster starts with these instead of the defaults, which must keep an upgraded cluster as it was. */
export const newClusterSettings: readonly string[] = [
  'inbound.enforce=true',
  'spam.signals=on',
  'mailbox.keepDeleted=14d',
];

/** The later of two values for one key wins. @throws {OperationError} `badSetting` */
export function splitSets(catalogue: SettingCatalogue, sets: readonly string[]): SplitSets {
  const node: string[] = [];
  const cluster = new Map<string, string>();
  const warnings: string[] = [];
  for (const set of sets) {
    const equals = set.indexOf('=');
    const name = set.slice(0, Math.max(0, equals)).trim();
    if (name === sizeLimitKey || !catalogue.isSettingKey(name)) {
      node.push(set);
      continue;
    }
    const { key, value } = catalogue.parseSetting(name, set.slice(equals + 1));
    if (isMapSetting(key) || (key.startsWith('routes.') && isLmtpRoute(value))) {
      throw refused('badSetting', {
        problem: `${key} cannot be given with --set, because it is checked against the nodes of the running cluster.`,
        fix: `start without it, then run "ringpost set ${key} ${value || 'none'}" when all nodes have joined.`,
      });
    }
    cluster.set(key, value);
    const warning = catalogue.settingWarning(key, set.slice(equals + 1));
    if (warning !== null) warnings.push(warning);
  }
  return { node, cluster: [...cluster].map(([key, value]) => ({ key, value })), warnings };
}

/**
 * Like `splitSets`, for a long-running process, whose command line every local user can read. A secret is rejected for a new node.
 * An existing node starts without it, because earlier versions accepted it and the cluster already has the value.
 * @param tell prints a message for the operator
 * @throws {OperationError} `badSetting`, `secretInCommandLine`
 */
export function splitSetsOfNode(
  catalogue: SettingCatalogue,
  sets: readonly string[],
  hasNode: boolean,
  tell: (text: string) => void,
): SplitSets {
  const split = splitSets(catalogue, sets);
  for (const warning of split.warnings) tell(`warning: ${warning}`);
  const isSecret = ({ key }: SeededSetting): boolean => catalogue.settingOf(key).is.isSecret === true;
  const secret = split.cluster.find(isSecret);
  if (secret === undefined) return split;
  const problem = `--set ${secret.key} would show the secret in the process list for as long as the node runs.`;
  const fix = `start without it, then run "ringpost set ${secret.key} --stdin".`;
  if (!hasNode) throw refused('secretInCommandLine', { problem, fix });
  tell(explained({ problem: `${problem} It is ignored.`, fix }).text);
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
const waitMsMax = 5_000;
/** So long the others may take. */
const givenMsMax = 24 * 3_600_000;

/**
 * Settles when the settings are given, or when others have to start first: they are given when these do, as long as `core` is open.
 * @throws {OperationError} when the cluster rejects them permanently
 */
export async function seedSettings(
  catalogue: SettingCatalogue,
  core: Pick<CoreApi, 'ask'>,
  settings: readonly SeededSetting[],
  { clock, tell, given }: Seeding,
): Promise<void> {
  if (settings.length === 0) return given();
  const names = settings.map(({ key }) => key).join(', ');
  const asked = giveAll(catalogue, core, settings, tell).then(given, (error: unknown) => {
    if (!(error instanceof OperationError) || !error.transient) throw error;
    const problem = `Could not set ${names} yet: ${problemOf(error.data)}`;
    tell(explained({ problem, fix: 'run "ringpost set KEY VALUE", or restart this node.' }).text);
  });
  const late = Promise.withResolvers<void>();
  const cancel = clock.after(waitMsMax, () => {
    tell(`${names} will be set when enough other nodes are running.`);
    asked.catch((error: unknown) => tell(`Could not set ${names}: ${String(error)}`));
    late.resolve();
  });
  await Promise.race([asked, late.promise]).finally(cancel);
}

async function giveAll(
  catalogue: SettingCatalogue,
  core: Pick<CoreApi, 'ask'>,
  settings: readonly SeededSetting[],
  tell: (text: string) => void,
): Promise<void> {
  const principal = { kind: 'operator', id: '--set' } as const;
  const { kept } = await core.ask(clusterSettings, { kind: 'seed', settings }, { principal, timeoutMs: givenMsMax });
  for (const { key, value } of kept) {
    const current =
      value === null
        ? 'its default'
        : value === ''
          ? 'none'
          : `"${catalogue.formatSetting(key, catalogue.redactSetting(key, value))}"`;
    const problem = `${key} stays at ${current}: it was set before, and --set gives only an initial value.`;
    tell(explained({ problem, fix: `change it with "ringpost set ${key} VALUE".` }).text);
  }
}
