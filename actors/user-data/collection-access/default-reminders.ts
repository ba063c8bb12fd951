/**
 * The reminders that new events and invitations of a calendar start with. They are stored as the VALARM components of two properties
 * that Apple's clients also set. Only the time and the channel of such an alarm are taken over.
 */
import { xmlText } from '../../../runtime/xml/writer.ts';
import { type Component, componentsOf, parseComponents } from '../../mail/calendar/content-lines.ts';
import { mapMembers, serialise } from '../../mail/calendar/edit.ts';
import { alarmOf, type Reminder, reminderOf } from '../../mail/calendar/reminders.ts';
import { Series } from '../../mail/calendar/series.ts';
import type { PropertyChanges } from '../collections/protocol.ts';
import { type Handle, ownHandle, storedHomeOf } from './home.ts';
import type { Asker, User } from './people.ts';
import { defaultAlarmNames, propertyText } from './properties.ts';

export type DefaultReminders = Readonly<Record<keyof typeof defaultAlarmNames, readonly Reminder[]>>;

export const defaultRemindersMax = 5;

export function defaultRemindersOf({ defaultAlarms: properties }: Pick<Handle, 'defaultAlarms'>): DefaultReminders {
  const read = (name: string): Reminder[] =>
    parseComponents(propertyText({ properties }, name))
      .flatMap((alarm) => reminderOf(alarm) ?? [])
      .slice(0, defaultRemindersMax);
  return { timed: read(defaultAlarmNames.timed), allDay: read(defaultAlarmNames.allDay) };
}

/** An empty list is stored too, because a calendar without the property inherits that of the home. */
export function defaultReminderChanges({ address }: User, wanted: Partial<DefaultReminders>): PropertyChanges {
  return Object.fromEntries(
    Object.entries(wanted).map(([kind, reminders]) => [
      defaultAlarmNames[kind as keyof DefaultReminders],
      xmlText(reminders.map((each) => serialise(alarmOf(each, address))).join('')),
    ]),
  );
}

/** Gives the events of an invitation the reminders of the main calendar, in which it is about to be filed. */
export async function withDefaultReminders(context: Asker, owner: User, calendar: Component): Promise<Component> {
  const { collections, views } = await storedHomeOf(context, owner);
  const main = collections.find(({ type, name }) => type === 'calendar' && name === 'default')!;
  const { timed, allDay } = defaultRemindersOf(ownHandle(owner, main, views));

  const series = new Series(calendar);
  return mapMembers(calendar, (event) => {
    if (event.name !== 'VEVENT' || componentsOf(event, 'VALARM').length > 0) return event;

    const reminders = series.startOf(event)?.isDate ? allDay : timed;
    return { ...event, components: [...event.components, ...reminders.map((each) => alarmOf(each, owner.address))] };
  });
}
