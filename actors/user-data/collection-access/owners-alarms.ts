/** Keeps the alarms of a calendar from the devices of those with whom it is shared, where they would ring. */
import { type Component, componentsOf, parseCalendar } from '../../mail/calendar/content-lines.ts';
import { mapMembers, serialise } from '../../mail/calendar/edit.ts';
import { Series } from '../../mail/calendar/series.ts';
import type { Viewer } from '../collections/protocol.ts';
import type { Asker } from './people.ts';

const quotingRecord = /^X-RINGPOST-(?:SENT-|UNINVITED|UNLISTED)/m;

const hasAlarms = (text: string): boolean => /^BEGIN:VALARM/im.test(text);

const replacingAlarms = (member: Component, source: Component | undefined): Component => ({
  ...member,
  components: [
    ...member.components.filter(({ name }) => name !== 'VALARM'),
    ...(source ? componentsOf(source, 'VALARM') : []),
  ],
});

export const hidesAlarms = ({ isForPage }: Asker, viewer: Viewer, mayWrite: boolean): boolean =>
  viewer !== 'owner' && !(isForPage && mayWrite);

/** Also leaves out the records of scheduling, which quote the texts that the owner has replaced and the guests that they have removed. */
export function withoutAlarms(text: string): string {
  const calendar = hasAlarms(text) || quotingRecord.test(text) ? parseCalendar(text) : null;
  const shown = (member: Component): Component => ({
    ...replacingAlarms(member, undefined),
    properties: member.properties.filter(({ name }) => !quotingRecord.test(name)),
  });
  return calendar === null ? text : serialise(mapMembers(calendar, shown));
}

/** Gives a writer's version the alarms of the stored one. An occurrence that is changed for the first time gets those of its series. */
export function withStoredAlarms(sentText: string, storedText: string): string {
  const sent = hasAlarms(sentText) || hasAlarms(storedText) ? parseCalendar(sentText) : null;
  const stored = sent && parseCalendar(storedText);
  if (sent === null || stored === null) return sentText;

  const series = new Series(sent);
  const { master, overrides } = new Series(stored);
  const sourceOf = (key: number | null): Component | undefined =>
    key === null ? master : (overrides.get(key) ?? master);
  return serialise(mapMembers(sent, (member) => replacingAlarms(member, sourceOf(series.keyOf(member)))));
}
