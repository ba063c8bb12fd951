/** The table of the cluster's subcommands. */
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { rebuildRow } from '../rebuild/rebuild-row.ts';
import { standbyRows } from '../standby/standby-rows.ts';
import { clusterRows } from './cluster-rows.ts';
import { type FormingCommands, formingRows } from './forming-rows.ts';
import { memberRows } from './member-rows.ts';
import { promoteRow, type PromotionRisks } from './promote-row.ts';
import { type UpgradeRowOptions, upgradeRow } from './upgrade-row.ts';

/** What they need of the whole program. */
export type ClusterCommands = FormingCommands & UpgradeRowOptions;

interface ApplicationWording {
  /** Replaces parts of the help, by the name of the command. */
  readonly help: Readonly<Record<string, Partial<Pick<CliRow, 'summary' | 'details' | 'examples'>>>>;
  readonly promotionRisks: PromotionRisks;
}

export function clusterCliRows(commands: ClusterCommands, wording?: ApplicationWording): readonly CliRow[] {
  return [
    ...formingRows(commands),
    ...clusterRows,
    ...memberRows,
    ...standbyRows,
    rebuildRow,
    promoteRow(wording?.promotionRisks),
    upgradeRow(commands),
  ].map((row) => ({ ...row, ...wording?.help[row.name] }));
}
