/** The part of the backup commands that keeps a cluster and a copy of it from pruning each other's backups (`../schedule/origins.ts`). */
import { backupFacts } from '../../admin/backup.ts';
import { OperationError } from '../../base/errors.ts';
import type { Cli } from '../../cli/cli-row.ts';
import type { Input } from '../../cli/input.ts';
import { formatPlural } from '../../cli/units.ts';
import type { PruneRules } from '../repository/protocol.ts';
import { foreignBackups, originsMax } from '../schedule/origins.ts';
import { targetShared } from './codes.ts';
import { readOrigins, recordOrigins } from './schedule-admin.ts';
import { isScheduledJob } from './target-options.ts';

/** Returns false if the cluster could not record it. The backup is then made anyway, and counts as its own. */
export async function recordOwnBackup({ node }: Cli, id: string): Promise<boolean> {
  try {
    await node.call(recordOrigins, { own: [id], others: [] });
    return true;
  } catch (error) {
    if (error instanceof OperationError) return false;
    throw error;
  }
}

/** A scheduled prune fails on a shared target, so that the status shows it. A manual one warns. */
export function originJudge(cli: Cli, input: Input, location: string): NonNullable<PruneRules['judgeOrigins']> {
  const isClaim = input.flag('claim');
  const read = () => Promise.all([cli.node.call(readOrigins, {}), cli.node.call(backupFacts, {})]);
  const unanswered = (error: unknown): null => {
    // A manual prune needs no node.
    const isExpected = error instanceof OperationError && (error.code === 'featureOff' || !isScheduledJob(cli));
    if (isClaim || !isExpected) throw error;
    return null;
  };

  return async (backups) => {
    const answer = backups.some(({ isRecorded }) => isRecorded) ? await read().catch(unanswered) : null;
    if (answer === null) return { isShared: false, others: [] };
    const [origins, facts] = answer;
    const foreign = foreignBackups(backups, origins, facts);
    if (foreign.length === 0) return { isShared: false, others: origins.others };

    if (isClaim) {
      if (!input.flag('dry-run'))
        await cli.node.call(recordOrigins, { own: [], others: foreign.slice(-originsMax - 1) });
      cli.note(
        `A copy made ${formatPlural(foreign.length, 'backup')}, which a restore may still choose: ${foreign.join(', ')}.`,
      );
      return { isShared: false, others: [...origins.others, ...foreign] };
    }
    const error = targetShared(location, foreign.at(-1)!);
    if (isScheduledJob(cli)) throw error;
    cli.note(`warning: ${error.data.text}`);
    return { isShared: true, others: [] };
  };
}
