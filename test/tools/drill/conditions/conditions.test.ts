/** The options, loss model and verdict of the conditions drill. */
// Tier: long
import { deepEqual, equal, match, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { type ConditionsResult, missesOf } from '../../../../drill/conditions/conditions-report.ts';
import { noLoad } from '../../../../drill/conditions/paced-load.ts';
import { StabilityWatch } from '../../../../drill/conditions/stability-watch.ts';
import { compare, Ledger } from '../../../../drill/harness/ledger.ts';
import { retransmissionMs } from '../../../../drill/harness/mesh-proxy-pipe.ts';
import { parseOptions } from '../../../../drill/options.ts';

void test('a condition selects the drill, with three nodes by default', () => {
  const { nodes, conditions } = parseOptions(['--round-trip', '400', '--loss', '2.5'], 1);
  deepEqual([nodes, conditions?.roundTripMs, conditions?.lossPercent, conditions?.rate], [3, 400, 2.5, 10]);
  equal(parseOptions(['--nodes', '3'], 1).conditions, null);
});

void test('wrong options are named', () => {
  throws(() => parseOptions(['--loss', '5%'], 1), /--loss must be a number from 0 to 50, not "5%"/);
  throws(() => parseOptions(['--packets'], 1), /--packets requires --round-trip/);
  throws(() => parseOptions(['--busy-loops', '3', '--faults', 'kill'], 1), /--faults cannot be combined/);
  throws(() => parseOptions(['--busy-loops', '3', '--nodes', '1'], 1), /--nodes must be .* at least 3/);
});

void test('a lost segment stalls for a retransmission timeout, which doubles when it is lost again', () => {
  const stallMs = (bytes: number, ...draws: boolean[]): number =>
    retransmissionMs(bytes, { delayMs: 100, isLost: () => draws.shift() ?? false });
  equal(stallMs(100, false, true), 0);
  equal(stallMs(2_000, false, true), 400);
  equal(stallMs(100, true, true), 400 + 800);
});

void test('a node that does not answer counts as an outage until it does', () => {
  const watch = new StabilityWatch();
  for (const nowMs of [1_000, 2_000, 8_000]) watch.note('n1', undefined, nowMs, nowMs > 5_000);
  const { earlyUnservedPolls, lateUnservedPolls, longestOutageMs } = watch.stability;
  deepEqual([earlyUnservedPolls, lateUnservedPolls, longestOutageMs], [2, 1, 7_000]);
});

void test('each missed requirement fails the drill', () => {
  const { stability } = new StabilityWatch();
  const passing: ConditionsResult = {
    conditions: parseOptions(['--round-trip', '400'], 1).conditions!,
    ...{ nodes: 3, minutes: 2, seed: 1, servedMs: 30_000, operations: [], differing: [] },
    load: { ...noLoad(), sent: 100, accepted: 99 },
    stability: { ...stability, earlyElections: 170, earlyUnservedPolls: 9, longestOutageMs: 2_000 },
    mail: compare(new Ledger(), new Map()),
  };
  deepEqual(missesOf(passing), []);
  const misses: readonly (readonly [Partial<ConditionsResult>, RegExp])[] = [
    [{ servedMs: 30_001 }, /within 30 s/],
    [{ load: { ...passing.load, accepted: 98 } }, /under 99 %/],
    [{ stability: { ...stability, lateElections: 1 } }, /elections after 60 s/],
    [{ stability: { ...stability, lateUnservedPolls: 1 } }, /did not stay served/],
    [{ stability: { ...stability, longestOutageMs: 6_000 } }, /did not stay served/],
    [{ mail: { ...passing.mail, lost: 1 } }, /mailboxes do not match/],
    [{ operations: [{ name: 'drain', seconds: 5, error: 'exit status 1' }] }, /drain failed/],
  ];
  for (const [change, miss] of misses) match(missesOf({ ...passing, ...change }).join('\n'), miss);
});
