/** The public shape of an event, which `GET /v1/events` returns and webhooks post. Fields that do not apply are null. */
import type { MailEvent } from '../event-log/protocol.ts';

export function eventJson(event: MailEvent) {
  const { mail, code, enhanced, text, mx, ip } = event;
  const { tracking } = mail;
  const hasReply = [code, enhanced, text].some((part) => part !== undefined);
  return {
    id: event.id,
    type: event.type,
    at: new Date(event.atMs).toISOString(),
    recipient: event.recipient,
    class: event.class ?? null,
    reason: event.reason ?? null,
    reply: hasReply ? { code: code ?? null, enhanced: enhanced ?? null, text: text ?? '' } : null,
    mx: mx ?? null,
    ip: ip ?? null,
    attempt: event.attempt ?? null,
    decided: event.decided ?? null,
    scope: event.scope ?? null,
    late: event.isLate === true,
    simulated: event.isSimulated === true,
    message: {
      id: mail.mailId,
      messageId: mail.messageId,
      acceptedAt: new Date(mail.acceptedAtMs).toISOString(),
      account: tracking.account ?? null,
      returnPath: mail.reversePath,
      from: mail.from,
      subject: mail.subject,
      origin: tracking.origin,
      stream: mail.stream,
      configurationSet: tracking.configurationSet ?? null,
      tags: [...mail.labels],
      namedTags: { ...tracking.tags },
    },
  };
}
