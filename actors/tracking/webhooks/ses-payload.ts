/** An event in the shape that Amazon SES publishes to an event destination. It is the SNS `Message`, without the SNS envelope. */
import type { EventType, MailEvent } from '../event-log/protocol.ts';

const time = (ms: number): string => new Date(ms).toISOString();

const permanentSubTypes: Readonly<Record<string, string>> = { unknownUser: 'NoEmail', noSuchMailbox: 'NoEmail' };

const transientSubTypes: Readonly<Record<string, string>> = {
  mailboxFull: 'MailboxFull',
  tooLarge: 'MessageTooLarge',
  spam: 'ContentRejected',
  content: 'ContentRejected',
  rejectedByFilter: 'ContentRejected',
  virus: 'AttachmentRejected',
};

const delayTypes: Readonly<Record<string, string>> = {
  mailboxFull: 'MailboxFull',
  spam: 'SpamDetected',
  reputation: 'IPFailure',
  network: 'TransientCommunicationFailure',
  tls: 'TransientCommunicationFailure',
  serverError: 'RecipientServerError',
};

/** The text of a reply may or may not start with its codes. */
function replyOf({ code, enhanced = '', text = '' }: MailEvent): string {
  if (code === undefined || text.startsWith(String(code))) return text;
  return [code, text.startsWith(enhanced) ? '' : enhanced, text].filter((part) => part !== '').join(' ');
}

const diagnosisOf = (event: MailEvent, defaultStatus: string) => ({
  emailAddress: event.recipient,
  status: event.enhanced || defaultStatus,
  diagnosticCode: `smtp; ${replyOf(event) || (event.reason ?? 'no reply')}`,
});

function bounce(event: MailEvent, bounceType: string, bounceSubType: string): object {
  const bouncedRecipients = [{ ...diagnosisOf(event, '5.0.0'), action: 'failed' }];
  const details = { bounceType, bounceSubType, bouncedRecipients, timestamp: time(event.atMs), feedbackId: event.id };
  return { eventType: 'Bounce', bounce: details };
}

function delay(event: MailEvent, delayType: string): object {
  const delayedRecipients = [diagnosisOf(event, '4.0.0')];
  return { eventType: 'DeliveryDelay', deliveryDelay: { timestamp: time(event.atMs), delayType, delayedRecipients } };
}

const shapes: Readonly<Record<EventType, (event: MailEvent) => object>> = {
  accepted: () => ({ eventType: 'Send', send: {} }),
  delivered: (event) => ({
    eventType: 'Delivery',
    delivery: {
      timestamp: time(event.atMs),
      processingTimeMillis: Math.max(0, event.atMs - event.mail.acceptedAtMs),
      recipients: [event.recipient],
      smtpResponse: replyOf(event),
      ...(event.ip === undefined ? {} : { remoteMtaIp: event.ip }),
    },
  }),
  deferred: (event) => delay(event, delayTypes[event.reason ?? ''] ?? 'General'),
  bounced: (event) =>
    event.class === 'hard'
      ? bounce(event, 'Permanent', permanentSubTypes[event.reason ?? ''] ?? 'General')
      : bounce(event, 'Transient', transientSubTypes[event.reason ?? ''] ?? 'General'),
  suppressed: (event) =>
    bounce(
      { ...event, enhanced: '5.1.1', text: 'The address is on the suppression list.' },
      'Permanent',
      event.scope === 'global' ? 'Suppressed' : 'OnAccountSuppressionList',
    ),
  complained: (event) => ({
    eventType: 'Complaint',
    complaint: {
      complainedRecipients: [{ emailAddress: event.recipient }],
      timestamp: time(event.atMs),
      feedbackId: event.id,
      complaintSubType: null,
      ...(event.reason === undefined ? {} : { complaintFeedbackType: event.reason }),
    },
  }),
  unsubscribed: (event) => ({
    eventType: 'Subscription',
    subscription: {
      contactList: event.mail.stream ?? '',
      timestamp: time(event.atMs),
      source: 'UnsubscribeHeader',
      newTopicPreferences: { unsubscribeAll: true, topicSubscriptionStatus: [] },
      oldTopicPreferences: { unsubscribeAll: false, topicSubscriptionStatus: [] },
    },
  }),
  // SES has no such event. A delay is the only type that claims neither success nor failure.
  inDoubt: (event) => delay({ ...event, text: 'The message may or may not have been delivered.' }, 'Undetermined'),
};

/** A Subscription event names its recipient only in `destination`. */
const destinationOf = ({ type, recipient, recipients }: MailEvent): readonly string[] =>
  type === 'unsubscribed' || recipients === undefined ? [recipient] : recipients;

function mailOf(event: MailEvent, includesSubjects: boolean): object {
  const { mailId, acceptedAtMs, reversePath, from, subject, messageId, tracking } = event.mail;
  const headers = [
    { name: 'From', value: from },
    ...(messageId === null ? [] : [{ name: 'Message-ID', value: messageId }]),
    ...(includesSubjects ? [{ name: 'Subject', value: subject }] : []),
  ];
  const tags = {
    ...tracking.tags,
    'ses:from-domain': reversePath.slice(reversePath.lastIndexOf('@') + 1),
    ...(tracking.configurationSet === undefined ? {} : { 'ses:configuration-set': tracking.configurationSet }),
  };
  return {
    timestamp: time(acceptedAtMs),
    source: reversePath,
    sendingAccountId: tracking.sender,
    messageId: mailId,
    destination: destinationOf(event),
    headersTruncated: true,
    headers,
    commonHeaders: {
      from: [from],
      ...(messageId === null ? {} : { messageId }),
      ...(includesSubjects ? { subject } : {}),
    },
    tags: Object.fromEntries(Object.entries(tags).map(([name, value]) => [name, [value]])),
  };
}

export const sesPayload = (event: MailEvent, includesSubjects: boolean): object => ({
  ...shapes[event.type](event),
  mail: mailOf(event, includesSubjects),
});

/** SES has one Send event for a message, and the log has `accepted` for each recipient. */
export const isRepeatedSend = ({ type, index, recipients }: MailEvent): boolean =>
  type === 'accepted' && index > 0 && recipients !== undefined;
