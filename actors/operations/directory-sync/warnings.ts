/** The warnings about the LDAP sync, which `status`, `doctor` and `directory status` show. */
import { problemOf } from '../../../runtime/base/errors.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { NodeProblem } from '../../../runtime/node/cluster-port.ts';
import { failuresMin, lossCount, type Losses, type SyncState } from './protocol.ts';

/** Completes "it would …". */
export const lossesText = ({ people, groups, aliases = 0, addresses = 0, quotas = 0 }: Losses): string =>
  [
    ...(people > 0 ? [`disable ${formatPlural(people, 'person', 'people')}`] : []),
    ...(groups > 0 ? [`empty ${formatPlural(groups, 'group')}`] : []),
    ...(aliases > 0 ? [`remove aliases of ${formatPlural(aliases, 'person or group', 'people or groups')}`] : []),
    ...(addresses > 0 ? [`give ${formatPlural(addresses, 'person', 'people')} the address of another`] : []),
    ...(quotas > 0 ? [`lower ${formatPlural(quotas, 'quota')}`] : []),
  ].join(' and ');

export const confirmFix = (losses: Losses): string =>
  `correct the directory, or run "ringpost directory confirm", which shows the list. To skip that check, run "ringpost directory sync --confirm ${lossCount(losses)}".`;

export function syncWarnings({ last, failures, stopped }: SyncState): NodeProblem[] {
  const warnings: NodeProblem[] = [];
  if (stopped !== null) {
    const what = `The LDAP sync needs a confirmation to ${lossesText(stopped)}.`;
    warnings.push({ code: 'directorySyncStopped', what, cure: confirmFix(stopped) });
  }
  if (failures >= failuresMin && last?.error != null) {
    const what = `The LDAP sync has failed ${failures} times in a row, so leavers are not disabled. ${problemOf(last.error)}`;
    warnings.push({ code: 'directorySyncFailing', what, cure: last.error.fix ?? 'run "ringpost directory test".' });
  }
  const skipped = last?.outcome === 'done' ? last.people.skipped + last.groups.skipped : 0;
  if (skipped > 0) {
    const what = `The LDAP sync has skipped ${formatPlural(skipped, 'entry', 'entries')} of the directory.`;
    warnings.push({ code: 'directoryEntriesSkipped', what, cure: 'run "ringpost directory status" to see why.' });
  }
  return warnings;
}
