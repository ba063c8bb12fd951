/**
 * The bounded queue of a node's finished spans, on the core thread. It passes batches to the export thread, one request at a time.
 *
 * Adding never waits. Each span is counted once, as exported, failed or dropped. The SDK repeats a failed request until its
 * timeout, so a request that it gives up is not repeated here.
 */
import type { Clock } from '../../base/clock.ts';
import { waitAtMost } from '../../base/waiting.ts';
import type { Logger } from '../logger.ts';
import type { SpanBatch } from './tracer.ts';

export type SpanOutcome = 'exported' | 'failed' | 'dropped';

export interface ExportQueueParts {
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** Sends the `json` of some batches in one request. Returns null, or the reason why it failed. Never rejects. */
  readonly send: (batches: readonly string[]) => Promise<string | null>;
  readonly count: (outcome: SpanOutcome, spans: number) => void;
}

/** About 8 MB. */
export const queueSpansMax = 16_384;
const requestSpansMax = 2_048;
/** A request costs much more than a span, so a small one waits for further batches. */
export const lingerMs = 5_000;
export const stopMsMax = 1_000;

export class ExportQueue {
  readonly #parts: ExportQueueParts;
  readonly #batches: SpanBatch[] = [];
  #spans = 0;
  #request: Promise<void> | null = null;
  #cancelLinger: (() => void) | null = null;
  #isFailing = false;
  #isStopping = false;
  #hasStopped = false;

  constructor(parts: ExportQueueParts) {
    this.#parts = parts;
  }

  add(batch: SpanBatch): void {
    const fits = this.#spans + batch.count <= queueSpansMax;
    const dropped = batch.dropped + (fits ? 0 : batch.count);
    if (dropped > 0) this.#parts.count('dropped', dropped);
    if (!fits || batch.count === 0) return;
    this.#batches.push(batch);
    this.#spans += batch.count;
    this.#schedule();
  }

  /** Sends what is queued for at most `stopMsMax`. It does not wait for a receiver that is known to fail. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#cancelLinger?.();
    await waitAtMost(this.#parts.clock, stopMsMax, this.#drain());
    this.#hasStopped = true;
    this.#batches.length = 0;
  }

  async #drain(): Promise<void> {
    if (!this.#isFailing) await this.#request;
    while (this.#batches.length > 0 && !this.#isFailing) await this.#sendNext();
  }

  #schedule(): void {
    if (this.#request !== null || this.#isStopping || this.#batches.length === 0) return;
    const start = (): void => {
      this.#cancelLinger?.();
      this.#cancelLinger = null;
      this.#request = this.#sendNext().then(() => {
        this.#request = null;
        this.#schedule();
      });
    };
    if (this.#spans >= requestSpansMax && !this.#isFailing) start();
    else this.#cancelLinger ??= this.#parts.clock.after(lingerMs, start);
  }

  async #sendNext(): Promise<void> {
    const { send, count, log } = this.#parts;
    const taken: string[] = [];
    let spans = 0;
    while (this.#batches.length > 0 && spans < requestSpansMax) {
      const batch = this.#batches.shift()!;
      taken.push(batch.json);
      spans += batch.count;
    }
    this.#spans -= spans;
    const reason = await send(taken);
    // The node is exiting, and has ended this request itself.
    if (this.#hasStopped) return;
    count(reason === null ? 'exported' : 'failed', spans);
    if (this.#isFailing === (reason !== null)) return;
    this.#isFailing = reason !== null;
    if (reason === null) log.info({}, 'the export of traces works again');
    else log.warn({ reason }, 'cannot export traces; check the OTLP endpoint, which must accept OTLP over HTTP');
  }
}
