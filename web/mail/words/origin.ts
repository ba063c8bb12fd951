import type { FailureReason } from '../../../actors/edge/jmap/webmail/delivery.ts';
import type { JunkCause, Origin } from '../../../actors/edge/jmap/webmail/origin.ts';

const senders: Readonly<Record<Origin['sender'], (domain: string) => string>> = {
  account: () => 'Verified: sent by a signed-in user of this server',
  domain: (domain) => `Verified: sent by ${domain}`,
  forged: (domain) => `Failed: nothing proves that ${domain} sent it`,
  unproven: (domain) => `Not verified: nothing proves that ${domain} sent it`,
  resent: () => 'Not verified: a user of this server passed it on',
  unchecked: () => 'Not checked by this server',
  program: () => 'Sent by a program on this server',
  server: () => 'Written by this server',
  unknown: () => 'Unknown: this copy was saved, imported or attached',
};

const junkCauses: Readonly<Record<JunkCause | 'marked' | 'moved' | 'unknown', string>> = {
  classifier: 'It resembles messages that were marked as junk.',
  blocklist: 'It came from a server that is known for spam.',
  score: 'It has several signs of spam.',
  dmarc: 'The sender’s domain asks to treat its unverified mail as junk.',
  sender: 'The sender’s address did not pass this server’s checks.',
  contentFilter: 'This server’s content filter judged it to be spam.',
  virusScanner: 'The virus scanner flagged it. Do not open its attachments.',
  ownFilter: 'The sender is blocked, or one of your filters put it here.',
  marked: 'It was marked as junk.',
  moved: 'The spam filter let it pass. It was moved here by hand or by a filter.',
  unknown: 'The reason was not recorded.',
};

const refused = 'Their server refused the message.';
const noAddress = 'The address does not exist. Check its spelling.';
const unavailable = 'The mailbox does not accept mail.';
const slowDown = 'Their server asks for less mail at a time.';
const askAdministrator = (problem: string): string => `${problem} Tell your administrator.`;

const reasons: Readonly<Record<FailureReason, string>> = {
  unknownUser: noAddress,
  unknownDomain: 'The domain does not exist. Check the spelling after the @.',
  noMailService: 'The domain does not receive mail.',
  moved: 'The address is no longer in use.',
  mailboxFull: 'The mailbox is full.',
  mailboxDisabled: 'The mailbox is closed.',
  mailboxBusy: 'The mailbox is receiving too much mail.',
  recipientFiltered: unavailable,
  mailboxUnavailable: unavailable,
  forwardFailed: 'The address forwards to one that failed.',
  tooLarge: 'The message is too large for their server. Send a link instead of the files.',
  greylisted: 'Their server delays mail from new senders, usually by some minutes.',
  expired: 'Their server did not take the message in time.',
  network: 'Their server could not be reached.',
  routing: 'No route to their server was found.',
  tls: 'No secure connection to their server could be made.',
  protocol: 'Their server did not understand ours.',
  serverError: 'Their server has a problem.',
  other: 'Their server did not take the message.',
  spam: 'Their server took the message for spam.',
  virus: 'Their server found a virus or a forbidden file.',
  content: 'Their server refused the content or an attachment.',
  reputation: askAdministrator('Their server distrusts ours.'),
  authentication: askAdministrator('Their server could not verify your address.'),
  senderRejected: 'Their server refused your address.',
  relayDenied: 'Their server does not take mail for this address.',
  policy: refused,
  tooManyMessages: slowDown,
  tooManyConnections: slowDown,
  rejectedByFilter: 'The recipient’s filter rejected the message.',
  suppressed: askAdministrator('The address is blocked here, after a bounce, a complaint or an unsubscribe.'),
  dropped: 'An administrator removed the message from the queue.',
  held: 'This server is holding the message. Ask your administrator.',
};

const units = { DAILY: 'day', WEEKLY: 'week', MONTHLY: 'month', YEARLY: 'year' } as const;

export const origin = {
  senders,
  sender: 'Sender',
  connection: 'Connection',
  encrypted: 'Encrypted on its way to this server',
  notEncrypted: 'Not encrypted on its way to this server',
  checks: 'Checks',
  score: (score: string, required: string) => `Spam score ${score}, junk from ${required}`,
  forgedTitle: 'This sender may be forged.',
  forgedText: (domain: string) =>
    `The message claims to be from ${domain}, but failed that domain’s checks. Do not trust its links, attachments or requests.`,
  junkTitle: 'Why is this in Junk?',
  junkCauses,
  delivery: {
    states: {
      bounced: 'Not delivered',
      waiting: 'Delayed',
      sending: 'Sending',
      scheduled: 'Scheduled',
      cancelled: 'Cancelled',
      unknown: 'No details',
      relayed: 'Accepted by the outgoing relay',
      accepted: 'Accepted by their server',
      delivered: 'Delivered',
    },
    allAccepted: (count: number) => `Delivered or accepted for all ${count} recipients`,
    some: (state: string, count: number, total: number) => `${state}: ${count} of ${total} recipients`,
    unknown: 'No delivery details',
    failed: 'The delivery details could not be loaded',
    reasons,
    triesUntil: (date: string) => `Delivery is retried until ${date}.`,
    leavesAt: (date: string) => `It will be sent on ${date}.`,
    late: 'A bounce came back later.',
  },
  unsubscribe: {
    button: 'Unsubscribe',
    done: 'Unsubscribed',
    title: (name: string) => `Unsubscribe from ${name}?`,
    byPost: (host: string) => `This server will ask ${host} to take you off the list.`,
    byMail: (from: string, to: string) => `This message will be sent from ${from} to ${to}:`,
    byLink: (host: string) => `To unsubscribe, follow the steps on the list’s page at ${host}.`,
    postFailed: 'The list did not confirm the request.',
    send: 'Send',
    open: 'Open the page',
    requested: 'Asked to unsubscribe. It can take a few days.',
    /** The subject and text if the list names none. List servers expect the English word. */
    command: 'unsubscribe',
  },
  invitation: {
    label: 'Calendar event',
    untitled: 'Untitled event',
    unreadable: 'The calendar event could not be read.',
    retry: 'Try again',
    cancelled: 'Cancelled',
    proposed: 'Proposed time',
    allDay: 'all day',
    organiser: (name: string) => `Organised by ${name}`,
    guests: (count: number) => (count === 1 ? '1 guest' : `${count} guests`),
    more: (count: number) => `and ${count} more`,
    otherEvents: (count: number) => `The file has ${count} more ${count === 1 ? 'event' : 'events'}.`,
    going: 'Going?',
    answers: { ACCEPTED: 'Yes', TENTATIVE: 'Maybe', DECLINED: 'No' },
    /** Also the start of a reply's subject. */
    statuses: { ACCEPTED: 'Accepted', TENTATIVE: 'Tentative', DECLINED: 'Declined' },
    replied: {
      ACCEPTED: (name: string) => `${name} has accepted.`,
      TENTATIVE: (name: string) => `${name} may come.`,
      DECLINED: (name: string) => `${name} has declined.`,
    },
    goesTo: (address: string) => `Your answer goes to ${address}.`,
    sent: (name: string) => `Answer sent to ${name}.`,
    repeats: 'Repeats',
    oneOfSeries: 'One event of a series',
    every: (unit: keyof typeof units, interval: number) =>
      interval === 1 ? `Every ${units[unit]}` : `Every ${interval} ${units[unit]}s`,
    ordinals: new Map([
      [-1, 'last'],
      ...['first', 'second', 'third', 'fourth'].map((word, at) => [at + 1, word] as const),
    ]),
    onDays: (every: string, days: string) => `${every} on ${days}`,
    onNthDay: (every: string, nth: string, day: string) => `${every} on the ${nth} ${day}`,
    times: (rule: string, count: number) => `${rule}, ${count === 1 ? 'once' : `${count} times`}`,
    until: (rule: string, date: string) => `${rule}, until ${date}`,
  },
};
