/** Adds the VTIMEZONE that each TZID needs (RFC 5545 §3.6.5). */
import { tzlib_get_ical_block, tzlib_get_timezones } from 'timezones-ical-library';
import { type Component, componentsOf, parameterOf, parseComponents } from './content-lines.ts';
import { escaped, newProperty, withoutProperties, withProperty } from './edit.ts';
import { membersOf } from './series.ts';
import { ianaNameOf } from './windows-zones.ts';
import { Zones } from './zones.ts';

function definitionsOf(name: string): Component[] {
  const place = ianaNameOf(name) ?? name;
  if (!tzlib_get_timezones().includes(place)) return [];

  // For a zone that shares its rules with another, the library writes the name of the other.
  return parseComponents(tzlib_get_ical_block(place)[0] ?? '').map((zone) =>
    withProperty(withoutProperties(zone, 'X-LIC-LOCATION'), newProperty('TZID', escaped(name))),
  );
}

/** Returns the same calendar if it lacks no definition of a known zone. */
export function withZonesDefined(calendar: Component): Component {
  const zones = new Zones(calendar);
  const hours = componentsOf(calendar, 'VAVAILABILITY').flatMap(({ components }) => components);
  const lines = [...membersOf(calendar), ...hours].flatMap(({ properties }) => properties);
  const names = lines.map((each) => parameterOf(each, 'TZID'));
  const added = [...new Set(names)].filter((name) => name !== '' && !zones.definitionOf(name)).flatMap(definitionsOf);
  return added.length === 0 ? calendar : { ...calendar, components: [...added, ...calendar.components] };
}
