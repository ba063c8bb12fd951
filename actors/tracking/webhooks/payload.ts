/** The JSON body of a request, in the format of its webhook. */
import type { MailEvent } from '../event-log/protocol.ts';
import { eventJson } from '../client/event-json.ts';
import type { Webhook } from './protocol.ts';
import { sesPayload } from './ses-payload.ts';

export function payloadOf({ format, destination: { includesSubjects } }: Webhook, event: MailEvent): object {
  if (format === 'ses') return sesPayload(event, includesSubjects);
  const json = eventJson(event);
  return includesSubjects ? json : { ...json, message: { ...json.message, subject: null } };
}
