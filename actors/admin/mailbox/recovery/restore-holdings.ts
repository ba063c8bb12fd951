/** Sends the node what each feature held for a removed account, and reports what came back and what was left out. */
import type { BackupReader, ObjectDamage } from '../../../../runtime/backup/repository/protocol.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatCount } from '../../../../runtime/cli/units.ts';
import type { RowRange } from '../../life-cycle/backed-up-rows.ts';
import { actorRows } from './backed-up-mailbox.ts';
import { mailboxRestoreHolding, namesShownMax, type WantedHolding } from './restore-admin.ts';

const batchRowsMax = 1_000;
const batchCharactersMax = 4 * 1024 * 1024;

export interface HoldingOutcome extends Omit<WantedHolding, 'ranges'> {
  readonly count: number;
  /** The first of the items. */
  readonly names: readonly string[];
  readonly damage: readonly ObjectDamage[];
}

/** Omits the holdings of which the backup has nothing. */
export async function restoreHoldings(
  cli: Cli,
  reader: BackupReader,
  wanted: readonly WantedHolding[],
  job: {
    readonly address: string;
    readonly accountId: string;
    readonly isDryRun: boolean;
    readonly onlyProtects?: true;
    readonly showsProgress: boolean;
  },
): Promise<HoldingOutcome[]> {
  const { showsProgress, ...args } = job;
  const progress = startProgress(cli.io, cli.clock, 'records', showsProgress);
  const outcomes: HoldingOutcome[] = [];
  let done = 0;
  for (const { ranges, ...holding } of wanted) {
    const damage: ObjectDamage[] = [];
    const names: string[] = [];
    let count = 0;
    for await (const batch of batchesOf(reader, ranges, damage)) {
      const upload = Buffer.from(`[${batch.join(',')}]`);
      const found = await cli.node.upload(mailboxRestoreHolding, { ...args, kind: holding.kind }, upload);
      count += found.count;
      names.push(...found.names.slice(0, namesShownMax - names.length));
      done += batch.length;
      progress.report(done, null);
    }
    if (count > 0 || damage.length > 0) outcomes.push({ ...holding, count, names, damage });
  }
  progress.end();
  return outcomes;
}

/** Yields rows as JSON. */
async function* batchesOf(
  reader: BackupReader,
  ranges: readonly RowRange[],
  damage: ObjectDamage[],
): AsyncGenerator<readonly string[], void, undefined> {
  let batch: string[] = [];
  let characters = 0;
  for (const range of ranges) {
    for await (const row of actorRows(reader, range, (one) => damage.push(one))) {
      batch.push(JSON.stringify(row));
      characters += batch.at(-1)!.length;
      if (batch.length < batchRowsMax && characters < batchCharactersMax) continue;
      yield batch;
      [batch, characters] = [[], 0];
    }
  }
  if (batch.length > 0) yield batch;
}

export function describeHoldings(outcomes: readonly HoldingOutcome[], isDryRun: boolean): string[] {
  const section = (heading: string, isLeftOut: boolean): string[] => {
    const lines = outcomes
      .filter((one) => one.isLeftOut === isLeftOut && one.count > 0)
      .map(({ title, names, count }) => {
        const more = count > names.length ? ` and ${formatCount(count - names.length)} more` : '';
        return `  ${title}: ${names.join(', ')}${more}`;
      });
    return lines.length === 0 ? [] : [heading, ...lines];
  };
  return [
    ...section(`${isDryRun ? 'Would restore' : 'Restored'}, as of the time of the backup:`, false),
    ...section('Left out, to be set up again if still needed:', true),
  ];
}
