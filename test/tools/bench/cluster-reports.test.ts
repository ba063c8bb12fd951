/** What the scenarios about a cluster make of their numbers. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { throughputTarget } from '../../../bench/targets.ts';
import type { Report } from '../../../bench/report.ts';
import { type IdleNode, idleReport } from '../../../bench/scenarios/cluster-idle.ts';
import { latencyReport } from '../../../bench/scenarios/cluster-latency.ts';
import type { MeasuredCluster } from '../../../bench/scaling/measure.ts';
import { scalingReport } from '../../../bench/scaling/report.ts';
import type { NodeRound } from '../../../bench/scenarios/node-costs.ts';
import { rebalanceReport } from '../../../bench/scenarios/rebalance.ts';
import type { Round } from '../../../bench/scenarios/round.ts';
import { scenarios } from '../../../bench/scenarios/scenarios.ts';

const server = { name: 'ringpost', version: '1 of 3 nodes' } as const;

const node = (name: string): NodeRound => ({
  name,
  leads: 85,
  cpuUsPerMail: 400,
  coreUsPerMail: 250,
  rssAnonMib: 120,
  mails: 300,
  entriesPerCommit: 7,
  meshKibPerMail: 21,
});

function round(changes: Partial<Round> = {}): Round {
  return {
    mailsPerSecond: 1_000,
    p50Ms: 20,
    p99Ms: 60,
    maxMs: 90,
    sinceDueP99Ms: 70,
    sinceDueMaxMs: 100,
    serverCpuUsPerMail: 1_200,
    loadCpuUsPerMail: 85,
    rssAnonMib: 360,
    settleMs: 0,
    mails: 4_000,
    othersShare: 0,
    copies: { '2/3': 3_000, '3/3': 1_000 },
    elections: 0,
    nodes: ['n1', 'n2', 'n3'].map(node),
    ...changes,
  };
}

/** Every row has a cell for each head. */
function mustBeWhole({ tables }: Report): void {
  for (const { title, heads, rows } of tables) {
    for (const row of rows) assert.equal(row.length, heads.length, title);
  }
}

const held = ({ verdicts }: Report): boolean[] => verdicts.map(({ holds }) => holds);

void test('latency: p99 at a pace that was kept, with copies of a majority and no election, holds', () => {
  const report = latencyReport(server, 700, [round()], [round({ mailsPerSecond: 699 })]);
  mustBeWhole(report);
  assert.deepEqual(held(report), [true, true, true, true]);
  assert.deepEqual(report.servers, ['ringpost 1 of 3 nodes']);
  assert.match(report.verdicts[0]?.text ?? '', /^p99 of 250: 60 ms from MAIL, 70 ms from the scheduled time/);
});

void test('latency: a pace that was not kept is told, however short the p99', () => {
  const report = latencyReport(server, 700, [round()], [round({ mailsPerSecond: 600 })]);
  assert.deepEqual(held(report).slice(0, 2), [true, false]);
  assert.match(report.verdicts[1]?.text ?? '', /^offered rate of 700 msg\/s: 86 % achieved/);
});

void test('latency: the median p99 of the paced rounds decides, the maximum is that of all of them', () => {
  const slow = { mailsPerSecond: 700, p99Ms: 250 };
  const paced = [round(slow), round({ ...slow, maxMs: 900 }), round({ mailsPerSecond: 700 })];
  const report = latencyReport(server, 700, [round()], paced);
  assert.equal(held(report)[0], false);
  assert.deepEqual(report.tables[0]?.rows[1]?.slice(1, 5), [700, 20, 250, 900]);
});

function cluster(nodes: number, cpuUs: number, changes: Partial<MeasuredCluster> = {}): MeasuredCluster {
  const each = Array.from({ length: nodes }, (_, at) => node(`n${at + 1}`));
  return {
    ...{ nodes, label: 'ringpost 1', version: 'new', isBaseline: false, startMs: 900, cpuShare: 0.16, idleCores: 0.02 },
    ...{ rounds: [round({ serverCpuUsPerMail: cpuUs, nodes: each })], roleSamples: [], ...changes },
  };
}

const rowsOf = ({ tables }: Report, title: RegExp) => tables.find((table) => title.test(table.title))?.rows;

void test('scaling: a row per cluster and per node; only a cluster has verdicts on replicas and elections', () => {
  const report = scalingReport([cluster(1, 500), cluster(3, 1_200, { rounds: [round(), round({ elections: 2 })] })]);
  mustBeWhole(report);
  assert.deepEqual(
    report.tables.map(({ rows }) => rows.length),
    [2, 4, 2, 2],
  );
  assert.deepEqual(held(report), [true, false, true, true]);
  assert.match(report.verdicts[1]?.text ?? '', /^3 nodes: 2 elections/);
  assert.deepEqual(
    rowsOf(report, /^CPU per message, with a CPU quota of 0.16/)?.[1],
    [3, 1_200, 400, 7, 750, 1_000, 2, 0, 5, 1_140],
  );
  assert.deepEqual(rowsOf(report, /^PROJECTION/)?.[1], [3, 2_500, 4_000, 14.4, 1]);
});

void test('scaling: the growth targets judge this checkout, and the ratio divides it by the baseline', () => {
  const old = { version: 'old', isBaseline: true };
  const reportOf = (one: number, nine: number): Report =>
    scalingReport([one, 1_000, nine].flatMap((cpuUs, at) => [cluster(3 ** at, 2_000, old), cluster(3 ** at, cpuUs)]));
  mustBeWhole(reportOf(400, 1_250));
  assert.deepEqual(held(reportOf(400, 1_250)).slice(-3, -1), [true, true]);
  assert.deepEqual(held(reportOf(399, 1_251)).slice(-3, -1), [false, false]);
  assert.deepEqual(rowsOf(reportOf(400, 1_250), /^new divided by old/)?.[1], [3, 0.5, 1, 1, 1]);
});

const idle = (changes: Partial<IdleNode> = {}): IdleNode => ({
  name: 'n1',
  leads: 85,
  cpuShare: 0.02,
  rssAnonBytes: 120 * 2 ** 20,
  bytesInPerSecond: 4_000,
  bytesOutPerSecond: 5_000,
  commitsPerSecond: 0,
  ...changes,
});

void test('idle: CPU, memory and the bytes of both directions together decide for each node', () => {
  const cases: readonly Partial<IdleNode>[] = [
    {},
    { cpuShare: 0.031 },
    { rssAnonBytes: 144 * 2 ** 20 },
    { bytesOutPerSecond: 6_001 },
    { bytesInPerSecond: Number.NaN },
  ];
  const report = idleReport(server, { seconds: 30, nodes: cases.map(idle), elections: 0 });
  mustBeWhole(report);
  assert.deepEqual(held(report), [true, false, false, false, false, true]);
  assert.match(report.verdicts[0]?.text ?? '', /^n1 idle: 2\.00 % of a core, RssAnon 120 MiB, 9\.0 KB\/s on the mesh/);
});

void test('idle: traffic that a node does not tell is said to be unknown, and does not hold', () => {
  const report = idleReport(server, { seconds: 30, nodes: [idle({ bytesOutPerSecond: Number.NaN })], elections: 0 });
  assert.deepEqual(held(report), [false, true]);
  assert.match(report.verdicts[0]?.text ?? '', /unknown traffic on the mesh/);
});

void test('idle: an election of a cluster at rest does not hold', () => {
  assert.deepEqual(held(idleReport(server, { seconds: 30, nodes: [idle()], elections: 1 })), [true, false]);
});

void test('rebalance: a new node takes a quarter of three copies; more bytes than that, or slower mail, do not hold', () => {
  const result = (p99Ms: number) => ({
    mails: 500,
    mailsAll: 500,
    seconds: 5,
    mailsPerSecond: 100,
    copies: {},
    failures: 0,
    failureTexts: [],
    loadCpuUsPerMail: 80,
    loadCpuMsAll: 40,
    latency: { count: 500, p50Ms: 5, p99Ms, maxMs: p99Ms },
    sinceDue: { count: 500, p50Ms: 5, p99Ms, maxMs: p99Ms },
  });
  const of = (movedBytes: number, p99Ms: number): Report =>
    rebalanceReport(server, {
      nodes: 3,
      heldBytes: 10_000_000,
      sizeBytes: 10_000,
      perSecond: 100,
      tookMs: 9_000,
      movedBytes,
      rounds: [
        { when: 'before', result: result(20) },
        { when: 'while it joins', result: result(p99Ms) },
      ],
    });
  mustBeWhole(of(7_500_000, 30));
  assert.deepEqual(held(of(9_000_000, 40)), [true, true]);
  assert.deepEqual(held(of(9_100_000, 41)), [false, false]);
  assert.match(of(7_500_000, 30).verdicts[0]?.text ?? '', /^bytes moved: 1\.00 times/);
});

void test('targets: a throughput target applies to one peer and one cluster size', () => {
  const load = { mode: 'open', sizeKib: 10, sessions: 50 } as const;
  const ratioOf = (nodes?: number) =>
    throughputTarget('bare', nodes === undefined ? load : { ...load, nodes })?.ratioMin;
  assert.deepEqual([ratioOf(), ratioOf(1), ratioOf(3), ratioOf(5)], [0.6, 0.6, undefined, undefined]);
  assert.deepEqual(
    [1, 3, 5].map((nodes) => throughputTarget('postfix', { ...load, nodes })?.ratioMin),
    [7, 3, undefined],
  );
});

void test('scenarios: those about a cluster have three nodes or more by themselves, and smtp-in has one', () => {
  const nodesOf = (name: string) => scenarios.get(name)?.defaults.nodes;
  assert.deepEqual(['smtp-in', 'cluster-latency', 'cluster-idle', 'cluster-scaling', 'smtp-out'].map(nodesOf), [
    [1],
    [3],
    [3],
    [1, 3, 6, 9],
    undefined,
  ]);
});
