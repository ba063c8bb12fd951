/**
 * Adjusts scheduled mail that was restored from a backup. The lost cluster has probably sent the messages whose time has passed when
 * the restored node starts, so they enter the queue as held. The others keep their time.
 */
import type { ActorRestore, RestoredActor } from '../../../runtime/backup/restore/protocol.ts';
import type { RestoredAccount } from '../../directory/account/protocol.ts';
import { RestoredBacklog } from '../account-backlog.ts';
import {
  addresseeKeys,
  bodiesOf,
  chargedAccountOf,
  dueKey,
  type HeldRow,
  knownKey,
  releaseTimer,
  summaryOf,
  wakeKey,
} from './rows.ts';

export const scheduledMailRestore = (accounts: ReadonlyMap<string, RestoredAccount>): ActorRestore => ({
  compares: [],
  async actor(actor) {
    // The index is built again, in case it has lost rows or names messages that are lost. Checks of the suppression list begin again.
    for (const name of ['d', 'h', 'c', 'r', 'a', 't', 'z'])
      for await (const { key } of actor.rows([name])) actor.delete(key);
    const backlog = new RestoredBacklog();
    for await (const { key, value: stored } of actor.rows<HeldRow>(['m'])) {
      const value = stoppedIfRestricted(actor, stored, accounts);
      if (!keepBodies(actor, value)) {
        actor.delete(key);
        continue;
      }
      backlog.add(chargedAccountOf(value), value.accept.message.body.sizeBytes);
      actor.put(dueKey(value), summaryOf(value));
      for (const each of addresseeKeys(value)) actor.put(each, null);
      actor.put(key, { ...value, isRestored: true } satisfies HeldRow);
    }
    await backlog.save(actor);
    actor.put(wakeKey, actor.nowMs);
    actor.setTimer(releaseTimer, actor.nowMs);
  },

  bodyOf([name], row: HeldRow) {
    const [first] = name === 'm' ? bodiesOf(row.accept) : [];
    return first === undefined ? null : { hash: first.body.hash, tag: first.tag };
  },
});

function stoppedIfRestricted(
  { later }: RestoredActor,
  row: HeldRow,
  accounts: ReadonlyMap<string, RestoredAccount>,
): HeldRow {
  const { accountId, mailId } = summaryOf(row);
  const account = accounts.get(accountId ?? '');
  if (row.isStopped === true || account?.isRestricted !== true) return row;
  later?.carriedOver(`${account.address}: its scheduled message ${mailId} is held.`);
  return { ...row, isStopped: true };
}

function keepBodies(actor: RestoredActor, { accept, spoolKey }: HeldRow): boolean {
  if (!actor.isDamaged || bodiesOf(accept).every(({ body, tag }) => actor.keepBody(body, tag))) return true;
  const { mailId, envelope } = accept.message;
  actor.delete(knownKey(spoolKey));
  actor.lost({
    kind: 'queueEntry',
    text: `Scheduled message ${mailId} from <${envelope.reversePath}>: its body is lost.`,
  });
  return false;
}
