/** `ringpost upgrade check`: typed with the new program, while the old one runs. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { clusterReport } from '../endpoints.ts';
import { dataFormatVersion, readDataHeader } from '../../../runtime/store/data-directory.ts';
import { readMembership } from '../../identity/identity-files.ts';
import { ownProtocol } from '../../mesh/hello.ts';
import type { ClusterReport } from '../status/report.ts';
import { upgradeRefused } from './codes.ts';
import { judgeUpgrade, type ProgramFacts, type UpgradePlace } from './upgrade.ts';

export interface UpgradeRowOptions {
  readonly version: string;
  /** Loaded when it is needed: it knows all actors. */
  readonly features: () => Promise<readonly string[]>;
}

export function upgradeRow({ version, features }: UpgradeRowOptions): CliRow {
  return {
    name: 'upgrade check',
    permission: clusterReport.permission,
    summary: 'Check whether this version can replace the one running on this node',
    details:
      'Run it with the new version before you stop the old one. It reads the data directory and asks the running node about the ' +
      'other nodes. It changes nothing.',
    examples: ['ringpost upgrade check', 'ringpost upgrade check --data /var/lib/ringpost --json'],
    needs: 'node',
    run: async (cli) => check(cli, { version, features: await features(), protocol: ownProtocol }),
  };
}

async function check(cli: Cli, own: ProgramFacts): Promise<void> {
  // Asked first, so that a user without access is told so, and not that the directory is empty.
  const report = await reportOf(cli);
  const isLocal = cli.remoteUrl === null;
  if (!isLocal) cli.note('The format of the data directory is checked only on the machine of the node.');
  const formatVersion = isLocal ? readDataHeader(cli.dataDirectory).formatVersion : dataFormatVersion;
  const identity = isLocal ? await readMembership(cli.dataDirectory) : null;
  const place: UpgradePlace = {
    dataFormat: formatVersion,
    features: report?.map?.features ?? identity?.features ?? [],
    others: report === null ? null : othersOf(report),
  };
  const { refusals, changes } = judgeUpgrade(own, place);
  if (refusals.length > 0) throw upgradeRefused(refusals);
  const running = report?.self.version ?? null;
  const { others } = place;
  await cli.print({ version: own.version, running, others, changes }, () =>
    [
      running === own.version && changes.length === 0
        ? `Version ${own.version} is already running here and can be restarted.`
        : `Version ${own.version} can replace ${running ?? 'the version that last ran here'}.`,
      others === null
        ? '  other nodes: not checked, because this node is stopped; repeat the check on a running node'
        : `  other nodes: ${others.map(({ id, version }) => `${id} ${version}`).join(' · ') || 'none'}`,
      ...changes.map((change) => `  ${change}`),
      'Upgrade one node at a time: stop it, start the new version, and wait until "ringpost cluster status --check" succeeds.',
    ].join('\n'),
  );
}

async function reportOf(cli: Cli): Promise<ClusterReport | null> {
  try {
    return await cli.node.call(clusterReport, {});
  } catch (error) {
    // Files say enough to refuse a program that is too old.
    if (error instanceof OperationError && error.code === 'notRunning') return null;
    throw error;
  }
}

function othersOf({ map, self }: ClusterReport): UpgradePlace['others'] {
  const started = (map?.nodes ?? []).filter(({ id, state }) => id !== self.id && state !== 'removed');
  return started.flatMap(({ id, started: last }) => {
    if (last === null) return [];
    const { version, features = [], protocol = [1, 1] } = last;
    return [{ id, version, features, protocol }];
  });
}
