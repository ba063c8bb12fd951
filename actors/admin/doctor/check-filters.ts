/** The check `filters`: ClamAV, rspamd and the milters answer. The node asks them, since its user and sandbox decide what it can reach. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { type CheckContext, type CheckResult, problem, skipped, warning } from './check.ts';
import { doctorFilters } from './doctor-admin.ts';

const consequences = {
  defer: 'inbound mail is deferred',
  accept: 'inbound mail is accepted without this check',
  noLearning: 'rspamd does not learn',
} as const;

export async function checkFilters({ node }: Pick<CheckContext, 'node'>): Promise<CheckResult> {
  if (node === null || (await node.cluster()) === null) return skipped('needs a running node that has a quorum');
  const filters = await node.call(doctorFilters, {}).catch((error: unknown) => {
    // A node of an earlier version has no content filters.
    if (error instanceof OperationError && error.code === 'unknownCommand') return [];
    throw error;
  });
  if (filters.length === 0) return skipped('no content filter is set');
  const findings = filters.flatMap(({ setting, address, failure, effect }) => {
    if (failure === null) return [];
    const what = `${address} (${setting}) failed: ${failure}; ${consequences[effect]}`;
    const fix = `check that it runs and that the node's user may connect to it, or correct the setting ${setting}`;
    return [(effect === 'noLearning' ? warning : problem)('filterUnavailable', what, fix)];
  });
  return { summary: filters.map(({ address }) => address).join(', '), findings };
}
