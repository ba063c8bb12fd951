/** How four CalDAV clients rewrite a meeting when they upload it. */
import { minuteMs } from '../../../../../runtime/base/durations.ts';
import { hasEnd, setCount } from './edits.ts';
import {
  addressOf,
  berlin,
  type Component,
  drop,
  lengthOf,
  type Line,
  line,
  linesOf,
  partsOf,
  put,
  ruledStarts,
  ruleOf,
  sequenceOf,
  timeLine,
  timesOf,
  utcText,
  valueOf,
  windowsBerlin,
  zoneOf,
} from './icalendar.ts';

export interface Client {
  readonly userAgent: string;
  /** It sends If-Schedule-Tag-Match instead of If-Match, so it can write without having seen the latest answers. */
  readonly usesScheduleTag?: true;
  /** It deletes a date with STATUS:CANCELLED, and leaves the answers to a moved one as they are. */
  readonly isAndroid?: true;
  /** It raises SEQUENCE in `rewrite`, at each upload. */
  readonly countsUploads?: true;
  readonly zone: Component;
  rewrite(part: Component): void;
}

const standardNames = new Set(
  'UID SEQUENCE DTSTART DTEND DURATION RRULE EXDATE RECURRENCE-ID SUMMARY DESCRIPTION LOCATION STATUS TRANSP CLASS'.split(
    ' ',
  ),
);
const attendeeParameters = new Set(['CN', 'CUTYPE', 'ROLE', 'PARTSTAT', 'RSVP']);

const peopleIn = (part: Component): Line[] => [...linesOf(part, 'ORGANIZER'), ...linesOf(part, 'ATTENDEE')];

/** Keeps only what the client's own database has a field for. */
function rebuild(part: Component): void {
  const people = peopleIn(part).map(({ name, value, parameters }) => {
    const kept = Object.entries(parameters).filter(([key]) => name === 'ATTENDEE' && attendeeParameters.has(key));
    return line(name, value, Object.fromEntries(kept));
  });
  part.lines = [...part.lines.filter(({ name }) => standardNames.has(name)), ...people];
}

export const alarmOf = (trigger: string, text: string, ...others: Line[]): Component => ({
  name: 'VALARM',
  lines: [line('ACTION', 'DISPLAY'), line('TRIGGER', trigger), line('DESCRIPTION', text), ...others],
  children: [],
});

/** Outlook CalDav Synchronizer. */
const outlook: Client = {
  userAgent: 'CalDavSynchronizer/4.4',
  countsUploads: true,
  zone: zoneOf(windowsBerlin),
  rewrite(part) {
    rebuild(part);
    put(part, line('SEQUENCE', String(sequenceOf(part) + 1)));
    const excluded = timesOf(part, 'EXDATE');
    drop(part, 'EXDATE');
    part.lines.push(...excluded.map((key) => timeLine('EXDATE', key, null)));
  },
};

export const clients = {
  outlook,

  /** The add-on's default profile, in which Outlook mails the invitations and answers. */
  mailingOutlook: {
    ...outlook,
    rewrite(part) {
      outlook.rewrite(part);
      for (const { parameters } of peopleIn(part)) parameters['SCHEDULE-AGENT'] = 'CLIENT';
    },
  },

  davx5: {
    userAgent: 'DAVx5/4.5',
    usesScheduleTag: true,
    isAndroid: true,
    zone: zoneOf(berlin),
    rewrite(part) {
      rebuild(part);
      if (valueOf(part, 'RRULE') === '') return;

      if (hasEnd(part)) setCount(part, ruledStarts(part).length, ruleOf(part).COUNT === undefined ? 'COUNT' : 'UNTIL');
      put(part, line('DURATION', `PT${lengthOf(part) / minuteMs}M`));
      drop(part, 'DTEND');
      const excluded = timesOf(part, 'EXDATE').map((key) => timeLine('EXDATE', key).value);
      if (excluded.length > 0) put(part, line('EXDATE', excluded.join(), { TZID: berlin }));
    },
  },

  apple: {
    userAgent: 'iOS/18.0 dataaccessd/1.0',
    usesScheduleTag: true,
    zone: zoneOf(berlin),
    rewrite(part) {
      put(part, line('X-APPLE-TRAVEL-ADVISORY-BEHAVIOR', 'AUTOMATIC'));
      put(part, line('X-APPLE-CREATOR-IDENTITY', 'com.apple.mobilecal'));
      for (const each of peopleIn(part)) each.parameters['EMAIL'] = addressOf(each);
      if (part.children.length === 0)
        part.children.push(alarmOf('-PT30M', 'Reminder', line('X-APPLE-DEFAULT-ALARM', 'TRUE')));
    },
  },

  thunderbird: {
    userAgent: 'Mozilla/5.0 Gecko/20100101 Thunderbird/140.0',
    zone: zoneOf(berlin, 12),
    rewrite(part) {
      put(part, line('X-MOZ-GENERATION', String(Number(valueOf(part, 'X-MOZ-GENERATION')) + 1)));
      put(part, line('X-MOZ-LASTACK', valueOf(part, 'DTSTAMP')));
    },
  },
} satisfies Record<string, Client>;

export type ClientName = keyof typeof clients;

/** Returns the version that the client uploads. */
export function rewritten(client: Client, calendar: Component, nowMs: number): Component {
  const parts = structuredClone(partsOf(calendar));
  const zone = valueOf(client.zone, 'TZID');
  for (const part of parts) {
    for (const { parameters } of part.lines) if ('TZID' in parameters) parameters['TZID'] = zone;
    put(part, line('DTSTAMP', utcText(nowMs)));
    client.rewrite(part);
    put(part, line('DTSTAMP', utcText(nowMs)));
  }
  const lines = [line('VERSION', '2.0'), line('PRODID', `-//${client.userAgent}//EN`)];
  return { name: calendar.name, lines, children: [client.zone, ...parts] };
}

/** True if the client mails to that person itself. It ignores SCHEDULE-AGENT in an item that another program has written. */
export const isMailedByClient = (person: Line, stored: Component | null, sent: Component | null): boolean =>
  person.parameters['SCHEDULE-AGENT'] === 'CLIENT' &&
  (stored === null || sent === null || valueOf(stored, 'PRODID') === valueOf(sent, 'PRODID') || isOutlook(sent));

const isOutlook = (sent: Component): boolean => valueOf(sent, 'PRODID').includes(outlook.userAgent);
