/** Records what happened to the recipients of a queue item, for the trace and the log. */
import type { ActorEvent } from '../../../runtime/actor/actor.ts';
import { withTraceId } from '../../../runtime/observe/tracing/traceparent.ts';
import type { OutgoingMessage, RemoteRecipient } from '../../mail/outgoing.ts';
import { tlsRequestOf } from '../../mail/tls-request.ts';
import type { ItemId, RecipientResult } from './protocol.ts';
import type { Queue } from './queue.ts';
import { replyCharactersMax } from './replies.ts';
import { viaDetail } from './via.ts';

interface QueueEvent {
  readonly kind: string;
  readonly itemId: ItemId;
  readonly message: OutgoingMessage;
  readonly recipients: readonly RemoteRecipient[];
  /** In the order of `recipients`. */
  readonly results?: readonly RecipientResult[] | undefined;
  readonly detail?: ActorEvent['detail'];
  /** Leaves out `addresses`, for a turn that has too many recipients to store them. */
  readonly isBrief?: boolean;
}

/**
 * Records one event for the recipients that share a reply and a forwarding domain. The domain decides which admin sees the event.
 * `to` names a single recipient, and `addresses` several. The log gets a line for each.
 */
export function recordRecipients({ turn, domain }: Queue, event: QueueEvent): void {
  const {
    kind,
    itemId,
    message: { mailId, envelope, header },
    recipients,
    results,
  } = event;
  const entries = recipients.map((recipient, at) => {
    const result = results?.[at];
    const reply = result && { code: result.code, enhanced: result.enhanced, text: result.text };
    return { to: recipient.address, via: recipient.via, origin: viaDetail(recipient), reply };
  });
  const groups =
    entries.length === 1
      ? [entries]
      : Map.groupBy(entries, (each) => JSON.stringify([each.origin, each.reply])).values();
  for (const group of groups) {
    const { to, origin, reply } = group[0]!;
    const detail = {
      domain,
      item: itemId,
      recipients: group.length,
      to: group.length === 1 ? to : null,
      ...(group.length > 1 && event.isBrief !== true && { addresses: group.map((each) => each.to).join(', ') }),
      ...(kind === 'queued' && tlsRequestOf(envelope)),
      ...event.detail,
      ...(reply && { ...reply, text: reply.text.slice(0, replyCharactersMax) }),
      ...origin,
    };
    const logLines = group.map((each) => ({
      from: envelope.reversePath,
      author: header.from,
      to: each.to,
      ...(each.via !== undefined && { via: each.via }),
      ...reply,
    }));
    turn.record({ subject: mailId, kind, detail: withTraceId(detail, envelope), logLines });
  }
}
