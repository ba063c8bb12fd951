/** The parts of the drill of membership that decide by themselves; the whole of it takes minutes, and is run by hand. */
// Tier: long
import { deepEqual, equal, match, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { awakeMs } from '../../../../drill/harness/awake.ts';
import { Sink } from '../../../../drill/sink/sink.ts';
import { compare } from '../../../../drill/harness/ledger.ts';
import { ClusterMailMaker } from '../../../../drill/cluster/cluster-mails.ts';
import { SendRecords } from '../../../../drill/cluster/sending.ts';
import { parseOptions } from '../../../../drill/options.ts';
import {
  formatMembershipJson,
  formatMembershipTable,
  isMembershipPassed,
} from '../../../../drill/membership/membership-report.ts';
import { steps } from '../../../../drill/membership/steps.ts';
import { longest, PauseMonitor } from '../../../../drill/membership/watch.ts';

void test('watch: a mailbox that takes no mail stands still from the first try to the 250, and no other does', async () => {
  const timesMax = 12;
  const sink = await Sink.start({
    rules: [{ at: 'dot', match: '^slow@', times: timesMax, reply: '451 4.3.0 later' }],
    onMail: () => undefined,
  });
  const books = new SendRecords();
  const boxes = ['slow@x', 'quick@x'];
  const maker = new ClusterMailMaker(1, new Map(boxes.map((box) => [box, box])), 'x');
  const sinceMs = awakeMs();
  const watch = new PauseMonitor({
    boxes,
    books,
    makeMail: (box) => maker.makeProbe(box),
    endpoints: () => [{ node: 'sink', port: sink.port }],
  });
  await watch.allServed();
  await watch.end();
  const pauses = watch.pausesSince(sinceMs);
  const [slow, quick] = pauses.map(({ ms }) => ms) as [number, number];
  const { box, told } = longest(pauses);
  deepEqual([box, told.length, told[0]], ['slow@x', timesMax, 'sink: dot 451 4.3.0 later']);
  await sink.close();
  // It comes again after 20 ms or more each time.
  equal(slow >= timesMax * 20, true, `${slow} ms`);
  equal(quick < slow, true, `${quick} ms`);
  equal(books.ledger.count('unknown'), 0, 'each was sent until it was taken');
  equal(books.ledger.count('accepted') >= boxes.length, true);
});

const sound = {
  inbound: compare(new SendRecords().ledger, new Map()),
  outbound: null,
  isSettled: true,
  inDoubt: 0,
  wrongBytes: 0,
  vanished: 0,
  differing: 0,
  wrongAnswers: 0,
  faults: [],
  putOff: new Map(),
  seed: 7,
  failures: [],
  moves: [40, 90, 310],
  drains: [200],
  steps: [{ name: '1 -> 2 nodes', fromMs: 1_000, tookMs: 8_500, pauseMs: 210, shortage: 0.254 }],
};

void test('report: an aim that is missed is told and fails nothing; a lost mail and a step that did not end fail', () => {
  equal(isMembershipPassed(sound), true);
  equal(isMembershipPassed({ ...sound, inbound: { ...sound.inbound, lost: 1 } }), false);
  equal(isMembershipPassed({ ...sound, inbound: { ...sound.inbound, doubled: 1 } }), false);
  equal(isMembershipPassed({ ...sound, failures: ['1 -> 2 nodes: in vain'] }), false);
  const table = formatMembershipTable(sound);
  match(table, /^1 -> 2 nodes +8\.5 +0\.21 +25$/m);
  match(table, /^leader moves .*0\.31 s \(p99\).*MISSED$/m);
  match(table, /^drains (?!.*MISSED)/m);
  const { leaderMoves, steps } = JSON.parse(formatMembershipJson(sound)) as Record<string, unknown>;
  deepEqual(leaderMoves, { count: 3, p50: 0.09, p99: 0.31, max: 0.31 });
  deepEqual(steps, [{ name: '1 -> 2 nodes', took: 8.5, longestPause: 0.21, shortage: 0.25 }]);
});

void test('options: the drill of membership brings its own nodes', () => {
  equal(parseOptions(['--membership'], 1).membership, true);
  throws(() => parseOptions(['--membership', '--nodes', '3'], 1), /--membership .* --nodes/);
});

void test('options: all steps, one, or several that follow one another', () => {
  const chosen = (...words: readonly string[]): unknown => parseOptions(['--membership', ...words], 1).steps;
  deepEqual(chosen(), { first: 1, last: steps.length });
  deepEqual(chosen('--steps', '9'), { first: 9, last: 9 });
  deepEqual(chosen('--steps', '5-7'), { first: 5, last: 7 });
  for (const wrong of ['0', '7-5', `${steps.length + 1}`, '1,2', '']) {
    throws(() => chosen('--steps', wrong), /--steps must be/, wrong);
  }
});
