/**
 * The time of the year: moves the wall clocks of all nodes, and shows them an object store that has their time.
 *
 * The year ends today. OpenSSL reads the real clock, and would reject a certificate that a node has made in the future.
 * Monotonic time and the dates of files do not move.
 */
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request as httpRequest, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { signedHeaders } from '../../../runtime/objects/s3/signature.ts';
import type { Minio } from '../../harness/minio.ts';
import { steadyPort } from '../../harness/process-ports.ts';
import { pause } from '../../harness/wait.ts';
import { type WrongClocks, wrongClocks } from '../../harness/wrong-clock.ts';
import type { AtEnd } from '../stage-services.ts';
import { monthMs } from './activity.ts';

/** Runs the long timers that would have ended in the skipped time. Short ones, such as those of elections, end by themselves. */
const timerPreload = `
  const { setTimeout: set, clearTimeout: clear } = globalThis;
  const waiting = new Map();
  globalThis.clearTimeout = (timer) => {
    waiting.delete(timer);
    clear(timer);
  };
  globalThis.setTimeout = (wake, delayMs, ...args) => {
    if (!(delayMs >= 10000)) return set(wake, delayMs, ...args);
    const run = () => {
      clearTimeout(timer);
      wake(...args);
    };
    const timer = set(run, delayMs);
    waiting.set(timer, { run, dueMs: Date.now() + delayMs });
    return timer;
  };

  const read = () => Number(require('fs').readFileSync(__dirname + '/skipped-until', 'utf8'));
  let untilMs = read();
  setInterval(() => {
    if (read() === untilMs) return;
    untilMs = read();
    for (const { run, dueMs } of waiting.values()) if (dueMs <= untilMs) run();
  }, 500).unref();`;

/** Each thread of the named process collects its garbage once for each new request, as `resting-heap.ts` does. */
const restPreload = `
  const read = () => require('fs').readFileSync(__dirname + '/rest', 'utf8');
  let request = read();
  setInterval(() => {
    if (read() === request) return;
    request = read();
    if (parseInt(request) !== process.pid) return;
    for (const flavor of ['last-resort', 'regular']) gc({ type: 'major', execution: 'sync', flavor });
  }, 500).unref();`;
/** Time for the collections, and for V8 to release the pages. */
const restMs = 3_000;

export class YearClock implements WrongClocks {
  readonly environment: WrongClocks['environment'];
  readonly months: number;
  readonly #directory: string;
  readonly #clocks: WrongClocks;
  /** In real time. */
  readonly #jumpsMs: number[] = [];

  constructor(directory: string, months: number) {
    this.months = months;
    this.#directory = directory;
    this.#clocks = wrongClocks(directory);
    this.setOffsets({});
    this.runSkippedTimers();
    this.#signal('rest', '');

    const preload = join(directory, 'timers.cjs');
    writeFileSync(preload, `{${timerPreload}}\n{${restPreload}}`);
    this.environment = { NODE_OPTIONS: `${this.#clocks.environment['NODE_OPTIONS']} --require ${preload}` };
    // Commands such as `init` and `backup create` write dates too.
    Object.assign(process.env, this.#clocks.environment);
  }

  get month(): number {
    return this.#jumpsMs.length;
  }

  nowMs(): number {
    return this.timeAt(Date.now());
  }

  /** Returns the time that the nodes had at a real time. */
  timeAt(realMs: number): number {
    return realMs + (this.#jumpsMs.filter((atMs) => atMs <= realMs).length - this.months) * monthMs;
  }

  /** The offsets count from the time of the year. */
  setOffsets(offsets: Readonly<Record<string, number>>): void {
    const baseMs = (this.month - this.months) * monthMs;
    const entries = Object.entries({ all: 0, ...offsets }).map(([key, byMs]) => [key, baseMs + byMs] as const);
    this.#clocks.setOffsets(Object.fromEntries(entries));
  }

  nextMonth(): void {
    this.#jumpsMs.push(Date.now());
    this.setOffsets({});
  }

  /** Call it once the nodes have accepted the new time. */
  runSkippedTimers(): void {
    this.#signal('skipped-until', String(this.nowMs()));
  }

  /** Makes a node return its unused memory. It would do so in the idle hours that the year skips. */
  async rest(pid: number): Promise<void> {
    this.#signal('rest', `${pid} ${Date.now()}`);
    await pause(restMs);
  }

  #signal(name: string, text: string): void {
    const file = join(this.#directory, name);
    writeFileSync(`${file}.next`, text);
    renameSync(`${file}.next`, file);
  }
}

/**
 * MinIO keeps the real time, and rejects a signature that is 15 minutes off. This proxy signs each request again, and translates the
 * dates of objects. Returns its URL.
 */
export async function startDatingProxy({ options }: Minio, clock: YearClock, atEnd: AtEnd): Promise<string> {
  const dated = (real: string): string => new Date(clock.timeAt(Date.parse(real))).toISOString();

  async function forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '' } = request;
    const [path = '', query = ''] = url.split('?');
    const given = request.headers as Record<string, string>;
    const names = /SignedHeaders=([^,]+)/.exec(given['authorization']!)![1]!.split(';');
    const signed = Object.fromEntries(names.map((name) => [name, given[name]!]));
    const unsigned = { method, path, query, headers: signed, payloadHash: given['x-amz-content-sha256']! };
    const headers = { ...given, ...signedHeaders(unsigned, { ...options, sessionToken: '' }, Date.now()) };

    const sent = await buffer(request);
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      httpRequest(options.endpoint, { method, path: url, headers }, resolve).on('error', reject).end(sent);
    });
    const body = await buffer(answer);

    // A date keeps its length.
    response.writeHead(answer.statusCode!, answer.headers);
    response.end(query.includes('list-type=') ? body.toString().replaceAll(/(?<=<LastModified>)[^<]+/g, dated) : body);
  }

  const server = createServer((request, response) => void forward(request, response).catch(() => response.destroy()));
  const port = await steadyPort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  atEnd(() => {
    const closed = once(server.close(), 'close');
    server.closeAllConnections();
    return closed;
  });
  return `http://127.0.0.1:${port}`;
}
