/**
 * Tells the assistants of a calendar of the meeting mail that its owner gets.
 *
 * They get a notice without a calendar part, so no client can file the meeting in their own calendar or answer in their own name.
 * They answer in the owner's calendar. The rights and the privacy of the meeting are checked again when the notice is stored.
 */
import { settingsOfCore } from '../../base/live-settings.ts';
import type { Phrases } from '../../base/notice-language.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { serialise } from '../../mail/calendar/edit.ts';
import { isPrivate } from '../../mail/calendar/privacy.ts';
import { hasHidden, sharedNameOf, storedHomeOf } from '../../user-data/collection-access/home.ts';
import { accountAt, accountById, accountOfMailbox } from '../../user-data/collection-access/people.ts';
import { collectionsOf, type Grant, type Task } from '../../user-data/collections/protocol.ts';
import { type NoticeText, storeInInbox, storeNotice } from '../routing/server-notice.ts';
import { lastStampOf } from './apply.ts';
import { Meeting, withLine } from './meeting.ts';
import { type AssistantNotice, digestOf, type ItipMessage, type SchedulingContext, taskOf } from './message.ts';
import { type Copy, copyOf, isOwnAddress, write } from './stored.ts';

export interface StoredNotice {
  readonly mailboxId: string;
  readonly mailId: string;
}

/** The notice comes from the server, so it must not lend its name to the description and links of an outside organiser. */
const quotedNames = [
  ...['UID', 'SUMMARY', 'LOCATION', 'COMMENT', 'STATUS', 'ORGANIZER', 'ATTENDEE'],
  ...['DTSTART', 'DTEND', 'DUE', 'DURATION', 'RECURRENCE-ID', 'RRULE'],
];

const nameOf = ({ displayName, address }: AccountFacts): string => displayName || address;

/** A meeting that is in no calendar belongs to the main one. */
async function grantsFor(context: SchedulingContext, owner: AccountFacts, calendarName = 'default'): Promise<Grant[]> {
  const { collections } = await storedHomeOf(context, owner);
  const calendar = collections.find(({ type, name }) => type === 'calendar' && name === calendarName);
  return calendar?.grants.filter(({ getsMail }) => getsMail) ?? [];
}

/** A colleague's change arrives before its mail has an id. Both have the same DTSTAMP. */
export const directSourceOf = (sender: string, sent: Meeting): string =>
  digestOf(sender, sent.uid, String(lastStampOf(sent)));

/** Returns the memo that lists the notices about one message. */
export async function noticesOf({ core, options }: SchedulingContext, owner: string, source: string) {
  const memo = await core.query(collectionsOf(owner), { kind: 'memo', key: digestOf('notices', source) }, options);
  return { ...memo, value: (memo.value ?? []) as readonly StoredNotice[] };
}

async function rememberNotice(
  context: SchedulingContext,
  owner: string,
  source: string,
  notice: StoredNotice,
): Promise<void> {
  const memo = await noticesOf(context, owner, source);
  if (!memo.value.some(({ mailId }) => mailId === notice.mailId))
    await write(context, owner, { memo: { ...memo, value: [...memo.value, notice] } });
}

/** @param copy the owner's copy before the message */
export function noticeFor(message: ItipMessage, copy: Copy | undefined): AssistantNotice {
  const sent = Meeting.of(message.text);
  const { calendar } = sent.map(({ name, properties }) => ({
    name,
    properties: properties.filter((each) => quotedNames.includes(each.name)),
    components: [],
  }));
  return {
    kind: 'tellAssistants',
    uid: sent.uid,
    message: { ...message, text: serialise(withLine(calendar, 'METHOD', message.method)) },
    isUpdate: copy !== undefined,
    isPrivate: isPrivate(sent.calendar) || copy?.item.facts.isPrivate === true,
    calendarName: copy?.collection.name ?? 'default',
  };
}

/** Returns no task unless the calendar has an assistant. Only a cluster at the level 0.4.0 has any, so no older node meets the task. */
export async function tasksForAssistants(
  context: SchedulingContext,
  owner: AccountFacts,
  {
    id,
    message,
    copy,
    isDirect,
  }: {
    readonly id: string;
    readonly message: ItipMessage;
    readonly copy: Copy | undefined;
    readonly isDirect: boolean;
  },
): Promise<Task[]> {
  if ((await grantsFor(context, owner, copy?.collection.name)).length === 0) return [];

  const source = isDirect ? directSourceOf(message.sender, Meeting.of(message.text)) : id;
  const notice = { ...noticeFor(message, copy), source };
  return [taskOf(`${id}.assistants`, notice.uid, notice)];
}

/** Returns '' if the cluster does not know its public address. */
async function linkTo(context: SchedulingContext, owner: AccountFacts, copy: Copy, grant: Grant): Promise<string> {
  const origin = (await settingsOfCore(context.core))('auth.publicUrl');
  const calendar = sharedNameOf(owner, copy.collection, grant.seesPrivate ? 'none' : 'private');
  return origin && `${origin}/calendar?${new URLSearchParams({ calendar, event: copy.item.name }).toString()}`;
}

/** A repetition within a day adds nothing. @param id the same in each attempt */
export async function tellAssistants(
  context: SchedulingContext,
  owner: AccountFacts,
  id: string,
  notice: AssistantNotice,
): Promise<void> {
  // A cancellation need not repeat the class, so only a stored copy shows that its meeting is not private.
  if (notice.message.method === 'CANCEL' && !notice.isUpdate) return;

  const copy = await copyOf(context, owner.mailboxId, notice.uid);
  const collection = copy?.collection ?? { type: 'calendar', name: notice.calendarName };
  const isSecret = notice.isPrivate || copy?.item.facts.isPrivate === true;

  for (const grant of await grantsFor(context, owner, collection.name)) {
    const assistant = await accountById(context, grant.grantee.slice('account:'.length));
    if (assistant === null || (isSecret && !grant.seesPrivate)) continue;
    if (await isOwnAddress(context, assistant, notice.message.sender)) continue;
    // No filter or quota stops these notices, so the assistant needs a way to refuse them.
    if (await hasHidden(context, assistant, owner, collection)) continue;

    const { wordsOf } = await import('./imip/wording.ts');
    const link = copy ? await linkTo(context, owner, copy, grant) : '';
    const textFor = (phrases: Phrases): NoticeText => {
      const { subject, text } = wordsOf(notice, notice.message.sender, phrases);
      const words = phrases.assistant;
      const advice = copy ? words.inCalendar(nameOf(owner)) : words.notInCalendar(nameOf(owner));
      return {
        subject: words.subject(nameOf(owner), subject),
        lines: [words.opening(nameOf(owner)), '', text, advice, ...(link === '' ? [] : [link])],
      };
    };
    const asker = { ...context, principal: context.options.principal };
    const { mailboxId } = assistant;
    const mailId = await storeNotice(asker, mailboxId, digestOf(owner.mailboxId, id), textFor);
    if (mailId !== null) await rememberNotice(context, owner.mailboxId, notice.source ?? id, { mailboxId, mailId });
  }
}

/** Tells a writer, once a day, that the private event which they have just saved now shows them only its time. */
export async function reportMasked(context: SchedulingContext, ownerId: string, userAddress: string): Promise<void> {
  const [owner, writer] = await Promise.all([accountOfMailbox(context, ownerId), accountAt(context, userAddress)]);
  if (owner === null || writer === null) return;

  const asker = { ...context, principal: context.options.principal };
  await storeInInbox(asker, writer.mailboxId, digestOf('masked', ownerId), ({ assistant }) => ({
    subject: assistant.maskedSubject,
    lines: [assistant.masked(nameOf(owner))],
  }));
}
