/** Extends a recall to the calendars of a mailbox. The scheduling code loads only for a message with a calendar part. */
import { fallback } from '../../../../runtime/base/errors.ts';
import { schedulingPartOf } from '../../../delivery/accept/calendar-author.ts';
import type { CalendarEffect } from '../../../delivery/scheduling/recall.ts';
import { structureOf } from '../../../mail/mime/read-structure.ts';
import type { AdminContext } from '../../endpoints/admin-context.ts';
import type { Place, TracedMail } from './places.ts';

type Step = 'previewRecall' | 'recallFromCalendar' | 'undoCalendarRecall';

/** Returns a function that runs one step for a place. It reads each body once, so use it for one request. */
export function calendarSteps(context: AdminContext, { mailId, events }: TracedMail) {
  const scheduling = { ...context, options: { principal: context.principal } };
  const submitter = events.find(({ kind }) => kind === 'accepted')?.detail['submitter'];

  // An encrypted copy shows no calendar part.
  const read = async (bodyHash: string) => {
    const bytes = await context.core.readBody(bodyHash).catch(fallback(null, 'bodyMissing'));
    if (bytes === null || schedulingPartOf(structureOf(bytes).root) === undefined) return null;
    return (await import('../../../delivery/scheduling/imip/incoming.ts')).readScheduling(bytes);
  };
  const known = new Map<string, ReturnType<typeof read>>();

  return async (step: Step, { mailboxId, copies }: Place): Promise<CalendarEffect | null> => {
    const bodyHash = copies[0]?.bodyHash;
    if (mailboxId === undefined || bodyHash === undefined) return null;

    if (!known.has(bodyHash)) known.set(bodyHash, read(bodyHash));
    const message = await known.get(bodyHash)!;
    if (message === null) return null;

    const groups = events.filter(({ key }) => key === mailboxId).map(({ detail }) => detail['via']);
    const routes = [...copies.map(({ address }) => address), ...groups].filter((each) => typeof each === 'string');
    const deliveryIds = [
      ...routes.map((route) => `${mailId} ${route}`),
      ...copies.flatMap(({ emailId }) => emailId ?? []),
    ];
    const recalled = { ...message, mailId, deliveryIds, submitter: typeof submitter === 'string' ? submitter : null };
    return await (await import('../../../delivery/scheduling/recall.ts'))[step](scheduling, mailboxId, recalled);
  };
}
