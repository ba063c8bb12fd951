/** Turns the findings of the scrub into the result of `ringpost store verify`: what is affected, and what to do. */
import { keyspace } from '../../store/keys.ts';
import type { ScrubReport } from '../../store/scrub/api.ts';
import type { Damage, Finding, Owner, RepairOutcome } from '../../store/scrub/damage.ts';
import { unrepairedCount } from '../../store/scrub/state.ts';

export interface VerifyFinding<Affected = unknown> {
  readonly kind: Damage['kind'];
  readonly hash: string | null;
  /** The letter of the keyspace, for a row or a range. */
  readonly keyspace: string | null;
  readonly problem: string;
  readonly foundMs: number;
  readonly outcome: RepairOutcome;
  readonly affects: readonly Affected[];
  readonly fix: string | null;
}

export interface CheckResult<Affected> {
  readonly node: string;
  /** Null before the first check. */
  readonly startedMs: number | null;
  /** Null while the check is running. */
  readonly endedMs: number | null;
  readonly rows: number;
  readonly bodies: number;
  readonly bytes: number;
  readonly repaired: number;
  readonly unrepaired: number;
  /** Unrepaired ones first. The counts include those that do not fit into the list. */
  readonly findings: readonly VerifyFinding<Affected>[];
}

/** @param lastResort returns the fix for damaged data of an actor that no replica can repair */
export function checkResultOf<Affected>(
  { node, state }: ScrubReport,
  affectedBy: (owner: Owner) => Affected,
  lastResort: (finding: Finding) => string = () => restoreAll,
): CheckResult<Affected> {
  const { startedMs = null, endedMs = null, rows = 0, bodies = 0, bytes = 0 } = state.pass ?? {};
  const { repaired = [], repairedCount = 0 } = state.pass ?? {};
  const found = [...state.unrepaired, ...repaired];
  const findings = found.map((finding): VerifyFinding<Affected> => {
    const { damage, problem, foundMs, outcome, owners } = finding;
    return {
      kind: damage.kind,
      hash: damage.kind === 'body' ? damage.hash : null,
      keyspace: damage.kind === 'body' ? null : damage.key.charAt(0),
      problem,
      foundMs,
      outcome,
      affects: owners.map(affectedBy),
      fix: fixOf(finding, lastResort),
    };
  });
  const counts = { rows, bodies, bytes, repaired: repairedCount, unrepaired: unrepairedCount(state) };
  return { node, startedMs, endedMs, ...counts, findings };
}

export const restoreAll = 'restore a backup into a new data directory with "ringpost restore"';
const replaceNode = `replace this node with a new one that joins the cluster; for a single node, back it up if you can and ${restoreAll}`;
const expiring: readonly string[] = [keyspace.event, keyspace.dedup];

function fixOf(finding: Finding, lastResort: (finding: Finding) => string): string | null {
  const { damage, outcome } = finding;
  if (outcome === 'repaired') return null;
  if (outcome === 'rebuilding') return 'wait for the replica to be rebuilt; "ringpost cluster status" shows it';
  const space = damage.kind === 'row' ? damage.key.charAt(0) : null;
  if (space === keyspace.log)
    return 'bring all nodes up, and run "ringpost store verify" again before you restart this one';
  if (outcome === 'localOnly') return replaceNode;
  const wait =
    outcome === 'noIntactCopy' ? 'bring all nodes up and upgrade them, because the repair is retried; otherwise ' : '';
  if (expiring.includes(space ?? '')) return `${wait}ignore it: the row only records past activity`;
  return wait + lastResort(finding);
}
