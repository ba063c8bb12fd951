/**
 * `Invitation/file`: stores an invitation in the user's calendar, with the answer. The same write stores the task that tells the
 * organiser, so a failure loses no reply, and a repeated call sends no second one.
 */
import { z } from 'zod';
import { OperationError, problemOf } from '../../../../runtime/base/errors.ts';
import { foreignAddress } from '../../../delivery/routing/own-address.ts';
import { RecipientRouter, routeLimits } from '../../../delivery/routing/recipient-router.ts';
import { answerInvitation } from '../../../delivery/scheduling/answer.ts';
import { areCalendarsOn } from '../../../delivery/accept/calendar-author.ts';
import { withGoogleSender } from '../../../delivery/scheduling/imip/incoming.ts';
import { Meeting } from '../../../delivery/scheduling/meeting.ts';
import { textOf } from '../../../mail/calendar/content-lines.ts';
import { meetingsToAnswer, repliedUids } from '../../../mail/calendar/invitation.ts';
import { type Arguments, type Call, JmapError, parseArguments } from '../call.ts';
import { invitationArguments, readCalendar } from './invitation.ts';

export interface FiledInvitation {
  readonly accountId: string;
  readonly isFiled: boolean;
  /** The positions of the replies of `Invitation/parse` that the client must mail, because the calendar did not take their events. */
  readonly unsent: readonly number[];
  /** The reason why the calendar has refused an event. */
  readonly problem: string | null;
}

const schema = invitationArguments.required({ reply: true }).extend({
  /** The From address of the message. */
  author: z.string().max(1_000).default(''),
  /** Replaces an event that the calendar has from another organiser. */
  takesOver: z.boolean().default(false),
});

/** An answer in the name of another person does not belong in the user's calendar. */
async function mayFile({ services, options, caller }: Call, mailboxId: string, address: string): Promise<boolean> {
  const hasScope = caller.scopes.some((each) => each === 'all' || each === 'dav');
  if (!hasScope || mailboxId !== caller.facts.mailboxId || !(await areCalendarsOn({ ...services, options })))
    return false;

  const router = new RecipientRouter(services.core, routeLimits, options, null);
  return (await foreignAddress(router, mailboxId, [address])) === null;
}

export async function fileInvitation(call: Call, given: Arguments): Promise<FiledInvitation> {
  const { accountId, blobId, type, reply, author, takesOver } = parseArguments(schema, given);
  const account = await call.account(accountId);
  const calendar = await readCalendar(call, account, blobId, type);
  // Stored as an invitation, the added dates would replace their series.
  const isFileable = calendar !== null && textOf(calendar, 'METHOD').toUpperCase() !== 'ADD';
  const meetings =
    isFileable && (await mayFile(call, account.mailboxId, reply.email)) ? meetingsToAnswer(calendar) : [];

  const context = { ...call.services, options: call.options };
  const answering = {
    account: call.caller.facts,
    address: reply.email,
    answer: reply.answer,
    takesOver,
    emailId: /^(?:P[\d-]+_)*G(.+)/.exec(blobId)?.[1],
  };
  let problem: string | null = null;
  const settled = new Set<string>();
  for (const meeting of meetings.map((each) => new Meeting(each))) {
    await call.recheck();
    try {
      await answerInvitation(context, { ...answering, text: withGoogleSender(meeting, author).text });
      settled.add(meeting.uid);
    } catch (error) {
      if (!(error instanceof OperationError) || error.transient) throw error;
      if (error.code === 'invitationOutdated' && meetings.length === 1)
        throw new JmapError('invitationOutdated', error.message);
      if (error.code === 'invitationOutdated') settled.add(meeting.uid);
      problem = problemOf(error.data);
    }
  }

  const unsent = (calendar ? repliedUids(calendar) : []).flatMap((uid, at) => (settled.has(uid) ? [] : at));
  return { accountId, unsent, isFiled: meetings.length > 0 && problem === null, problem };
}
