/** Turns the findings of the scrub into the result of `ringpost store verify`: what is affected, and what to do. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { keyspace } from '../../../runtime/store/keys.ts';
import type { ScrubReport } from '../../../runtime/store/scrub/api.ts';
import type { Damage, Finding, Owner, RepairOutcome } from '../../../runtime/store/scrub/damage.ts';
import { unrepairedCount } from '../../../runtime/store/scrub/state.ts';
import { type Folder, mailboxes } from '../../user-data/mailbox/protocol.ts';
import type { AdminContext } from '../admin-context.ts';
import { query } from '../directory.ts';
import { mapBounded } from '../map-bounded.ts';

export interface Affected {
  readonly shard: number;
  /** The kind and key of the actor. */
  readonly kind: string | null;
  readonly key: string | null;
  /** For a mailbox that can be read: its addresses, and the place of the message. */
  readonly addresses: readonly string[];
  readonly folder: string | null;
  readonly uid: number | null;
  /** True for a message that is deleted and kept for `mailbox.keepDeleted`. */
  readonly isDeleted: boolean;
}

export interface VerifyFinding {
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

export interface VerifyResult {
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
  readonly findings: readonly VerifyFinding[];
}

interface MailboxNames {
  readonly addresses: readonly string[];
  readonly folders: readonly Folder[];
}

const lookupsAtOnce = 16;

export async function resultOf(context: AdminContext, { node, state }: ScrubReport): Promise<VerifyResult> {
  const { startedMs = null, endedMs = null, rows = 0, bodies = 0, bytes = 0 } = state.pass ?? {};
  const { repaired = [], repairedCount = 0 } = state.pass ?? {};
  const found = [...state.unrepaired, ...repaired];
  const affectedBy = await lookUpOwners(
    context,
    found.flatMap(({ owners }) => owners),
  );
  const findings = found.map((finding): VerifyFinding => {
    const { damage, problem, foundMs, outcome, owners } = finding;
    return {
      kind: damage.kind,
      hash: damage.kind === 'body' ? damage.hash : null,
      keyspace: damage.kind === 'body' ? null : damage.key.charAt(0),
      problem,
      foundMs,
      outcome,
      affects: owners.map(affectedBy),
      fix: fixOf(finding),
    };
  });
  const counts = { rows, bodies, bytes, repaired: repairedCount, unrepaired: unrepairedCount(state) };
  return { node, startedMs, endedMs, ...counts, findings };
}

/** Returns a function that gives the addresses, folder and UID for each of the owners. */
export async function lookUpOwners(
  context: AdminContext,
  owners: readonly Owner[],
): Promise<(owner: Owner) => Affected> {
  const ids = [...new Set(owners.flatMap((owner) => mailboxIdOf(owner) ?? []))];
  const names = new Map(await mapBounded(ids, lookupsAtOnce, async (id) => [id, await namesOf(context, id)] as const));
  return (owner) => affectedOf(owner, names.get(mailboxIdOf(owner) ?? ''));
}

export function describeAffected({ shard, kind, key, addresses, folder, uid, isDeleted }: Affected): string {
  if (kind === null) return `shard ${shard}`;
  return [
    `${kind} ${addresses.length > 0 ? addresses.join(', ') : key}`,
    ...(folder === null ? [] : [`folder ${folder}`]),
    ...(uid === null ? [] : [`UID ${uid}${isDeleted ? ' (deleted, and kept for undelete)' : ''}`]),
  ].join(', ');
}

const mailboxIdOf = ({ kind, key }: Owner): string | null => (kind === mailboxes.kind ? key : null);

async function namesOf(context: AdminContext, mailboxId: string): Promise<MailboxNames> {
  const mailbox = mailboxes.ref(mailboxId);
  // The damage itself may make the mailbox unreadable. Its id is shown then.
  const orNull = (error: unknown): null => {
    if (error instanceof OperationError) return null;
    throw error;
  };
  const [summary, folders] = await Promise.all([
    query(context, mailbox, { kind: 'summary', withAddresses: true }).catch(orNull),
    query(context, mailbox, { kind: 'folders' }).catch(orNull),
  ]);
  return { addresses: summary?.addresses ?? [], folders: folders ?? [] };
}

function affectedOf({ shard, kind, key, tag }: Owner, names: MailboxNames | undefined): Affected {
  // `bodyTag` and `keptTag` in `actors/user-data/mailbox/rows.ts` write these tags.
  const place = names === undefined ? null : /^(kept )?(\d+):(\d+)$/.exec(tag ?? '');
  return {
    shard,
    kind,
    key,
    addresses: names?.addresses ?? [],
    folder: names?.folders.find(({ folderId }) => folderId === Number(place?.[2]))?.name ?? null,
    uid: place === null ? null : Number(place[3]),
    isDeleted: place?.[1] !== undefined,
  };
}

const restoreAll = 'restore a backup into a new data directory with "ringpost restore"';
const replaceNode = `replace this node with a new one that joins the cluster; for a single node, back it up if you can and ${restoreAll}`;
const expiring: readonly string[] = [keyspace.event, keyspace.dedup];

function fixOf({ damage, outcome, owners }: Finding): string | null {
  if (outcome === 'repaired') return null;
  if (outcome === 'rebuilding') return 'wait for the replica to be rebuilt; "ringpost cluster status" shows it';
  const space = damage.kind === 'row' ? damage.key.charAt(0) : null;
  if (space === keyspace.log)
    return 'bring all nodes up, and run "ringpost store verify" again before you restart this one';
  if (outcome === 'localOnly') return replaceNode;
  const wait =
    outcome === 'noIntactCopy' ? 'bring all nodes up and upgrade them, because the repair is retried; otherwise ' : '';
  if (damage.kind === 'body') {
    return `${wait}run "ringpost store verify --last --from <backup target>", or delete the message`;
  }
  if (expiring.includes(space ?? '')) return `${wait}ignore it: the row records past activity, and holds no mail`;
  if (!owners.some((owner) => mailboxIdOf(owner) !== null)) return `${wait}${restoreAll}`;
  return `${wait}export what is readable with "ringpost mailbox export", then ${restoreAll}, and import the newer mail`;
}
