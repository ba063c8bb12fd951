/** The sender and the recipients of a queue event, which the log has and the stored trace omits. */
import type { ActorEvent } from '../../../runtime/actor/actor.ts';
import type { OutgoingMessage, RemoteRecipient } from '../../mail/outgoing.ts';
import type { RecipientResult } from './protocol.ts';
import type { ItemRow } from './rows.ts';

type LogLines = NonNullable<ActorEvent['logLines']>;

function lineOf({ envelope }: OutgoingMessage, { address: to, via }: RemoteRecipient): LogLines[number] {
  const from = envelope.reversePath;
  return via === undefined ? { from, to } : { from, to, via };
}

export function recipientLines(message: OutgoingMessage, recipients: readonly RemoteRecipient[]): LogLines {
  return recipients.map((recipient) => lineOf(message, recipient));
}

export function resultLines(
  { message, recipients }: ItemRow,
  settled: readonly { readonly position: number; readonly result: RecipientResult }[],
): LogLines {
  return settled.map(({ position, result: { code, enhanced, text } }) => ({
    ...lineOf(message, recipients[position]!),
    code,
    enhanced,
    text,
  }));
}
