/** A real Prometheus and Alertmanager on loopback, and a webhook receiver that records what it gets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { answersTcp } from '../../bench/peers/bare.ts';
import { Child } from '../../drill/harness/child.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { findTool, type Tool } from '../../drill/harness/tools.ts';
import { atEnd, tempDir } from '../support/process-place.ts';

const secondsPer: Readonly<Record<string, number>> = { m: 60, h: 3_600 };
const shortened = (seconds: number): number => Math.min(Math.ceil(seconds / 60), 12);

/** Turns each minute of a duration or a time threshold into a second, up to 12 seconds. Nothing else changes. */
export function withShortDurations(rules: string): string {
  return rules
    .replaceAll(
      /(?<=for: |offset |\[)(\d+)([mh])\b/g,
      (_, count: string, unit: string) => `${shortened(Number(count) * secondsPer[unit]!)}s`,
    )
    .replaceAll(/(\d+) \* (3600|86400)\b/g, (_, count: string, unit: string) =>
      String(shortened(Number(count) * Number(unit))),
    );
}

export async function startWebhook<Body>(t: TestContext): Promise<{ url: string; bodies: Body[] }> {
  const bodies: Body[] = [];
  const server = createServer((request, response) => {
    json(request).then(
      (body) => {
        bodies.push(body as Body);
        response.end();
      },
      // A node that is killed may leave its request unfinished.
      () => response.destroy(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(t, () => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, bodies };
}

/** Returns the address of the server. Both servers read JSON as YAML. */
async function startServer(t: TestContext, tool: Tool, directory: string, config: object, flags: readonly string[]) {
  const port = await steadyPort();
  const path = join(directory, 'config.yml');
  writeFileSync(path, JSON.stringify(config));
  const words = [`--config.file=${path}`, `--web.listen-address=127.0.0.1:${port}`, ...flags];
  const child = new Child(findTool(tool) ?? tool, words, join(directory, 'log'));
  atEnd(t, () => child.kill());
  const isReady = async (): Promise<boolean> =>
    (await answersTcp(port)) && (await fetch(`http://127.0.0.1:${port}/-/ready`)).ok;
  await child.ready(`${tool} is ready`, isReady, 60_000);
  return `127.0.0.1:${port}`;
}

/** Starts an Alertmanager that posts every alert to the webhook on its own. Returns its address. */
export function startAlertmanager(t: TestContext, webhookUrl: string): Promise<string> {
  const directory = tempDir(t);
  const config = {
    route: { receiver: 'test', group_by: ['...'], group_wait: '0s', group_interval: '1s' },
    receivers: [{ name: 'test', webhook_configs: [{ url: webhookUrl, send_resolved: true }] }],
  };
  const flags = [`--storage.path=${directory}`, '--cluster.listen-address='];
  return startServer(t, 'prometheus-alertmanager', directory, config, flags);
}

export interface PrometheusSpec {
  readonly rules: string;
  readonly targets: readonly string[];
  readonly alertmanager: string;
}

/** Calls an endpoint below /api/v1/, and returns its `data`. */
export type PrometheusApi = <Data>(path: string, parameters?: Readonly<Record<string, string>>) => Promise<Data>;

/** Scrapes the targets every second, as the job "ringpost" and the cluster "main". */
export async function startPrometheus(t: TestContext, spec: PrometheusSpec): Promise<PrometheusApi> {
  const directory = tempDir(t);
  writeFileSync(join(directory, 'rules.yml'), spec.rules);
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.yml'],
    alerting: { alertmanagers: [{ static_configs: [{ targets: [spec.alertmanager] }] }] },
    scrape_configs: [
      { job_name: 'ringpost', static_configs: [{ targets: spec.targets, labels: { cluster: 'main' } }] },
    ],
  };
  return await startPrometheusWith(t, directory, config);
}

export async function startPrometheusWith(t: TestContext, directory: string, config: object): Promise<PrometheusApi> {
  const address = await startServer(t, 'prometheus', directory, config, [`--storage.tsdb.path=${directory}/data`]);
  return async <Data>(path: string, parameters = {}) => {
    const response = await fetch(`http://${address}/api/v1/${path}?${new URLSearchParams(parameters).toString()}`);
    const body = (await response.json()) as { readonly data: Data; readonly error?: string };
    assert.ok(response.ok, `${JSON.stringify(parameters)}: ${body.error}`);
    return body.data;
  };
}
