/** Three nodes with a real Prometheus and Alertmanager: the shipped rules, the built-in alerts and the dashboard. */
// Tier: long
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { type ProcessCluster, startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { runCommand } from '../../drill/harness/process-command.ts';
import { addAccount } from '../../drill/harness/process-mailboxes.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { expectReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { metrics } from '../../app/metrics.ts';
import { describeMetrics } from '../../runtime/observe/metrics.ts';
import { panelQueries, rulesText, variableQueries } from '../tools/packaging/monitoring/shipped.ts';
import { startRemote } from '../support/courier-remote.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';
import { startAlertmanager, startPrometheus, startWebhook, withShortDurations } from './prometheus.ts';

enterOwnNetwork();

const waitMsMax = 120_000;
const alertSettings = {
  'alerts.checkEvery': '500ms',
  'alerts.fireAfter': '3s',
  'alerts.noQuorumAfter': '6s',
  'alerts.resolveAfter': '3s',
  'alerts.window': '12s',
  'alerts.queueAge': '5s',
};

type Status = 'firing' | 'resolved';

interface Notification {
  readonly status: Status;
  readonly alert: string;
  readonly node: string | null;
}

interface AlertmanagerPost {
  readonly alerts: readonly { readonly status: Status; readonly labels: Readonly<Record<string, string>> }[];
}

interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [number, string])[];
}

/** An alert by its name without the prefix, and its node if it has one. */
type Expected = readonly [alert: string, node?: string];

async function startMonitoring(t: TestContext, cluster: ProcessCluster) {
  const direct = await startWebhook<Notification>(t);
  const relayed = await startWebhook<AlertmanagerPost>(t);
  const alertmanager = await startAlertmanager(t, relayed.url);
  const targets = cluster.nodes.map(({ httpPort }) => `127.0.0.1:${httpPort}`);
  const api = await startPrometheus(t, { rules: withShortDurations(rulesText), targets, alertmanager });
  const receivers = { 'alerts.webhook': direct.url, 'alerts.alertmanager': `http://${alertmanager}` };
  await set(cluster.node('n1'), { ...alertSettings, ...receivers });

  const statusesOf = ([alert, node]: Expected) => {
    const throughAlertmanager = (name: string): Status[] =>
      relayed.bodies
        .flatMap(({ alerts }) => alerts)
        .filter(({ labels }) => labels['alertname'] === name && labels['node'] === node)
        .map(({ status }) => status);
    return {
      rule: throughAlertmanager(`Ringpost${alert}`),
      builtInAlertmanager: throughAlertmanager(alert),
      builtInWebhook: direct.bodies
        .filter((body) => body.alert === alert && body.node === (node ?? null))
        .map(({ status }) => status),
    };
  };

  /** Waits until the last notification of each alert has this status on all three paths. Runs `step` every second. */
  const reach = async (status: Status, alerts: readonly Expected[], step?: () => Promise<unknown>): Promise<void> => {
    const isReached = async (): Promise<boolean> => {
      await step?.();
      return alerts.flatMap((each) => Object.values(statusesOf(each))).every((seen) => seen.at(-1) === status);
    };
    await until(`the alerts are ${status}`, isReached, waitMsMax, 1_000).catch((error: unknown) => {
      throw new Error(JSON.stringify(alerts.map((each) => [each, statusesOf(each)])), { cause: error });
    });
  };
  return { api, statusesOf, reach };
}

type Monitoring = Awaited<ReturnType<typeof startMonitoring>>;

async function set({ life }: ClusterNode, settings: Readonly<Record<string, string>>): Promise<void> {
  for (const [key, value] of Object.entries(settings)) await life.admin('settings-set', { key, value });
}

async function send({ smtpPort }: ClusterNode, to: readonly string[]): Promise<string> {
  const client = new SmtpClient({ port: smtpPort });
  expectReply(await client.hello(), 250);
  const { outcome } = await deliver(
    client,
    { from: ann, to },
    Buffer.from(`From: ${ann}\r\nSubject: Hi\r\n\r\nHi\r\n`),
  );
  await client.quit();
  return outcome;
}

/** Returns all nodes, beginning with the one that sends the built-in notifications. */
async function notifierFirst({ nodes }: ProcessCluster): Promise<[ClusterNode, ClusterNode, ClusterNode]> {
  const { notifier } = await nodes[0]!.ask<{ readonly notifier: string }>(['alerts', 'list']);
  const [first, second, third] = nodes.toSorted((a, b) => Number(b.id === notifier) - Number(a.id === notifier));
  assert.equal(first?.id, notifier);
  return [first, second!, third!];
}

async function threeFailures(t: TestContext, cluster: ProcessCluster, monitoring: Monitoring): Promise<Expected[]> {
  const [victim, entry] = await notifierFirst(cluster);
  const alerts: Expected[] = [['NodeDown', victim.id], ['QueueOld'], ['BounceRate']];
  const rejecting = await startRemote({ RCPT: '550 5.1.1 No such user' });
  atEnd(t, () => rejecting.stop());
  const deadPort = await steadyPort();
  await set(entry, {
    'routes.bounce.example': `127.0.0.1:${rejecting.port}`,
    'routes.dead.example': `127.0.0.1:${deadPort}`,
    'queue.retry': '2s',
  });
  assert.equal(await send(entry, ['bob@dead.example', ann]), 'accepted');
  for (const alert of alerts) assert.deepEqual(monitoring.statusesOf(alert).builtInWebhook, []);

  await victim.kill();
  const unknownUsers = Array.from({ length: 60 }, (_, index) => `user${index}@bounce.example`);
  await monitoring.reach('firing', alerts, () => send(entry, unknownUsers));

  const revived = await startRemote({}, { port: deadPort });
  atEnd(t, () => revived.stop());
  await victim.start();
  await monitoring.reach('resolved', alerts);
  assert.equal(revived.mails.length, 1);
  return alerts;
}

/** Fills in the variables as Grafana does with "All" nodes selected. */
const withVariables = (query: string): string =>
  query
    .replaceAll('$job', 'ringpost')
    .replaceAll('$cluster', 'main')
    .replaceAll('$node', '.*')
    .replaceAll('$__rate_interval', '10s');

async function checkDashboard({ api }: Monitoring, startSeconds: number): Promise<void> {
  const range = { start: String(startSeconds), end: String(Date.now() / 1_000), step: '1' };
  for (const { title, expr } of panelQueries) {
    const { result } = await api<{ result: Series[] }>('query_range', { ...range, query: withVariables(expr) });
    const withData = result.filter(({ values }) => values.some(([, value]) => Number.isFinite(Number(value))));
    assert.ok(withData.length > 0, `"${title}" has no data: ${expr}`);
    for (const { metric } of withData) assert.equal('node' in metric, title.endsWith('by node'), title);
  }
  const choices: string[][] = [];
  for (const { selector, label } of variableQueries)
    choices.push(await api<string[]>(`label/${label}/values`, { 'match[]': withVariables(selector) }));
  assert.deepEqual(choices, [['ringpost'], ['main'], ['n1', 'n2', 'n3']]);
}

async function checkConventions({ httpPort }: ClusterNode): Promise<void> {
  const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  const { status, stderr } = await runCommand('promtool', ['check', 'metrics'], text);
  // 3 means that the text is valid, but has findings.
  assert.equal(status, 3, stderr);
  const superseded = describeMetrics(metrics).flatMap(({ name, supersededBy }) => (supersededBy ? [name] : []));
  const findings = stderr.trimEnd().split('\n');
  assert.deepEqual(
    findings.filter((line) => !superseded.some((name) => line.startsWith(`${name} `))),
    [],
  );
}

void test(
  'three nodes under Prometheus and Alertmanager',
  requiresTool('prometheus', 'prometheus-alertmanager', 'promtool'),
  async (t) => {
    const sets = [`dns.servers=127.0.0.1:${await steadyPort()}`, 'smtp.trustedNetworks=127.0.0.1'];
    const cluster = await startCluster({ nodes: 3, directory: tempDir(t), proxies: false, sets });
    atEnd(t, () => cluster.close());
    const startSeconds = Date.now() / 1_000;
    const monitoring = await startMonitoring(t, cluster);
    await cluster.node('n1').life.admin('domain-add', { domain: 'example.org', policy: {} });
    await addAccount(cluster.node('n1').life, ann);
    const count = async (query: string): Promise<number> =>
      (await monitoring.api<{ result: unknown[] }>('query', { query })).result.length;
    await until(
      'all nodes are scraped',
      async () => (await count('instance:ringpost_node:info')) === 3,
      waitMsMax,
      250,
    );
    let alerts: Expected[] = [];

    await t.test('a killed node, a dead remote domain and a burst of bounces fire and resolve', async (step) => {
      alerts = await threeFailures(step, cluster, monitoring);
    });

    await t.test('every query of the dashboard finds data', () => checkDashboard(monitoring, startSeconds));

    await t.test('promtool objects only to superseded metrics', async () => {
      for (const node of cluster.nodes) await checkConventions(node);
    });

    await t.test('the built-in alerts sent one notification for each change', async () => {
      await cluster.waitServed();
      assert.equal(alerts.length, 3);
      for (const alert of alerts) {
        const { builtInWebhook, builtInAlertmanager } = monitoring.statusesOf(alert);
        assert.deepEqual(builtInWebhook, ['firing', 'resolved'], `${alert[0]} at the webhook`);
        assert.deepEqual(builtInAlertmanager, ['firing', 'resolved'], `${alert[0]} through Alertmanager`);
      }
      assert.deepEqual(monitoring.statusesOf(['NoQuorum']).builtInWebhook, []);
    });

    await t.test('the last of three nodes reports the loss of quorum', async () => {
      const [notifier, other] = await notifierFirst(cluster);
      await Promise.all([notifier.kill(), other.kill()]);
      await monitoring.reach('firing', [['NoQuorum'], ['NodeDown', notifier.id], ['NodeDown', other.id]]);
      assert.deepEqual(monitoring.statusesOf(['NoQuorum']).builtInWebhook, ['firing']);
      assert.equal(await count('ALERTS{alertname="RingpostNodeDown"}'), 2);
    });

    await t.test('Prometheus evaluates every rule without an error', async () => {
      const { groups } = await monitoring.api<{ groups: { rules: { health: string }[] }[] }>('rules');
      assert.deepEqual([...new Set(groups.flatMap(({ rules }) => rules.map(({ health }) => health)))], ['ok']);
      assert.equal(await count('cluster:ringpost_queue_mails:sum[10m]'), 1);
    });
  },
);
