/** Extends a recall to the calendars of a mailbox. The scheduling code loads only for a message with a calendar part. */
import { fallback } from '../../../../runtime/base/errors.ts';
import { schedulingPartOf } from '../../../delivery/accept/calendar-author.ts';
import type { CalendarEffect, RecalledMessage } from '../../../delivery/scheduling/recall.ts';
import { structureOf } from '../../../mail/mime/read-structure.ts';
import type { AdminContext } from '../../endpoints/admin-context.ts';
import { type Place, type TracedMail, withNotices } from './places.ts';

type Step = 'previewRecall' | 'recallFromCalendar' | 'undoCalendarRecall';

export interface CalendarSteps {
  run(step: Step, place: Place): Promise<CalendarEffect | null>;
  /** Adds the notices that the account's assistants have got about the message. */
  extend(place: Place): Promise<Place>;
}

const load = () => import('../../../delivery/scheduling/recall.ts');

/** The result reads each body once, so use it for one request. */
export function calendarSteps(context: AdminContext, mail: TracedMail): CalendarSteps {
  const { mailId, events } = mail;
  const scheduling = { ...context, options: { principal: context.principal } };
  const submitter = events.find(({ kind }) => kind === 'accepted')?.detail['submitter'];

  // An encrypted copy shows no calendar part.
  const read = async (bodyHash: string) => {
    const bytes = await context.core.readBody(bodyHash).catch(fallback(null, 'bodyMissing'));
    if (bytes === null || schedulingPartOf(structureOf(bytes).root) === undefined) return null;
    return (await import('../../../delivery/scheduling/imip/incoming.ts')).readScheduling(bytes);
  };
  const known = new Map<string, ReturnType<typeof read>>();

  const messageAt = async ({ mailboxId, copies }: Place): Promise<RecalledMessage | null> => {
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
    return { ...message, mailId, deliveryIds, submitter: typeof submitter === 'string' ? submitter : null };
  };

  return {
    async run(step, place) {
      const recalled = await messageAt(place);
      return recalled && (await (await load())[step](scheduling, place.mailboxId!, recalled));
    },
    async extend(place) {
      const recalled = await messageAt(place);
      if (recalled === null) return place;

      const notices = await (await load()).assistantNotices(scheduling, place.mailboxId!, recalled);
      return await withNotices(context, mail, place, notices);
    },
  };
}
