/** The listener of `metrics.listen`: /metrics, /healthz and /readyz. It outlives the runs of a node, so probes work while it joins. */
import type { IncomingMessage } from 'node:http';
import { createServer, type ServerResponse } from 'node:http';
import type { Clock } from '../../runtime/base/clock.ts';
import { closeServer } from '../../runtime/http/server-close.ts';
import { requireFreeAddresses } from '../../runtime/node/listening.ts';
import type { Service } from '../../runtime/node/service.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import { describeMetrics, type MetricsReport } from '../../runtime/observe/metrics.ts';
import { metricsText } from '../../runtime/observe/metrics-text.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import type { LibraryConfig } from '../config.ts';
import type { Readiness } from '../node-types.ts';

const connectionsMax = 64;
const idleMsMax = 30_000;

interface ListenerOptions {
  readonly config: LibraryConfig;
  readonly clock: Clock;
  readonly log: Logger;
  readonly readiness: () => Readiness;
}

export interface MetricsListener {
  /** Connects the listener to the run that has it among its services. */
  readonly service: Service;
  close(): Promise<void>;
}

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

const plain = (status: number, body: string): Answer => ({
  status,
  type: 'text/plain; version=0.0.4; charset=utf-8',
  body,
});

const passed = (status: string): Answer => ({
  status: 200,
  type: 'application/json',
  body: JSON.stringify({ status }),
});

/** A failure is a problem document (RFC 9457), with the fields that the server's /readyz has. */
function answerOfReadiness(readiness: Readiness): Answer {
  if (readiness.isReady) return passed('ready');

  const reasons = readiness.reasons.map(({ code, text }) => `${code}: ${text}`);
  const problem = { type: 'about:blank', title: 'not ready', status: 503, detail: reasons.join('; '), reasons };
  return { status: 503, type: 'application/problem+json', body: JSON.stringify(problem) };
}

/** @throws {OperationError} `addressTaken` and the like */
export async function listenForMetrics({ config, clock, log, readiness }: ListenerOptions): Promise<MetricsListener> {
  const { listen } = config.metrics;
  await requireFreeAddresses(new Map([['metrics.listen', listen]]));

  let core: CoreApi | undefined;
  let currentNames: ReadonlySet<string>;
  let scrape: Promise<Answer> | undefined;

  async function readMetrics(running: CoreApi): Promise<Answer> {
    try {
      const { labels, metrics } = (await running.inspect('metrics')) as MetricsReport;
      const shown = metrics.filter(({ name, values }) => currentNames.has(name) && values.length > 0);
      return plain(200, await metricsText({ labels, metrics: shown }));
    } catch (err) {
      log.warn({ err }, 'could not read the metrics');
      return plain(503, 'The metrics could not be read. See the log of the node.\n');
    }
  }

  async function answerTo({ method, url = '' }: IncomingMessage): Promise<Answer> {
    const path = method === 'GET' || method === 'HEAD' ? url.split('?')[0] : '';
    if (path === '/healthz') return passed('alive');
    if (path === '/readyz') return answerOfReadiness(readiness());
    if (path !== '/metrics') return plain(404, 'Use GET /metrics, /healthz or /readyz.\n');
    if (core === undefined) return plain(503, 'The node is starting or stopping.\n');

    // Concurrent requests share one scrape, because it runs on the application's thread.
    return await (scrape ??= readMetrics(core).finally(() => (scrape = undefined)));
  }

  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status, type, body } = await answerTo(request);
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' }).end(body);
  }

  const servers = listen.map(({ host, port }) => {
    const server = createServer((request, response) => void respond(request, response));
    server.timeout = idleMsMax;
    server.maxConnections = connectionsMax;
    server.on('error', (err) => log.error({ err }, 'the listener of metrics.listen failed'));
    return server.listen({ host, port, exclusive: true });
  });

  return {
    service: {
      attach(_core, { table }) {
        // The server keeps superseded names for existing dashboards. The library never had them.
        currentNames = new Set(
          describeMetrics(table).flatMap(({ name, supersededBy }) => (supersededBy ? [] : [name])),
        );
      },
      start: (started) => void (core = started),
      stop: async () => void (core = undefined),
    },
    close: async () => void (await Promise.all(servers.map((server) => closeServer(server, clock, 0)))),
  };
}
