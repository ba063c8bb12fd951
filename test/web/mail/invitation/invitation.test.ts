/** The iCalendar parser, the times of an event, and the reply. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { decodeCalendar, parseCalendar, writeCalendar } from '../../../../web/mail/invitation/icalendar.ts';
import { readInvitation, replyTo, whenOf } from '../../../../web/mail/invitation/invitation.ts';
import { periodOf } from '../../../../web/mail/invitation/times.ts';

const seeded = { seed: 5545, numRuns: 200 };

const observance = (name: string, start: string, from: string, to: string, rule: string): string[] => [
  `BEGIN:${name}`,
  ...[`DTSTART:${start}`, `TZOFFSETFROM:${from}`, `TZOFFSETTO:${to}`, `RRULE:FREQ=YEARLY;${rule}`],
  `END:${name}`,
];
const zone = (name: string, ...observances: string[][]): string[] => [
  ...['BEGIN:VTIMEZONE', `TZID:${name}`],
  ...observances.flat(),
  'END:VTIMEZONE',
];
const europe = zone(
  'W. Europe Standard Time',
  observance('STANDARD', '16010101T030000', '+0200', '+0100', 'INTERVAL=1;BYDAY=-1SU;BYMONTH=10'),
  observance('DAYLIGHT', '16010101T020000', '+0100', '+0200', 'INTERVAL=1;BYDAY=-1SU;BYMONTH=3'),
);
const zones = [
  ...europe,
  ...zone(
    '(UTC+10:00) Canberra\\, Sydney',
    observance('STANDARD', '16010101T030000', '+1100', '+1000', 'BYDAY=1SU;BYMONTH=4'),
    observance('DAYLIGHT', '16010101T020000', '+1000', '+1100', 'BYDAY=SU;BYMONTHDAY=1,2,3,4,5,6,7;BYMONTH=10'),
  ),
  ...zone(
    'Eastern',
    observance('STANDARD', '19671029T020000', '-0400', '-0500', 'BYDAY=-1SU;BYMONTH=10;UNTIL=20061029T060000Z'),
    observance('DAYLIGHT', '19870405T020000', '-0500', '-0400', 'BYDAY=1SU;BYMONTH=4;UNTIL=20060402T070000Z'),
    observance('DAYLIGHT', '20070311T020000', '-0500', '-0400', 'BYDAY=2SU;BYMONTH=3'),
    observance('STANDARD', '20071104T020000', '-0400', '-0500', 'BYDAY=1SU;BYMONTH=11'),
  ),
];

const calendarOf = (...lines: string[]): string =>
  ['BEGIN:VCALENDAR', 'METHOD:REQUEST', ...zones, 'BEGIN:VEVENT', ...lines, 'END:VEVENT', 'END:VCALENDAR'].join('\r\n');
const read = (...lines: string[]) => readInvitation(calendarOf(...lines))!;
const when = (...lines: string[]) => whenOf(read(...lines), { locale: 'en-GB', timeZone: 'Europe/London' });
const instant = (zoneName: string, time: string): number | null => {
  const { calendar, event } = read(`DTSTART;TZID="${zoneName}":${time}`);
  return periodOf(calendar, event)!.start.ms;
};

void test("each form of time is shown in the reader's zone", () => {
  const cases = [
    ['DTSTART:20270705T120000Z DTEND:20270705T133000Z', /^Mon,? 5 Jul 2027, 13:00.*14:30 BST$/],
    ['DTSTART;TZID=America/New_York:20270105T090000 DURATION:PT45M', /5 Jan 2027, 14:00.*14:45 GMT$/],
    ['DTSTART;TZID=Europe/London:20270327T120000 DURATION:P1D', /27 Mar.*12:00.*28 Mar.*12:00/],
    ['DTSTART;TZID=Europe/London:20270327T120000 DURATION:PT24H', /27 Mar.*12:00.*28 Mar.*13:00/],
    ['DTSTART:20270705T120000', /5 Jul 2027, 12:00$/],
    ['DTSTART;TZID=Atlantis:20270705T120000', /12:00 \(Atlantis\)$/],
    ['DTSTART;VALUE=DATE:20270705 DTEND;VALUE=DATE:20270706', /^Mon,? 5 Jul 2027 \(all day\)$/],
    ['DTSTART;VALUE=DATE:20270705 DURATION:P3D', /5.*7 Jul 2027 \(all day\)$/],
    ['DTSTART:20270705T120000Z DTEND:20270701T120000Z', /^Mon,? 5 Jul 2027, 13:00 BST$/],
  ] as const;
  for (const [lines, expected] of cases) assert.match(when(...lines.split(' '))!.text, expected);
  assert.equal(when('DTSTART:20270230T120000Z'), null);
});

void test('a skipped time has the earlier offset, and a repeated one is the first (RFC 5545 §3.3.5)', () => {
  for (const name of ['America/New_York', 'Eastern']) {
    assert.equal(instant(name, '20070311T023000'), Date.parse('2007-03-11T07:30Z'));
    assert.equal(instant(name, '20071104T013000'), Date.parse('2007-11-04T05:30Z'));
  }
});

void test('the rules of a VTIMEZONE agree with the time zone database', () => {
  const pairs = [
    ['W. Europe Standard Time', 'Europe/Berlin', 1997],
    ['(UTC+10:00) Canberra, Sydney', 'Australia/Sydney', 2009],
    ['Eastern', 'America/New_York', 1990],
  ] as const;
  const numbers = [fc.nat(25), fc.constantFrom(0, 2, 3, 6, 9, 10), fc.nat(30), fc.nat(9)] as const;
  const agrees = fc.property(fc.constantFrom(...pairs), ...numbers, ([own, known, from], years, month, day, halves) => {
    const date = new Date(Date.UTC(from + years, month, day, 0, 30 * halves));
    // Changes happen on Sundays.
    date.setUTCDate(date.getUTCDate() - date.getUTCDay());
    const time = date.toISOString().replace(/[-:]|\..*/g, '');
    assert.equal(instant(own, time), instant(known, time));
  });
  fc.assert(agrees, { ...seeded, numRuns: 500 });
});

void test('a simple recurrence is put into words, and any other only named', () => {
  const cases = [
    ['FREQ=DAILY;COUNT=5', 'Every day, 5 times'],
    ['FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,WE;WKST=SU', 'Every 2 weeks on Monday and Wednesday'],
    ['FREQ=MONTHLY;BYDAY=1MO;UNTIL=20270830T230000Z', 'Every month on the first Monday, until 31 Aug 2027'],
    ['FREQ=YEARLY;BYMONTH=7;BYMONTHDAY=5', 'Every year'],
    ['FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30', 'Repeats'],
    ['FREQ=constructor', 'Repeats'],
  ];
  for (const [rule, text] of cases) assert.equal(when('DTSTART:20270705T120000Z', `RRULE:${rule}`)!.repeats, text);
  const early = when('DTSTART;TZID=Asia/Tokyo:20270705T060000', 'RRULE:FREQ=WEEKLY;BYDAY=MO');
  assert.equal(early!.repeats, 'Every week on Sunday');
});

void test('people, escapes and alarms are told apart', () => {
  const { title, organiser, attendees } = read(
    'summary;LANGUAGE=en:Tea\\, cake\\; C:\\\\new',
    'ORGANIZER;CN="Lee; Ann: ^\'A^\'";EMAIL=ann@example.org:/principal/1',
    'ATTENDEE;partstat=accepted:MAILTO:Bob@example.org',
    'ATTENDEE:mailto:a@example.org,b@example.org',
    ...['BEGIN:VALARM', 'ATTENDEE:mailto:alarm@example.org', 'END:VALARM'],
  );
  assert.equal(title, 'Tea, cake; C:\\new');
  assert.deepEqual(organiser, { name: 'Lee; Ann: "A"', email: 'ann@example.org', status: '' });
  assert.deepEqual(attendees, [{ name: null, email: 'Bob@example.org', status: 'ACCEPTED' }]);
});

void test('a reply names the occurrence, its zone and one attendee, and cannot be given further lines', () => {
  const kept = [
    'UID:04000000\\,8200',
    'SEQUENCE:3',
    'RECURRENCE-ID;TZID=W. Europe Standard Time:20270705T090000',
    'ORGANIZER;CN=Cy:mailto:cy@example.net',
  ];
  const invitation = read(...kept, 'SUMMARY:A\rATTENDEE:x', 'ATTENDEE:mailto:bob@example.org', 'DESCRIPTION:Long');
  const reply = replyTo(invitation, { name: 'Ann "A"\r\nX:', email: 'Ann@example.org' }, 'TENTATIVE', 0);
  assert.deepEqual(reply.split('\r\n'), [
    ...['BEGIN:VCALENDAR', 'PRODID:-//Ringpost//Webmail//EN', 'VERSION:2.0', 'METHOD:REPLY', ...europe],
    ...['BEGIN:VEVENT', ...kept.slice(0, 3), 'SUMMARY:AATTENDEE:x', kept[3], 'DTSTAMP:19700101T000000Z'],
    ...['ATTENDEE;PARTSTAT=TENTATIVE;CN="Ann AX:":mailto:Ann@example.org', 'END:VEVENT', 'END:VCALENDAR', ''],
  ]);
});

void test('folded lines have at most 75 bytes, and read back even if folded within a character', () => {
  const value = fc
    .string({ unit: 'grapheme', maxLength: 120, size: 'max' })
    .map((text) => text.replace(/\p{Cc}/gu, ''));
  const readsBack = fc.property(value, fc.nat(), (text, at) => {
    const lines = ['BEGIN:VCALENDAR', `X:${text}`, 'END:VCALENDAR'];
    const written = writeCalendar(lines);
    assert.ok(written.split('\r\n').every((line) => Buffer.byteLength(line) <= 75 && line.isWellFormed()));
    assert.equal(parseCalendar(written)!.properties[0]!.value, text);
    const bytes = Buffer.from(lines.join('\r\n'));
    const cut = 18 + (at % (Buffer.byteLength(text) + 1));
    const folded = Buffer.concat([bytes.subarray(0, cut), Buffer.from('\r\n '), bytes.subarray(cut)]);
    assert.equal(decodeCalendar(new Uint8Array(folded)), lines.join('\r\n'));
  });
  fc.assert(readsBack, seeded);
  assert.equal(decodeCalendar(Uint8Array.of(0xe9)), 'é');
});

void test('no damage to a calendar makes reading or answering throw', () => {
  const sample = calendarOf(
    ...['UID:1', 'DTSTART;TZID=Eastern:20270705T090000', 'DURATION:P1W2DT3H', 'ATTENDEE;CN="B":mailto:b@example.org'],
    'RRULE:FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,2TU;UNTIL=20280101T000000Z',
  );
  const piece = fc.constantFrom('', '"', ';', ':', '=', ',', '\r\n', '\r\n ', '\\', '0000', '9999', '-', 'Z', '\ud800');
  const edits = fc.array(fc.tuple(fc.oneof(fc.nat(220), fc.nat(sample.length)), fc.nat(4), piece), { maxLength: 6 });
  const survives = fc.property(edits, (list) => {
    let text = sample;
    for (const [back, length, added] of list) text = text.slice(0, -back - length - 1) + added + text.slice(-back - 1);
    const invitation = readInvitation(text);
    if (invitation === null) return;
    whenOf(invitation);
    assert.ok(readInvitation(replyTo(invitation, { name: null, email: 'b@example.org' }, 'ACCEPTED', 0)));
  });
  fc.assert(survives, { ...seeded, numRuns: 500 });
  assert.equal(parseCalendar('BEGIN:VCALENDAR\n'.repeat(60_000)), null);
  assert.equal(read(`SUMMARY${';a="'.repeat(200_000)}`).title, '');
  assert.ok(when('DTSTART;TZID=Europe/Berlin:00000101T000000', 'DTEND:99991231T235959Z'));
});
