/** Reduces a private item to its times. Only listed components, properties and parameters pass, so an unknown one cannot leak. */
import { busyTypeOf, type IsOwner } from './busy.ts';
import { type Component, type Property, parameterOf, propertiesOf } from './content-lines.ts';
import { mapMembers, newProperty, withAdded, withProperty } from './edit.ts';
import { membersOf } from './series.ts';

const memberNames = [
  ...['UID', 'DTSTAMP', 'SEQUENCE', 'STATUS', 'TRANSP'],
  ...['DTSTART', 'DTEND', 'DUE', 'DURATION', 'RECURRENCE-ID', 'RRULE', 'RDATE', 'EXRULE', 'EXDATE'],
];
const observanceNames = ['DTSTART', 'TZOFFSETFROM', 'TZOFFSETTO', 'RRULE', 'RDATE'];
/** The properties that are shown, by the path of their component. */
const shownNames = new Map([
  ['', ['VERSION', 'PRODID', 'CALSCALE']],
  ['/VEVENT', memberNames],
  ['/VTODO', memberNames],
  ['/VJOURNAL', memberNames],
  ['/VTIMEZONE', ['TZID']],
  ['/VTIMEZONE/STANDARD', observanceNames],
  ['/VTIMEZONE/DAYLIGHT', observanceNames],
]);
const shownParameters = ['VALUE', 'TZID', 'RANGE'];

/** One private component makes the series private. An unknown class counts as PRIVATE (RFC 5545 §3.8.1.3). */
export const isPrivate = (calendar: Component): boolean =>
  membersOf(calendar).some((each) =>
    propertiesOf(each, 'CLASS').some(({ value }) => !/^(?:PUBLIC)?$/i.test(value.trim())),
  );

function reducedProperty(property: Property): Property {
  const names = shownParameters.filter((name) => property.parameters.has(name));
  return newProperty(
    property.name,
    property.value,
    Object.fromEntries(names.map((name) => [name, parameterOf(property, name)])),
  );
}

const reduced = ({ name, properties, components }: Component, path: string): Component => ({
  name,
  properties: properties.filter((each) => shownNames.get(path)!.includes(each.name)).map(reducedProperty),
  components: components.flatMap((each) =>
    shownNames.has(`${path}/${each.name}`) ? reduced(each, `${path}/${each.name}`) : [],
  ),
});

/** States the busy time in lines that the reduction keeps. */
function withBusyType(member: Component, isOwner: IsOwner | undefined): Component {
  const type = busyTypeOf(member, isOwner);
  if (member.name !== 'VEVENT' || type === 'BUSY') return member;
  return withProperty(
    member,
    type === null ? newProperty('TRANSP', 'TRANSPARENT') : newProperty('STATUS', 'TENTATIVE'),
  );
}

/** Returns the calendar with only its times and the title "Busy", whatever its class. */
export function withTimesOnly(calendar: Component, isOwner?: IsOwner): Component {
  const marked = mapMembers(calendar, (each) => withBusyType(each, isOwner));
  return mapMembers(reduced(marked, ''), (each) =>
    withAdded(each, newProperty('CLASS', 'PRIVATE'), newProperty('SUMMARY', 'Busy')),
  );
}
