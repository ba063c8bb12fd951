/**
 * Holds a queue that was restored from a backup. The lost cluster has probably sent most of it since, so only the operator can
 * decide to send it again. A held item neither expires nor bounces.
 *
 * The counters and the time indexes are built again from the items, which also repairs a queue that has lost rows.
 */
import type { ActorRestore, RestoredActor } from '../../../runtime/backup/restore/protocol.ts';
import { RestoredBacklog } from '../account-backlog.ts';
import { chargedAccountOf } from './accounts.ts';
import { domainOf } from './lanes.ts';
import { type DeliveryDomainNotice, type ItemId, itemRecipientsMax } from './protocol.ts';
import { newState } from './enqueue.ts';
import { reportTag } from './reports.ts';
import {
  countedAs,
  droppedKey,
  firstHead,
  type HeadRow,
  headKey,
  type ItemRow,
  itemKey,
  type Mutable,
  reportDueKey,
  type ReportRow,
  type ReportTimesRow,
  reportTimesKey,
  type StateRow,
  stateKey,
} from './rows.ts';
import { wakeTimer } from './wake.ts';

/** The first key parts of the indexes by time and rank, the senders' ranks, the waitlist, the dialogues and the report schedule. */
const derivedRows = ['a', 'd', 'b', 'r', 'q', 'k', 'u', 'w', 'v', 'x', 'g', 'e', 't'];

export const queueRestore: ActorRestore = {
  actor: holdQueue,

  bodyOf([name, id], row: ItemRow & ReportRow) {
    if (name === 'i') return { hash: row.message.body.hash, tag: String(id) };
    return name === 'p' ? { hash: row.body.hash, tag: reportTag(String(id)) } : null;
  },

  notice(notice: DeliveryDomainNotice, queue) {
    if (notice.kind !== 'enqueue') return null;
    queue.held += Math.ceil(notice.recipients.length / itemRecipientsMax);
    return { ...notice, isHeld: true };
  },

  lostNotice(notice: DeliveryDomainNotice) {
    return notice.kind === 'enqueue' ? { kind: 'queueEntry', text: `${describe(notice)}: its body is lost.` } : null;
  },
};

async function holdQueue(actor: RestoredActor): Promise<void> {
  const { isPaused, policy, forgets, pauses, countedTo } = {
    ...firstHead,
    ...actor.get<HeadRow>(headKey),
  };
  const head: Mutable<HeadRow> = {
    ...firstHead,
    ...(pauses && { pauses }),
    ...(countedTo !== undefined && { countedTo }),
    isPaused,
    policy,
    forgets: forgets && !actor.isDamaged,
  };
  for (const name of derivedRows) for await (const { key } of actor.rows([name])) actor.delete(key);
  const backlog = new RestoredBacklog();
  for await (const { key, value } of actor.rows<ItemRow>(['i'])) holdItem(actor, head, backlog, String(key[1]), value);
  await backlog.save(actor);
  for await (const { value } of actor.rows<ReportRow>(['p'])) keepReport(actor, head, value);
  if (actor.isDamaged) await removeRemains(actor);
  if (head.dropped + head.reports > 0 || head.hasUncounted === true) {
    head.wakeMs = actor.nowMs;
    actor.setTimer(wakeTimer, actor.nowMs);
  }
  actor.put(headKey, head);
}

function holdItem(
  actor: RestoredActor,
  head: Mutable<HeadRow>,
  backlog: RestoredBacklog,
  id: ItemId,
  row: ItemRow,
): void {
  if (actor.isDamaged && !actor.keepBody(row.message.body, id)) {
    actor.delete(itemKey(id));
    actor.delete(stateKey(id));
    return actor.lost({ kind: 'queueEntry', text: `${describe(row)}: its body is lost.` });
  }
  if (id <= (head.countedTo ?? '')) backlog.add(chargedAccountOf(row), row.message.body.sizeBytes);
  else if (chargedAccountOf(row) !== null) head.hasUncounted = true;
  const {
    rank: _rank,
    isStopping: _isStopping,
    isPaused: _isPaused,
    ...before
  } = actor.get<StateRow>(stateKey(id)) ?? newState(actor.nowMs, false);
  // No result of an earlier attempt can arrive any more.
  const since = before.state === 'held' ? {} : { heldMs: actor.nowMs - actor.lag.elapsedMs };
  const state: StateRow = { ...before, ...since, state: 'held', dueMs: null, attempt: null };
  actor.put(stateKey(id), state);
  head[countedAs(state)]++;
  if (state.droppedUntilMs !== null) return actor.put(droppedKey(state.droppedUntilMs, id), null);
  actor.queue.held++;
  if (before.state === 'held') actor.queue.heldBefore++;
}

function keepReport(actor: RestoredActor, head: Mutable<HeadRow>, report: ReportRow): void {
  const { reportId, body, envelope } = report;
  if (actor.isDamaged && !actor.keepBody(body, reportTag(reportId))) {
    actor.delete(['p', reportId]);
    return actor.lost({ kind: 'queueEntry', text: `A delivery report to ${envelope.reversePath}: its body is lost.` });
  }
  actor.put(reportTimesKey(reportId), { dueMs: actor.nowMs, handed: 0 } satisfies ReportTimesRow);
  actor.put(reportDueKey(actor.nowMs, reportId), null);
  head.reports++;
}

/** Removes the states of items whose own row is lost. */
async function removeRemains(actor: RestoredActor): Promise<void> {
  for await (const { key } of actor.rows(['s'])) {
    if (actor.get(itemKey(String(key[1]))) === undefined) actor.delete(key);
  }
  for (const tag of actor.unclaimedTags()) {
    actor.lost({ kind: 'queueEntry', text: `Queue entry ${tag} for ${domainOf(actor.key)}: its row is lost.` });
  }
}

function describe({ message, recipients }: Pick<ItemRow, 'message' | 'recipients'>): string {
  const to = recipients.map(({ address }) => address).join(', ');
  return `Queued message ${message.mailId} from <${message.envelope.reversePath}> to ${to}`;
}
