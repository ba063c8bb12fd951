/**
 * Keeps each account's total of the mail that waits in one actor, and reports it to the account's send limit actor.
 *
 * Reports are batched, so a campaign costs no notice per message. Each has the total and not a difference, so it corrects a lost one.
 */
import type { Turn } from '../../runtime/actor/actor.ts';
import type { RestoredActor } from '../../runtime/backup/restore/protocol.ts';
import {
  type Amount,
  type BacklogPlace,
  noAmount,
  sendLimits,
  totalKey,
  unreportedKey,
} from '../directory/send-limit/protocol.ts';

export const backlogTimer = 'backlog';

const reportDelayMs = 500;
const reportsPerTurnMax = 200;

/** @param by 1 for a message that begins to count, and -1 for one that leaves */
export function changeBacklog(turn: Turn, accountId: string, by: 1 | -1, sizeBytes: number): void {
  const { count, bytes } = turn.get<Amount>(totalKey(accountId)) ?? noAmount;
  if (count + by <= 0) turn.delete(totalKey(accountId));
  else turn.put(totalKey(accountId), { count: count + by, bytes: bytes + by * sizeBytes } satisfies Amount);
  if (turn.get(unreportedKey(accountId)) !== undefined) return;
  if (turn.range({ prefix: ['n'], limit: 1 }).length === 0) turn.setTimer(backlogTimer, turn.nowMs + reportDelayMs);
  turn.put(unreportedKey(accountId), true);
}

/** Handles `backlogTimer`. */
export function reportBacklog(turn: Turn, place: BacklogPlace): void {
  const rows = turn.range({ prefix: ['n'], limit: reportsPerTurnMax });
  for (const { key } of rows) {
    const accountId = String(key[1]);
    const amount = turn.get<Amount>(totalKey(accountId)) ?? noAmount;
    turn.tell(sendLimits.ref(accountId), { kind: 'waiting', place, source: turn.key, amount });
    turn.delete(key);
  }
  if (rows.length === reportsPerTurnMax) turn.setTimer(backlogTimer, turn.nowMs + 1);
}

/** Counts the totals of a restored actor again, because it may have lost messages, and has all of them reported. */
export class RestoredBacklog {
  readonly #totals = new Map<string, Amount>();

  add(accountId: string | null, sizeBytes: number): void {
    if (accountId === null) return;
    const { count, bytes } = this.#totals.get(accountId) ?? noAmount;
    this.#totals.set(accountId, { count: count + 1, bytes: bytes + sizeBytes });
  }

  async save(actor: RestoredActor): Promise<void> {
    const accountIds = new Set(this.#totals.keys());
    for (const name of ['o', 'n']) for await (const { key } of actor.rows([name])) accountIds.add(String(key[1]));
    for (const accountId of accountIds) {
      const total = this.#totals.get(accountId);
      if (total === undefined) actor.delete(totalKey(accountId));
      else actor.put(totalKey(accountId), total);
      actor.put(unreportedKey(accountId), true);
    }
    if (accountIds.size > 0) actor.setTimer(backlogTimer, actor.nowMs + reportDelayMs);
  }
}
