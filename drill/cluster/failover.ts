/**
 * Measures failover time: from a fault to the first 250 for a recipient whose leader was affected.
 *
 * A probe connects to an unaffected node before the fault. It then sends one message, retrying on each node in turn until it
 * is accepted. Probe messages are in the ledger like all others.
 */
import { pause } from '../harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { formatAnswer } from '../harness/smtp-answers.ts';
import type { DrillMail } from '../mails.ts';
import { type SendRecords, type Endpoint, Sender } from './sending.ts';

/** Then it is given up, and counts with this time. */
const probeMsMax = 30_000;
/** A node that holds a client up for longer is left for another one. */
const silenceMsMax = 10_000;
/** At first, then a tenth of what it took so far: many clients that knock at once would hold up what they wait for. */
const againMsMin = 20;
const againMsMax = 250;

export interface ProbeOptions {
  /** Which node is asked next. */
  readonly endpoint: () => Endpoint;
  readonly mail: DrillMail;
  readonly books: SendRecords;
}

export interface ProbeResult {
  readonly ms: number;
  readonly isServed: boolean;
  /** Answers other than 250 on the way, oldest first. */
  readonly told: readonly string[];
  /** Of these, what nothing excuses: 5xx to a recipient that is known. */
  readonly wrong: readonly string[];
}

export class Probe {
  readonly #o: ProbeOptions;
  readonly #told: string[] = [];
  readonly #wrong: string[] = [];
  #sender: Sender | null = null;

  constructor(options: ProbeOptions) {
    this.#o = options;
  }

  /** Connects and says EHLO, so that the time that this takes is not counted. */
  async prepare(): Promise<void> {
    const endpoint = this.#o.endpoint();
    const greeted = await Sender.greet(endpoint, { silenceMsMax, onAccepted: () => undefined });
    if (greeted instanceof Sender) this.#sender = greeted;
    else this.#told.push(`${endpoint.node}: greeting ${formatAnswer(greeted)}`);
  }

  /** To be called in the turn of the fault. */
  async run(): Promise<ProbeResult> {
    const startMs = systemClock.monotonicMs();
    for (;;) {
      const isServed = await this.#try();
      const ms = systemClock.monotonicMs() - startMs;
      if (isServed || ms > probeMsMax) return { ms, isServed, told: this.#told, wrong: this.#wrong };
      await pause(Math.min(againMsMax, Math.max(againMsMin, ms / 10)));
    }
  }

  /** @returns whether the mail was taken */
  async #try(): Promise<boolean> {
    if (this.#sender === null) await this.prepare();
    const sender = this.#sender;
    if (sender === null) return false;
    const { outcome, told, wrong } = await sender.send(this.#o.mail, this.#o.books);
    this.#wrong.push(...wrong.map((what) => `${sender.node}: ${what}`));
    if (outcome !== 'accepted') this.#told.push(`${sender.node}: ${told}`);
    // When it was not taken, another node may do better.
    sender.client.hangUp();
    this.#sender = null;
    return outcome === 'accepted';
  }
}

/** One after the other, over and over. */
export function inTurn(endpoints: () => readonly Endpoint[], first = 0): () => Endpoint {
  let turn = first;
  return () => {
    const all = endpoints();
    const endpoint = all[turn++ % all.length];
    if (endpoint === undefined) throw new Error('No node is available for the probe.');
    return endpoint;
  };
}

export interface Percentiles {
  readonly count: number;
  /** Seconds, with three decimals. */
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/** Of milliseconds; the smallest value that so many percent do not exceed. */
export function percentiles(ms: readonly number[]): Percentiles {
  const sorted = [...ms].sort((a, b) => a - b);
  const at = (share: number): number => {
    const value = sorted[Math.max(0, Math.ceil(sorted.length * share) - 1)] ?? 0;
    return Math.round(value) / 1000;
  };
  return { count: sorted.length, p50: at(0.5), p99: at(0.99), max: at(1) };
}
