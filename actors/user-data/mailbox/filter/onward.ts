/**
 * Sends a redirect, a vacation reply or a notification by notices, unless it was sent before or the mailbox has sent too much.
 *
 * A script can choose both the recipient and the text, so without the limit a stolen password would be an open relay.
 */
import type { Turn } from '../../../../runtime/actor/actor.ts';
import { deliveryDomains } from '../../../delivery/delivery-domain/protocol.ts';
import { bodiesOfPost, fanOutOf } from '../../../delivery/fan-out/protocol.ts';
import { wantsReport } from '../../../mail/dsn-wishes.ts';
import { bodiesOfDelivery, editedForm, type Onward, type SharedStore } from '../../../mail/filter-plan.ts';
import { type IncomingMessage, type Recipient, withoutSubmitter } from '../../../mail/message.ts';
import { type Post, unknownPoster } from '../../../mail/post.ts';
import { mailboxes } from '../protocol.ts';
import { hasMark, putMark } from './marks.ts';
import { sentKey, type SentRow } from './rows.ts';

const hourMs = 3_600_000;
/** Each notice repeats the MIME structure. A turn with hundreds of them would be too large, and the delivery would fail. */
const structuresMax = 10;

export function sendOnward(
  turn: Turn,
  original: IncomingMessage,
  { mark, local, remote, outgoing, content, post }: Onward,
  sendsPerDayMax: number,
): 'sent' | 'repeated' | 'overLimit' {
  if (mark !== null && hasMark(turn, mark.key)) return 'repeated';
  const outside = remote.reduce((sum, { recipients }) => sum + recipients.length, post?.targets.length ?? 0);
  if (outside > 0 && !countSent(turn, outside, sendsPerDayMax)) return 'overLimit';
  if (mark !== null) putMark(turn, mark.key, mark.periodMs, null);
  const message = editedForm(original, content);
  const delivered = local.length > structuresMax ? { ...message, structure: null } : message;
  for (const recipient of local) {
    turn.tell(
      mailboxes.ref(recipient.mailboxId),
      { kind: 'deliver', message: delivered, recipient },
      bodiesOfDelivery(message, recipient),
    );
  }
  const { structure: _forImap, ...mail } = message;
  // Without a submitter, the courier rewrites a foreign reverse-path (SRS) and a report hides the target from the sender.
  // The stream is the sender's choice, and without a submitter it could mark the message as exempt from TLS policies.
  // The redirect belongs to the recipient, so the sender's tracking ends here.
  const { tracking: _ofSender, reportTo: _record, ...envelope } = mail.envelope;
  const leaving = { ...mail, ...outgoing, envelope: { ...withoutSubmitter(envelope), stream: null } };
  for (const { domain, recipients } of remote) {
    turn.tell(deliveryDomains.ref(domain), { kind: 'enqueue', message: leaving, recipients }, [leaving.body]);
  }
  if (post !== undefined) {
    const reached = {
      mailboxIds: local.map(({ mailboxId }) => mailboxId),
      remote: remote.flatMap(({ recipients }) => recipients.map(({ address }) => address)),
    };
    const posted: Post = {
      ...post,
      message: { ...message, envelope: leaving.envelope },
      poster: unknownPoster,
      outgoing,
      reached,
    };
    turn.tell(fanOutOf(message.mailId), { kind: 'post', post: posted }, bodiesOfPost(posted));
  }
  return 'sent';
}

/** Sends a copy to the mailbox of a shared folder (`shared-copy.ts`). */
export function sendShared(
  turn: Turn,
  message: IncomingMessage,
  given: Recipient,
  store: SharedStore,
  isKept: boolean,
): void {
  // This mailbox has reported the delivery, so a copy that comes back must not do so again.
  const { filter: _plan, filterIfDuplicate: _otherPlan, index: _index, wishes, ...rest } = given;
  const recipient: Recipient = {
    ...rest,
    ...(wishes && { wishes: { ...wishes, notify: [wantsReport(wishes, 'failure') ? 'failure' : 'never'] } }),
  };
  const { body } = store.content ?? message;
  turn.tell(
    mailboxes.ref(store.mailboxId),
    { kind: 'filed', message: { ...message, structure: null }, recipient, store, isKept },
    body.hash === message.body.hash ? [body] : [body, message.body],
  );
}

/** Returns false, and counts nothing, if the last day would then have more than `most` recipients. */
function countSent(turn: Turn, recipients: number, most: number): boolean {
  const now = Math.floor(turn.nowMs / hourMs);
  const hours = new Map((turn.get<SentRow>(sentKey) ?? []).filter(([hour]) => hour >= now - 24 && hour <= now + 1));
  hours.set(now, (hours.get(now) ?? 0) + recipients);
  if ([...hours.values()].reduce((sum, count) => sum + count, 0) > most) return false;
  turn.put(sentKey, [...hours] satisfies SentRow);
  return true;
}
