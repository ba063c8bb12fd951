/** The properties of a collection that the server itself reads or writes. They are stored as XML content. */
import { xmlElement } from '../../../runtime/xml/writer.ts';
import type { FloatingZone } from '../../mail/calendar/occurrences.ts';
import type { Collection } from '../collections/protocol.ts';

type Described = Pick<Collection, 'properties'>;

const calDav = '{urn:ietf:params:xml:ns:caldav}';
export const displayName = '{DAV:}displayname';
export const transparency = `${calDav}schedule-calendar-transp`;
export const defaultAlarmNames = {
  timed: `${calDav}default-alarm-vevent-datetime`,
  allDay: `${calDav}default-alarm-vevent-date`,
} as const;
/** RFC 6638 §9.1 */
export const neverBusy = { [transparency]: xmlElement('transparent', '', { xmlns: calDav.slice(1, -1) }) };

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'", '#13': '\r' };

export const xmlText = (text: string): string =>
  text
    .replace(/[\p{Cc}\uFFFE\uFFFF]/gu, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');

/** Returns '' for a missing property. */
export const propertyText = ({ properties }: Described, name: string): string =>
  (properties[name] ?? '').replace(/&(amp|lt|gt|quot|apos|#13);/g, (_, entity: string) => entities[entity]!);

export const titleOf = (collection: Described & Pick<Collection, 'name'>): string =>
  propertyText(collection, displayName) || collection.name;

/** The titles that clients show for the main collections until the user renames them. */
export const defaultTitles = { calendar: 'Calendar', addressBook: 'Contacts' } as const;

/** Returns those that an admin means by a text: by id, else by title, else by the title that clients show. */
export function collectionsCalled<T extends Described & Pick<Collection, 'name' | 'type'>>(
  all: readonly T[],
  text: string,
): T[] {
  const isMeant = (title: string): boolean => title.toLowerCase() === text.toLowerCase();
  const matches = [
    all.filter(({ name }) => name === text),
    all.filter((each) => isMeant(titleOf(each))),
    all.filter(
      (each) => each.name === 'default' && propertyText(each, displayName) === '' && isMeant(defaultTitles[each.type]),
    ),
  ];
  return matches.find((found) => found.length > 0) ?? [];
}

/** RFC 4791 §5.2.2, RFC 7809 §5.2 */
export const floatingZoneOf = (collection: Described): FloatingZone =>
  propertyText(collection, `${calDav}calendar-timezone`) ||
  propertyText(collection, `${calDav}calendar-timezone-id`).trim() ||
  null;
