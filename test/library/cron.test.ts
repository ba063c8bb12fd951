/** Cron expressions: cases from the bug reports of other schedulers, and a comparison with a clock that is read every 15 minutes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { nextCronTime } from '../../library/runtime.ts';

/** The source, the expression, the zone, a start, and the next occurrences in UTC. */
const cases = `
kelektiv/node-cron 563, gap          | 30 2 * * *        | America/New_York    | 2021-03-13T08:00 | 2021-03-14T07:00 2021-03-15T06:30
kelektiv/node-cron 563, repeat       | 30 1 * * *        | America/New_York    | 2021-11-07T05:00 | 2021-11-07T05:30 2021-11-08T06:30
a start in the repeated hour         | 30 1 * * *        | America/New_York    | 2021-11-07T06:10 | 2021-11-08T06:30
kelektiv/node-cron 881               | */30 * * * *      | Australia/Melbourne | 2024-04-06T15:15 | 2024-04-06T15:30 2024-04-06T16:00 2024-04-06T16:30
node-red-contrib-cron-plus 108       | 15 * * * * *      | Europe/London       | 2025-10-26T00:59 | 2025-10-26T00:59:15 2025-10-26T01:00:15
dragonmantank/cron-expression 112    | 15 2 * * 0        | America/Winnipeg    | 2021-03-08T14:15 | 2021-03-14T08:00 2021-03-21T07:15
Hexagon/croner 132                   | 0 0 * * *         | America/Santiago    | 2025-09-06T05:00 | 2025-09-07T04:00 2025-09-08T03:00
healthchecks 196                     | 0 2 * * *         | Europe/Copenhagen   | 2018-10-27T12:00 | 2018-10-28T00:00 2018-10-29T01:00
cronie 124                           | 30 01 * * *       | UTC                 | 2022-10-29T23:50 | 2022-10-30T01:30
harrisiirak/cron-parser 438          | 0 9 * * 2/2       | UTC                 | 2027-01-01T00:00 | 2027-01-02T09:00 2027-01-05T09:00
harrisiirak/cron-parser 410          | 0 0 31 2 1-5      | UTC                 | 2027-01-01T00:00 | 2027-02-01T00:00 2027-02-02T00:00
harrisiirak/cron-parser 122          | 0 0 29 2 *        | UTC                 | 2096-03-01T00:00 | 2104-02-29T00:00
datasert/cronjs 39                   | 30 0 1 ? * */7    | UTC                 | 2027-01-01T00:00 | 2027-01-03T01:00:30 2027-01-10T01:00:30
openhab-core 2001                    | 0 30 2 ? * SAT-SUN | UTC                | 2027-01-01T00:00 | 2027-01-02T02:30 2027-01-03T02:30 2027-01-09T02:30
either day field                     | 0 0 13 * fri      | UTC                 | 2027-01-02T00:00 | 2027-01-08T00:00 2027-01-13T00:00
both day fields                      | 0 0 */2 * 1       | UTC                 | 2027-01-01T00:00 | 2027-01-11T00:00 2027-01-25T00:00
the longest wait                     | 0 0 29 2 */7      | Europe/Berlin       | 2088-03-01T00:00 | 2128-02-28T23:00
7 as Sunday                          | 0 0 * January 6-7 | +05:30              | 2027-01-01T00:00 | 2027-01-01T18:30 2027-01-02T18:30 2027-01-08T18:30
a range that wraps                   | 0 22-2/2 * * *    | UTC                 | 2027-01-01T03:00 | 2027-01-01T22:00 2027-01-02T00:00 2027-01-02T02:00
the last day                         | 0 0 L * *         | UTC                 | 2028-02-01T00:00 | 2028-02-29T00:00 2028-03-31T00:00
numbered weekdays                    | 0 0 * * 5L,MON#2  | UTC                 | 2027-01-01T00:00 | 2027-01-11T00:00 2027-01-29T00:00
a skipped day                        | 0 9 * * *         | Pacific/Apia        | 2011-12-29T20:00 | 2011-12-30T10:00 2011-12-30T19:00
a nickname                           | @WEEKLY           | Asia/Kolkata        | 2027-01-01T00:00 | 2027-01-02T18:30`;

for (const line of cases.trim().split('\n')) {
  const [name, cron, timeZone, start, times] = line.split('|').map((cell) => cell.trim());
  void test(`the next occurrences: ${name}`, () => {
    let atMs = Date.parse(`${start}Z`);
    for (const time of times!.split(' ')) {
      atMs = nextCronTime({ cron: cron!, timeZone }, atMs);
      assert.deepEqual(new Date(atMs), new Date(`${time}Z`));
    }
  });
}

void test('an invalid or impossible schedule is refused with the reason', () => {
  const refusals: [unknown, RegExp][] = [
    [{ cron: '0 0 30 2 *' }, /never occurs/],
    [{ cron: '* * * 31 4 *' }, /never occurs/],
    [{ cron: '* 2 8-14 3 */7', timeZone: 'America/New_York' }, /never occurs/],
    [{ cron: '*/0 * * * *' }, /step 0/],
    [{ cron: '*/90 * * * *' }, /step 90/],
    [{ cron: '0 24 * * *' }, /hour is "24"/],
    [{ cron: '0 0 0 * *' }, /day of the month is "0"/],
    [{ cron: '45 10 31W * *' }, /day of the month/],
    [{ cron: '0 0 * * mo' }, /such as MON/],
    [{ cron: '1,,2 * * * *' }, /minute is ""/],
    [{ cron: '@reboot' }, /five fields/],
    [{ cron: '0 0 0 * * * 2030' }, /five fields/],
    [{}, /five fields/],
    ['@daily', /cron, timeZone/],
    [{ cron: '@daily', timezone: 'UTC' }, /cron, timeZone/],
    [{ cron: '@daily', timeZone: 'Europe/Berln' }, /time zone/],
    [{ cron: '@daily', timeZone: null }, /time zone/],
  ];
  for (const [schedule, message] of refusals) {
    assert.throws(() => nextCronTime(schedule as never, Date.UTC(2027, 0)), { code: 'badArgument', message });
  }
  assert.throws(() => nextCronTime({ cron: '@daily' }, Number.NaN), { code: 'badArgument' });
});

void test('around a change of the offset, every start finds the occurrences of a ticking clock', async () => {
  const tickMs = 900_000;
  const changes = fc.constantFrom(
    ['America/New_York', '2027-03-14'],
    ['America/New_York', '2027-11-07'],
    ['Australia/Lord_Howe', '2027-04-03'],
    ['Australia/Lord_Howe', '2027-10-02'],
    ['America/Havana', '2027-03-14'],
    ['America/Havana', '2027-11-07'],
    ['Antarctica/Troll', '2027-10-31'],
    ['Pacific/Apia', '2011-12-30'],
  );
  const listOf = (values: number[]) => fc.option(fc.subarray(values, { minLength: 1 }), { freq: 4 });
  const property = fc.property(changes, listOf([0, 15, 30, 45]), listOf([0, 1, 2, 3, 23]), (change, minutes, hours) => {
    const [timeZone, date] = change;
    const format = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'short' });
    const matches = (local: Date): boolean =>
      (minutes?.includes(local.getUTCMinutes()) ?? true) && (hours?.includes(local.getUTCHours()) ?? true);
    const ticks = Array.from({ length: 300 }, (_, at) => Date.parse(date) + (at - 20) * tickMs);

    let reachedMs: number | undefined;
    const expected = ticks.filter((atMs) => {
      const localMs = Date.parse(`${format.format(atMs)}Z`);
      if (minutes === null || hours === null) return matches(new Date(localMs));

      let isDue = false;
      for (reachedMs ??= localMs; reachedMs <= localMs; reachedMs += tickMs) isDue ||= matches(new Date(reachedMs));
      return isDue;
    });

    const cron = `${minutes?.join() ?? '*/15'} ${hours?.join() ?? '*'} * * *`;
    for (const atMs of ticks.slice(0, 120)) {
      const next = expected.find((each) => each >= atMs);
      assert.equal(nextCronTime({ cron, timeZone }, atMs - 1), next);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});
