/**
 * A worker's client for the core: `CoreApi` over a batch port. It assigns command IDs and enforces deadlines.
 *
 * The bodies of an `ask` are transferred to the core's thread, or compressed and freed, so the caller must not use their buffers afterwards.
 * `core-wire.ts` defines the items, and `core-server.ts` is the other end.
 */
import type { ActorRef, AskOptions, BodyAttachment, Principal } from '../actor/actor.ts';
import type { Settle } from '../actor/request.ts';
import type { Clock } from '../base/clock.ts';
import type { ErrorData } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { countPassingBytes } from '../base/memory.ts';
import type { Random } from '../base/random.ts';
import { compressBody } from '../store/compression/compressed-body.ts';
import { BatchPort, type Item, type Port } from './batch-port.ts';
import { batchedBytesMax, BodyBatches, readBodyRanges } from './body-batches.ts';
import { CommandIds } from './command-ids.ts';
import type { CoreApi } from './core-api.ts';
import type { BodyRange } from './core-target.ts';
import { op } from './core-wire.ts';
import { promised, reportingAge } from './pending-calls.ts';
import { sendable } from './sendable.ts';
import { Topics } from './topics.ts';

export interface CoreClientOptions {
  readonly port: Port;
  readonly clock: Clock;
  readonly random: Random;
  readonly shardCount: number;
  readonly callsInFlightMax?: number;
  /**
   * Returns the delay before a command is retried with the same ID, or null to return the error to the caller. Without this
   * option nothing is retried. With it, bodies are copied instead of transferred, because a retry needs them again.
   */
  readonly retryDelayMs?: (error: ErrorData, attempt: number) => number | null;
}

interface Command {
  readonly ref: ActorRef;
  readonly command: unknown;
  readonly seq: number;
  readonly principal: Principal;
  readonly trace: string;
  readonly bodies: readonly BodyAttachment[];
  readonly deadlineMs: number;
}

/** Each worker creates one at startup. */
export class CoreClient implements CoreApi {
  readonly shardCount: number;
  readonly #o: CoreClientOptions;
  readonly #port: BatchPort;
  readonly #ids: CommandIds;
  readonly #topics: Topics;
  #compressedBytesMin = Infinity;
  readonly #batches = new BodyBatches({
    readOne: (hash, range, client) => this.#readOne(hash, range, client),
    readMany: async (batch) => {
      const joined = await readBodyRanges.call(this, batch);
      countPassingBytes(joined.bytes.byteLength);
      return joined;
    },
  });

  constructor(options: CoreClientOptions) {
    this.#o = options;
    this.shardCount = options.shardCount;
    this.#ids = new CommandIds(options.random);
    this.#port = new BatchPort({
      port: options.port,
      clock: options.clock,
      peer: 'core',
      ...(options.callsInFlightMax === undefined ? {} : { callsInFlightMax: options.callsInFlightMax }),
      serve: (_item, settle) => settle({ ok: false, error: notServed }),
      receive: (item) => this.#receive(item),
    });
    this.#topics = new Topics(
      options.clock,
      (topic) => this.#port.tell([0, op.subscribe, topic]),
      (topic) => this.#port.tell([0, op.unsubscribe, topic]),
    );
    this.#port.tell([0, op.hello, this.#ids.caller]);
  }

  get callsInFlight(): number {
    return this.#port.callsInFlight;
  }

  ask(ref: ActorRef, command: { readonly kind: string }, options: AskOptions): Promise<never> {
    return promised((settle) => {
      const plain = sendable(command);
      const seq = this.#ids.nextSeq();
      const { clock } = this.#o;
      const whole: Command = {
        ref,
        command: plain,
        seq,
        principal: options.principal,
        trace: options.trace ?? `${this.#ids.caller.slice(0, 8)}-${seq}`,
        bodies: options.bodies ?? [],
        deadlineMs: clock.monotonicMs() + (options.timeoutMs ?? limits.askTimeoutMs),
      };
      this.#attempt(whole, 1, (outcome) => {
        this.#ids.settle(seq);
        if (outcome.ok && outcome.copies !== undefined) options.onCopies?.(outcome.copies);
        settle(outcome);
      });
    });
  }

  query(ref: ActorRef, query: { readonly kind: string }, options: AskOptions): Promise<never> {
    return promised((settle) => {
      const { principal, local, recent } = options;
      const flags = [local !== undefined, recent !== undefined];
      const item: Item = [0, op.query, ref.kind, ref.key, sendable(query), principal, ...flags];
      this.#port.call(item, options.timeoutMs ?? limits.askTimeoutMs, reportingAge(options, settle));
    });
  }

  readBody(hash: string, range?: BodyRange, client = ''): Promise<Uint8Array> {
    const isSmall = range !== undefined && range.length <= batchedBytesMax;
    return isSmall ? this.#batches.read(hash, range, client) : this.#readOne(hash, range, client);
  }

  #readOne(hash: string, range: BodyRange | undefined, client: string): Promise<Uint8Array> {
    return promised((settle) => {
      const item: Item = [
        0,
        op.readBody,
        hash,
        range?.offset ?? null,
        range?.length ?? null,
        client === 'background',
        client,
      ];
      this.#port.call(item, limits.askTimeoutMs, (outcome) => {
        if (outcome.ok) countPassingBytes((outcome.answer as Uint8Array).byteLength);
        settle(outcome);
      });
    });
  }

  inspect(topic: string, argument?: unknown): Promise<unknown> {
    return promised((settle) => {
      this.#port.call([0, op.inspect, topic, sendable(argument)], limits.askTimeoutMs, settle);
    });
  }

  subscribe(topic: string, listener: (value: unknown) => void): () => void {
    return this.#topics.subscribe(topic, listener);
  }

  count(metric: string, labels: Readonly<Record<string, string>>, by: number): void {
    this.#port.tell([0, op.count, metric, labels, by]);
  }

  /** Fails all pending calls. */
  close(): void {
    this.#port.close();
  }

  #attempt(whole: Command, attempt: number, settle: Settle): void {
    const { clock, retryDelayMs } = this.#o;
    const leftMs = whole.deadlineMs - clock.monotonicMs();
    this.#port.call(this.#askItem(whole, leftMs), leftMs, (outcome) => {
      const delayMs = outcome.ok || retryDelayMs === undefined ? null : retryDelayMs(outcome.error, attempt);
      const isInTime = delayMs !== null && clock.monotonicMs() + delayMs < whole.deadlineMs;
      if (!isInTime) settle(outcome);
      else clock.after(delayMs, () => this.#attempt(whole, attempt + 1, settle));
    });
  }

  #askItem({ ref, command, seq, principal, trace, bodies }: Command, leftMs: number): Item {
    const sent = bodies.length === 0 ? null : bodies.map((body) => this.#bodyItem(body));
    const { settledBelow } = this.#ids;
    return [0, op.ask, ref.kind, ref.key, command, seq, settledBelow, principal, trace, leftMs, sent];
  }

  #bodyItem(body: BodyAttachment): unknown[] {
    const { hash, bytes, checksum = null } = body;
    const keepsBodies = this.#o.retryDelayMs !== undefined;
    const compressed = bytes.length >= this.#compressedBytesMin ? compressBody(body) : null;
    if (compressed === null)
      return [hash, this.#port.giveAway(keepsBodies ? new Uint8Array(bytes) : bytes), checksum, false];

    if (!keepsBodies) this.#port.discard(bytes);
    return [hash, this.#port.giveAway(compressed.bytes), compressed.checksum, true];
  }

  #receive(item: Item): void {
    if (item[1] === op.published) this.#topics.publish(item[2] as string, item[3]);
    else if (item[1] === op.compress) this.#compressedBytesMin = item[2] as number;
  }
}

const notServed: ErrorData = { code: 'notServed', transient: false, text: 'This worker does not accept calls.' };
