/** The parts of `cluster-scaling` that need no nodes: the fit of the roles, the flags and the chart. */
// Tier: long
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { scalingChart } from '../../../bench/chart/scaling-chart.ts';
import { describeMachine } from '../../../bench/measure/machine.ts';
import { formatReport } from '../../../bench/report.ts';
import { checkoutsOf } from '../../../bench/scaling/checkouts.ts';
import { fitRoles, placeRound, type RoleSample, sharesOf } from '../../../bench/scaling/roles.ts';
import { usableClockSpeed } from '../../../bench/scaling/slow-clock.ts';
import { type TargetCluster, targetOf } from '../../../bench/scaling/target-flags.ts';
import { scenarios } from '../../../bench/scenarios/scenarios.ts';
import { parseSettings, type Settings } from '../../../bench/settings.ts';

/** The samples of one placed round on a ring whose edge costs 300 µs, leader 500 µs and follower 200 µs. */
function placedSamples(size: number, rotation: number): RoleSample[] {
  const names = Array.from({ length: size }, (_, at) => `n${at}`);
  const places = names.map((leader, at) => {
    return { address: `u${at}`, leader, replicas: [0, 1, 2].map((step) => `n${(at + step) % size}`) };
  });
  const { edges, recipients } = placeRound(names, places, rotation);
  return names.map((name) => {
    const shares = sharesOf(name, edges.includes(name) ? 600 / edges.length : 0, recipients, 600);
    const cpuUsPerMail = 300 * shares.edge + 500 * shares.leader + 200 * shares.follower;
    return { shares, cpuUsPerMail, coreUsPerMail: cpuUsPerMail / 2 };
  });
}

void test('roles: placed rounds separate edge, leader and follower at every cluster size', () => {
  for (let size = 3; size <= 9; size++) {
    const samples = [0, 1, 2].flatMap((rotation) => placedSamples(size, rotation));
    assert.deepEqual(Object.values(fitRoles(samples, 'cpuUsPerMail')).map(Math.round), [300, 500, 200]);
    assert.deepEqual(Object.values(fitRoles(samples, 'coreUsPerMail')).map(Math.round), [150, 250, 100]);
  }
});

void test('roles: with three nodes, the edge also follows, and the leader does not', () => {
  assert.deepEqual(
    placedSamples(3, 0).map(({ shares }) => Object.values(shares).join(' ')),
    ['1 0 1', '0 1 0', '0 0 1'],
  );
});

void test('roles: an even load gives no figures', () => {
  const even = { shares: { edge: 1 / 3, leader: 1 / 3, follower: 2 / 3 }, cpuUsPerMail: 400, coreUsPerMail: 200 };
  assert.ok(Object.values(fitRoles([even, even, even], 'cpuUsPerMail')).every(Number.isNaN));
});

const settingsOf = (...args: string[]): Settings => parseSettings(args, (name) => scenarios.get(name)?.defaults);
const target = (...args: string[]): TargetCluster =>
  targetOf(settingsOf('cluster-scaling', '--target', 'n1.example:25', ...args));

function temporaryDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'ringpost-scaling-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

void test('--target: takes lists of nodes, recipients and metrics URLs', () => {
  const flags = ['--target', '[::1]:2525, 192.0.2.1:25', '--to', "a@x.example, o'b@x.example", '--to', 'a@x.example'];
  assert.deepEqual(target(...flags, '--metrics', 'https://n1.example:8080'), {
    endpoints: [
      { host: 'n1.example', port: 25 },
      { host: '::1', port: 2525 },
      { host: '192.0.2.1', port: 25 },
    ],
    recipients: ['a@x.example', "o'b@x.example"],
    metricsUrls: ['https://n1.example:8080/metrics'],
  });
});

void test('--to-file: reads lists and CSV files in UTF-8 and UTF-16, and names a line without an address', (t) => {
  const path = join(temporaryDirectory(t), 'recipients');
  const read = (content: string | Buffer): readonly string[] => {
    writeFileSync(path, content);
    return target('--to-file', path).recipients;
  };
  const csv = '\ufeffName;Address\r\n"Lee, Ann";"a@x.example"\r\n;\r\nBob;b@x.example\r\n';
  const list = '# not c@x.example\n\n Ann <a@x.example>, \nb@x.example # not d@x.example';
  for (const content of [csv, list, Buffer.from(csv, 'utf16le'), Buffer.from(csv, 'utf16le').swap16()])
    assert.deepEqual(read(content), ['a@x.example', 'b@x.example']);
  assert.throws(() => read('a@x.example\nb.x.example\n'), /Line 2 of .*"b.x.example" is not a valid address/);
  assert.throws(() => read(''), /stores real mail/);
});

void test('--target: the report names only the settings that apply', () => {
  const header = (...args: string[]): string => {
    const empty = { servers: [], tables: [], verdicts: [], data: null };
    return formatReport(describeMachine(tmpdir()), settingsOf('cluster-scaling', ...args), empty);
  };
  assert.match(header(), / nodes=1,3,6,9 /);
  const ofTarget = header('--target', 'n1.example:25', '--to', 'a@x.example');
  assert.match(ofTarget, / target=n1\.example:25 to=a@x\.example /);
  assert.doesNotMatch(ofTarget, / (nodes|recipients|cpuShare)=/);
});

void test('--target: flags that are wrong or would have no effect are rejected', () => {
  const to = ['--to', 'a@x.example'];
  assert.throws(() => target(), /stores real mail .* --to or --to-file/);
  assert.throws(() => target('--to', 'a@'), /--to: "a@" is not a valid address/);
  assert.throws(() => target('--to-file', 'no-such-file'), /Cannot read --to-file/);
  assert.throws(() => target(...to, '--from', 'bench'), /--from must be an address/);
  assert.throws(() => target(...to, '--target', 'n2.example'), /--target must be host:port/);
  assert.throws(() => target(...to, '--target', ''), /--target must be host:port/);
  assert.throws(() => target(...to, '--metrics', 'n1.example:8080'), /--metrics must be a URL/);
  assert.throws(() => target(...to, '--nodes', '3'), /--nodes does not apply to a running cluster/);
  assert.throws(() => settingsOf('cluster-scaling', ...to), /--to requires --target/);
  assert.throws(() => settingsOf('smtp-in', '--target', 'n1.example:25'), /--target applies only to/);
});

void test('--compare: the baseline comes first with a name of its own, and must be a checkout', (t) => {
  const [baseline, current] = checkoutsOf(checkoutsOf('')[0]?.directory ?? '');
  assert.deepEqual([baseline?.isBaseline, current?.isBaseline], [true, false]);
  assert.notEqual(baseline?.version, current?.version);
  assert.throws(() => checkoutsOf(temporaryDirectory(t)), /is not a checkout of Ringpost/);
});

void test('chart: bars are proportional to their values, and names are escaped', () => {
  const cluster = (version: string, isBaseline: boolean, cpuUsPerMail: number) => {
    return { nodes: 3, version, isBaseline, summary: { cpuUsPerMail, projectedPerSecondMax: 5e6 / cpuUsPerMail } };
  };
  const svg = scalingChart({ data: [cluster('<old>', true, 2_000), cluster('new', false, 1_000)] });
  const heights = [...svg.matchAll(/<rect .* height="([\d.]+)"/g)].map(([, height]) => Number(height));
  assert.deepEqual(heights.slice(0, 4), [195, 97.5, 97.5, 195]);
  assert.match(svg, />2,500<.*>5,000<.*>&#60;old&#62;</s);
  assert.throws(() => scalingChart({ data: [{ nodes: 3 }] }), /no valid "data.0.version"/);
});

void test('chart: an emulation shows its own rate, and says so', () => {
  const summary = { cpuUsPerMail: 900, projectedPerSecondMax: 7_000, mailsPerSecond: 3_000 };
  const svg = scalingChart({ data: [{ nodes: 9, version: 'new', isBaseline: false, clockSpeed: 0.16, summary }] });
  assert.match(svg, /Capacity \(emulated.*>3,000</s);
  assert.doesNotMatch(svg, /projected|7,000/);
});

void test('--slow-clock: needs local nodes and a quota below one core', async () => {
  await assert.rejects(usableClockSpeed({ cpuShare: 'off' }, 0.2), /--cpu-share below 1, not "off"/);
  await assert.rejects(usableClockSpeed({ cpuShare: 1 }, 0.2), /--cpu-share below 1, not "1"/);
  assert.throws(() => target('--slow-clock'), /--slow-clock does not apply to a running cluster/);
  assert.throws(() => settingsOf('cost', '--slow-clock'), /applies only to cluster-scaling/);
});
