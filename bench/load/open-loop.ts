/**
 * An open-loop load: messages fall due at a fixed rate, however slowly the server answers.
 *
 * A due message takes an idle session or opens a new one. It is tried once: a 4xx reply at any step counts it as shed. Every due
 * message ends in exactly one count of the result.
 */
import { LatencyHistogram, type LatencySummary } from '../../drill/harness/histogram.ts';
import { MessageTemplate } from '../../drill/harness/message.ts';
import { type Clock, systemClock } from '../../runtime/base/clock.ts';
import { dateTextOf, defaultSender, recipientOf } from './generator.ts';
import { LoadSession, type Recipient, type SessionPlan } from './session.ts';

export interface OpenLoopOptions {
  /** SMTP ports on 127.0.0.1. Messages go to them in turn. */
  readonly ports: readonly number[];
  readonly perSecond: number;
  readonly seconds: number;
  /** Limit on the open sessions, divided evenly among the ports. */
  readonly sessionsMax: number;
  /** How long to wait for outstanding replies after the last message was due. */
  readonly drainSeconds: number;
  readonly sizeBytes: number;
  readonly recipients: readonly string[];
}

export interface Refusals {
  /** The reply code, with the enhanced status code if there is one. */
  readonly reply: string;
  readonly step: string;
  readonly count: number;
  /** The first such reply. */
  readonly example: string;
}

export interface OpenLoopResult {
  /** Messages that were started on time: the sum of `accepted`, the refusals, `disconnected` and `unanswered`. */
  readonly offered: number;
  /** Messages that were not started, because all sessions were busy or the generator fell behind. */
  readonly notOffered: number;
  /** Messages answered with 250, also after the end of the offer. */
  readonly accepted: number;
  /** The 250 replies in each second of the offer. */
  readonly acceptedBySecond: readonly number[];
  readonly refusals: readonly Refusals[];
  /** Messages whose connection ended without a reply. */
  readonly disconnected: number;
  /** Messages still without a reply after `drainSeconds`. */
  readonly unanswered: number;
  /** Both latencies run from when the message was due, so they include connecting. */
  readonly acceptLatency: LatencySummary;
  readonly refusalLatency: LatencySummary;
  readonly sessionsPeak: number;
  /** Cores that the generator used during the offer. */
  readonly loadCores: number;
}

const tickMs = 2;
/** A message that the generator cannot start within this time is not offered, so that a stall does not end in one burst. */
const lateMsMax = 500;
/** Sessions to one port from one source address. The default of `smtp.connectionsPerClientMax` is 1,000. */
const sessionsPerAddress = 500;

interface Client {
  readonly session: LoadSession;
  /** When the message in flight was due; null while there is none. */
  dueMs: number | null;
  /** Starts the next message; set while the session is idle. */
  resume: (() => void) | null;
}

interface Pool {
  readonly port: number;
  readonly clients: Set<Client>;
  idle: Client[];
  /** Numbers of closed sessions. Reusing them keeps each source address within `sessionsPerAddress`. */
  readonly freeNumbers: number[];
}

export function runOpenLoop(options: OpenLoopOptions, clock: Clock = systemClock): Promise<OpenLoopResult> {
  return new Promise((resolve) => new OpenLoopRun(options, clock, resolve).tick());
}

class OpenLoopRun {
  readonly #options: OpenLoopOptions;
  readonly #clock: Clock;
  readonly #done: (result: OpenLoopResult) => void;
  readonly #pools: readonly Pool[];
  readonly #recipients: readonly Recipient[];
  readonly #addressBytesMax: number;
  readonly #startMs: number;
  readonly #cpuAtStart = process.cpuUsage();
  readonly #acceptLatency = new LatencyHistogram();
  readonly #refusalLatency = new LatencyHistogram();
  readonly #acceptedBySecond: number[];
  readonly #refusals = new Map<string, Refusals>();
  #due = 0;
  #offered = 0;
  #picked = 0;
  #inFlight = 0;
  #disconnected = 0;
  #sessionsPeak = 0;
  #loadCores: number | undefined;

  constructor(options: OpenLoopOptions, clock: Clock, done: (result: OpenLoopResult) => void) {
    this.#options = options;
    this.#clock = clock;
    this.#done = done;
    this.#pools = options.ports.map((port) => ({ port, clients: new Set(), idle: [], freeNumbers: [] }));
    this.#recipients = options.recipients.map(recipientOf);
    this.#addressBytesMax = options.recipients.reduce((most, { length }) => Math.max(most, length), 0);
    this.#acceptedBySecond = Array.from({ length: Math.ceil(options.seconds) }, () => 0);
    this.#startMs = clock.monotonicMs();
  }

  tick(): void {
    const { perSecond, seconds, drainSeconds } = this.#options;
    const nowMs = this.#clock.monotonicMs();
    const elapsedSeconds = (nowMs - this.#startMs) / 1000;
    for (; this.#due < Math.min(elapsedSeconds, seconds) * perSecond; this.#due++) {
      const dueMs = this.#startMs + (this.#due * 1000) / perSecond;
      if (nowMs - dueMs <= lateMsMax) this.#offer(this.#pools[this.#due % this.#pools.length] as Pool, dueMs);
    }
    if (elapsedSeconds >= seconds) {
      const { user, system } = process.cpuUsage(this.#cpuAtStart);
      this.#loadCores ??= (user + system) / 1e6 / elapsedSeconds;
      if (this.#inFlight === 0 || elapsedSeconds >= seconds + drainSeconds) return this.#finish(this.#loadCores);
    }
    this.#clock.after(tickMs, () => this.tick());
  }

  #offer(pool: Pool, dueMs: number): void {
    const client = pool.idle.pop() ?? this.#newClient(pool);
    if (client === undefined) return;
    this.#offered++;
    this.#inFlight++;
    const { resume } = client;
    client.dueMs = dueMs;
    client.resume = null;
    if (resume === null) client.session.start();
    else resume();
  }

  #newClient(pool: Pool): Client | undefined {
    const { sessionsMax, sizeBytes } = this.#options;
    if (pool.clients.size >= sessionsMax / this.#pools.length) return undefined;
    const number = pool.freeNumbers.pop() ?? pool.clients.size;
    const localAddress = `127.0.0.${1 + Math.floor(number / sessionsPerAddress)}`;
    const date = dateTextOf(this.#clock);
    const message = new MessageTemplate(sizeBytes, number, defaultSender, this.#addressBytesMax, date);
    const plan: SessionPlan = {
      nextRecipient: () => this.#recipients[this.#picked++ % this.#recipients.length],
      ready: (go) => go(),
      whenNext: (go) => {
        if (client.dueMs !== null) return go();
        client.resume = go;
        pool.idle.push(client);
      },
      accepted: () => this.#accept(client),
      refused: (step, answer) => this.#refuse(client, step, answer),
      ended: () => {
        if (this.#settle(client) !== null) this.#disconnected++;
        if (client.resume !== null) pool.idle = pool.idle.filter((other) => other !== client);
        pool.clients.delete(client);
        pool.freeNumbers.push(number);
      },
    };
    const target = { host: '127.0.0.1', port: pool.port, localAddress };
    const session = new LoadSession(target, 'open', defaultSender, message, plan);
    const client: Client = { session, dueMs: null, resume: null };
    pool.clients.add(client);
    const open = this.#pools.reduce((sum, { clients }) => sum + clients.size, 0);
    this.#sessionsPeak = Math.max(this.#sessionsPeak, open);
    return client;
  }

  /** Ends the client's message. Returns the microseconds since it was due, or null if there was none. */
  #settle(client: Client): number | null {
    const { dueMs } = client;
    if (dueMs === null) return null;
    client.dueMs = null;
    this.#inFlight--;
    return (this.#clock.monotonicMs() - dueMs) * 1000;
  }

  #accept(client: Client): void {
    const tookUs = this.#settle(client);
    if (tookUs === null) return;
    this.#acceptLatency.record(tookUs);
    const elapsedSeconds = (this.#clock.monotonicMs() - this.#startMs) / 1000;
    if (elapsedSeconds >= this.#options.seconds) return;
    const second = Math.floor(elapsedSeconds);
    this.#acceptedBySecond[second] = (this.#acceptedBySecond[second] ?? 0) + 1;
  }

  #refuse(client: Client, step: string, answer: string): void {
    const tookUs = this.#settle(client);
    // A 421 to an idle session or to RSET refuses no message.
    if (tookUs === null) return;
    this.#refusalLatency.record(tookUs);
    const reply = /^\d{3}(?: \d\.\d+\.\d+)?/.exec(answer)?.[0] ?? 'malformed';
    const known = this.#refusals.get(`${reply} ${step}`) ?? { reply, step, count: 0, example: answer };
    this.#refusals.set(`${reply} ${step}`, { ...known, count: known.count + 1 });
  }

  #finish(loadCores: number): void {
    for (const { clients } of this.#pools) for (const { session } of clients) session.abort();
    this.#done({
      offered: this.#offered,
      notOffered: this.#due - this.#offered,
      accepted: this.#acceptLatency.count,
      acceptedBySecond: this.#acceptedBySecond,
      refusals: [...this.#refusals.values()].sort((a, b) => b.count - a.count),
      disconnected: this.#disconnected,
      unanswered: this.#inFlight,
      acceptLatency: this.#acceptLatency.summary(),
      refusalLatency: this.#refusalLatency.summary(),
      sessionsPeak: this.#sessionsPeak,
      loadCores,
    });
  }
}
