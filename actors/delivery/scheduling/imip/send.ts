/**
 * Sends a scheduling message by mail (RFC 6047). It is a submission of the calendar's owner, so it is signed, and sending limits, rules
 * and legal holds apply. A repetition within a day adds nothing.
 *
 * A permanent refusal is reported in the owner's inbox, because the calendar client has had its answer by then.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { domainOfAddress, hasNonAsciiLocalPart } from '../../../mail/address.ts';
import { personOf } from '../../../mail/calendar/invitation.ts';
import { compose } from '../../../mail/compose.ts';
import { nothingWished } from '../../../mail/dsn-wishes.ts';
import { formatDate } from '../../../mail/received.ts';
import { tlsRequestOf } from '../../../mail/tls-request.ts';
import type { RoutedRecipient } from '../../routing/copies.ts';
import { foreignAddress } from '../../routing/own-address.ts';
import { RecipientRouter, routeLimits } from '../../routing/recipient-router.ts';
import { SendLimiter } from '../../routing/send-limiter.ts';
import { phrasesOfMailbox, storeInInbox } from '../../routing/server-notice.ts';
import { resolveRecipient, type Submission, submitResolved } from '../../accept/submit.ts';
import { Meeting, withoutParameters } from '../meeting.ts';
import { digestOf, type OutgoingMail, type SchedulingContext } from '../message.ts';
import { wordsOf } from './wording.ts';
import { type Phrases, phrasesFor } from '../../../base/notice-language.ts';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { maskAt } from '../../routing/lookup.ts';
import { accountAt } from '../../../user-data/collection-access/people.ts';
import { hasGroups } from '../../routing/posting.ts';
import { withZonesDefined } from '../../../mail/calendar/zone-definitions.ts';
import { type Property, parseCalendar } from '../../../mail/calendar/content-lines.ts';
import { serialise } from '../../../mail/calendar/edit.ts';

const queriesAtOnceMax = 16;

/** One message, for the colleagues of one language or for all others. */
interface Mailing extends OutgoingMail {
  readonly from: string;
  readonly wordsIn: (phrases: Phrases) => ReturnType<typeof wordsOf>;
  readonly isNotification: boolean;
}

/** @throws {OperationError} transient, such as `sendLimitReached` */
export async function sendByMail(context: SchedulingContext, given: OutgoingMail): Promise<void> {
  if (!given.account.enabled && !given.isByOperator) return;

  const router = new RecipientRouter(context.core, routeLimits, context.options, null);
  const { people, ...mail } = await authored(context, router, given);
  const { account } = mail;

  // A sending limit can defer the outside message for longer than a repetition is recognised, so that one goes first.
  for (const isNotification of [false, true]) {
    const id = digestOf(account.mailboxId, mail.id, String(isNotification));
    const mailing = { ...mail, id, isNotification };
    const problems: string[] = [];
    const note = (error: unknown): void => {
      // One full mailbox must not delay the other recipients.
      if (!(error instanceof OperationError) || (error.transient && error.code !== 'recipientOverQuota')) throw error;
      problems.push(error.message);
    };

    const routed: RoutedRecipient[] = [];
    for (const { address } of mail.recipients.filter(({ isColleague }) => isColleague === isNotification)) {
      // RFC 5321 §2.4: the case of a local part can matter to the other server.
      const line = people.get(address);
      const recipient = { address: (line && personOf(line)[0]?.email) || address, notify: null, orcpt: null };
      await resolveRecipient(router, recipient).then((each) => routed.push(each), note);
    }

    for (const [phrases, readers] of await byLanguage(context, mailing, routed)) {
      const ownId = isNotification && phrases.language !== 'en' ? digestOf(id, phrases.language) : id;
      await submitMailing(context, { ...mailing, id: ownId }, readers, phrases).catch(note);
    }
    if (problems.length > 0) await reportProblems(context, mailing, problems);
  }
}

async function authored(
  context: SchedulingContext,
  router: RecipientRouter,
  given: OutgoingMail,
): Promise<Omit<Mailing, 'isNotification'> & { readonly people: ReadonlyMap<string, Property | undefined> }> {
  const isMasked = (await maskAt(context, given.account.mailboxId, given.message.sender)) !== null;
  const mail = withZones(isMasked ? withoutName(given) : given);
  const { account, message } = mail;
  // The account can have lost the address since the task was stored.
  const isOwn = (await foreignAddress(router, account.mailboxId, [message.sender], account.sendAs)) === null;
  const meeting = Meeting.of(message.text);
  const people = new Map([...meeting.attendees, [meeting.organiser, meeting.organiserLine]]);
  // The organiser's program may compare From with the guest's address as it has spelled it.
  const guest = ['REPLY', 'COUNTER'].includes(message.method) ? people.get(message.sender) : undefined;
  const from = isOwn ? (guest && personOf(guest)[0]?.email) || message.sender : account.address;
  return { ...mail, people, from, wordsIn: (phrases) => wordsOf(mail, account.displayName || from, phrases) };
}

/** Returns a message as it would be submitted, in the sender's language. */
export async function trialSubmission(
  context: SchedulingContext,
  given: OutgoingMail,
  routed: readonly RoutedRecipient[],
  atMs: number,
): Promise<Submission> {
  const mail = await authored(context, new RecipientRouter(context.core, routeLimits, context.options, null), given);
  const mailing = { ...mail, id: digestOf(mail.account.mailboxId, mail.id), isNotification: true };
  return await submissionOf(context, mailing, routed, await phrasesFor(context.core, mail.account), atMs);
}

/** Outlook takes a time in a zone without a definition for UTC, and some clients leave the definition out. */
function withZones(mail: OutgoingMail): OutgoingMail {
  const calendar = parseCalendar(mail.message.text)!;
  const defined = withZonesDefined(calendar);
  return defined === calendar ? mail : { ...mail, message: { ...mail.message, text: serialise(defined) } };
}

/** A colleague gets their own language, and all others that of the sender. */
async function byLanguage(
  context: SchedulingContext,
  { account, isNotification }: Mailing,
  routed: readonly RoutedRecipient[],
): Promise<ReadonlyMap<Phrases, readonly RoutedRecipient[]>> {
  if (routed.length === 0) return new Map();
  if (!isNotification) return new Map([[await phrasesFor(context.core, account), routed]]);

  const asker = { ...context, principal: context.options.principal };
  const all = await mapBounded(routed, queriesAtOnceMax, ({ mailboxIds }) => phrasesOfMailbox(asker, mailboxIds[0]));
  return Map.groupBy(routed, (_, at) => all[at]!);
}

/** A calendar client adds the user's name and primary address to the line of a masked address. */
function withoutName(mail: OutgoingMail): OutgoingMail {
  const { account, message } = mail;
  const calendar = parseCalendar(message.text)!;
  const components = calendar.components.map((part) => withoutParameters(part, 'CN', 'EMAIL', 'SENT-BY', 'DIR'));
  const text = serialise({ ...calendar, components });
  return { ...mail, account: { ...account, displayName: '' }, message: { ...message, text } };
}

async function submissionOf(
  { hostname }: SchedulingContext,
  mailing: Mailing,
  routed: readonly RoutedRecipient[],
  phrases: Phrases,
  atMs: number,
): Promise<Submission> {
  const { id, account, message, from, wordsIn, isNotification } = mailing;
  const addresses = routed.map(({ given }) => given);
  const parts = {
    ...wordsIn(phrases),
    from: { name: account.displayName, address: from },
    to: addresses.map((address) => ({ name: '', address })),
    cc: [],
    replyTo: [],
    calendar: message,
    // An organiser wants to know that a guest is away, but a guest needs no vacation notice for an answer.
    headers: {
      ...(message.method === 'REPLY' && { 'Auto-Submitted': 'auto-generated' }),
      'Content-Language': phrases.language,
    },
    attachments: [],
  };
  return {
    reversePath: from,
    submitter: account.accountId,
    account,
    recipients: [],
    bytes: await compose(parts, `${id}@${domainOfAddress(from)}`, { id, atMs }),
    dsn: nothingWished.dsn,
    smtpUtf8: [from, ...addresses].some((each) => hasNonAsciiLocalPart(each)),
    received: (mailId) => `Received: by ${hostname} id ${mailId};\r\n\t${formatDate(atMs)}\r\n`,
    sentCopy: null,
    signs: true,
    contentHash: id,
    isCalendarNotification: isNotification,
    ...tlsRequestOf(mailing),
    principal: { kind: 'account', id: account.accountId },
  };
}

async function submitMailing(
  context: SchedulingContext,
  mailing: Mailing,
  routed: readonly RoutedRecipient[],
  phrases: Phrases,
): Promise<void> {
  const { core, clock, log } = context;
  const leftOut = hasGroups(routed) ? (mailing.leftOut ?? []) : [];
  const accounts = await mapBounded(leftOut, queriesAtOnceMax, (address) => accountAt(context, address));
  const mailboxIds = accounts.flatMap((each) => each?.mailboxId ?? []);
  const submission = {
    ...(await submissionOf(context, mailing, routed, phrases, clock.nowMs())),
    ...(leftOut.length > 0 && { leftOutMembers: { mailboxIds, remote: leftOut } }),
  };

  const sendLimiter =
    context.sendLimiter ?? new SendLimiter(core, clock, { warn: (fields, text) => log?.warn(fields, text) });
  try {
    await submitResolved({ ...context, sendLimiter }, submission, { routed });
  } finally {
    if (sendLimiter !== context.sendLimiter) sendLimiter.stop();
  }
}

function reportProblems(context: SchedulingContext, mailing: Mailing, problems: readonly string[]): Promise<void> {
  const { id, account, wordsIn, isNotification } = mailing;
  return storeInInbox({ ...context, principal: context.options.principal }, account.mailboxId, id, (phrases) => ({
    subject: phrases.calendar.notSentSubject(wordsIn(phrases).subject),
    lines: [isNotification ? phrases.calendar.missedColleagues : phrases.calendar.missedRecipients, '', ...problems],
  }));
}
