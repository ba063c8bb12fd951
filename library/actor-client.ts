/** The handles through which an application calls and watches actors. A node, a remote client and the simulator use them. */
import type { ActorWatches } from '../cluster/rpc/actor-watches.ts';
import { notReached } from '../cluster/rpc/codes.ts';
import type { ShardRouter } from '../cluster/rpc/shard-router.ts';
import type { ActorRef } from '../runtime/actor/actor.ts';
import type { Clock } from '../runtime/base/clock.ts';
import { hourMs } from '../runtime/base/durations.ts';
import type { Random } from '../runtime/base/random.ts';
import {
  refuseOptionsAsInput,
  requireActor,
  requireHandler,
  requireName,
  requireOptions,
  traceOf,
} from './arguments.ts';
import { type Call, CallQueue } from './call-queue.ts';
import { badArgument } from './codes.ts';
import { type ActorError, actorErrorOf } from './errors.ts';
import { type Message, refuseInHandler } from './handler-turn.ts';
import { type KeyPage, type ListPage, listings } from './list-actors.ts';
import type { ActorKind, Actors, AskOptions, WatchOptions } from './actor-types.ts';
import { canonicalText, decodeValue, type Encoded, encodeValue } from './values.ts';

export interface ClusterAccess {
  readonly router: Pick<ShardRouter, 'ask' | 'query'>;
  readonly watches: Pick<ActorWatches, 'expectChange'>;
  readonly list?: ListPage;
}

interface ClientOptions {
  /** Null in a remote client, whose node checks the kind. */
  readonly kinds: readonly ActorKind[] | null;
  readonly cluster: ClusterAccess | null;
  /** The error of a call after `close`. Default: `nodeClosed`. */
  readonly closed?: () => Error;
  readonly clock: Clock;
  readonly random: Random;
}

type HandlerRole = Exclude<Call['role'], 'list'>;

const noOptions = {};
const optionNames = { command: ['id', 'timeoutMs', 'traceparent'], query: ['timeoutMs'] };
/** Far below the day for which the engine remembers its command IDs. */
const timeoutMsMax = hourMs;
/** A watch reads at this interval even without a notification, because one can be lost. */
const pollMs = 5_000;

export function requireTimeout(timeoutMs: unknown): void {
  if (timeoutMs === undefined || (typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= timeoutMsMax)) return;
  throw badArgument('timeoutMs', timeoutMs, `a number above 0 and up to ${timeoutMsMax}`);
}

export class ActorClient implements Actors {
  readonly #clock: Clock;
  readonly #listed: Pick<ReadonlySet<string>, 'has'>;
  readonly #calls: CallQueue;
  readonly #watches = new Set<AbortController>();
  #cluster: ClientOptions['cluster'] = null;
  #failure: ActorError | undefined;

  constructor(options: ClientOptions) {
    this.#clock = options.clock;
    this.#listed = options.kinds === null ? { has: () => true } : new Set(options.kinds.map(({ name }) => name));
    this.#calls = new CallQueue(options.clock, options.random, options.closed);
    this.use(options.cluster);
    listings.set(this.actor, (kind, after) => {
      requireActor(this.#listed, kind, after === undefined ? 'any' : after);
      return (cursor) => this.#listPage(kind.name, cursor);
    });
  }

  /** Switches to the cluster of a node that has restarted. Calls wait while it is null. Watches follow at their next poll. */
  use(cluster: ClientOptions['cluster']): void {
    this.#cluster = cluster;
    this.#calls.router = cluster?.router ?? null;
    this.#calls.list = cluster?.list;
  }

  /** The arguments are checked with each call, so that a bad key rejects a promise like any other failure. */
  readonly actor: Actors['actor'] = (kind, key) =>
    ({
      ask: (name: string, input: unknown, options?: AskOptions) =>
        this.#call('command', kind, key, name, input, options),
      query: (name: string, input: unknown, options?: AskOptions) =>
        this.#call('query', kind, key, name, input, options),
      watch: (name: string, input: unknown, options?: WatchOptions) => this.#watch(kind, key, name, input, options),
    }) as never;

  /** Ends the watches and refuses new calls. Resolves when the accepted calls have settled. */
  drain(): Promise<void> {
    for (const watch of this.#watches) watch.abort();
    return this.#calls.drain();
  }

  /** Like `drain`, but rejects the accepted calls at once. Watches and calls that were not sent get `failure`, if given. */
  close(failure?: unknown): void {
    if (failure !== undefined) this.#failure ??= actorErrorOf(failure);
    void this.drain();
    this.#calls.close(this.#failure);
  }

  #listPage(kind: string, after: string | null): Promise<KeyPage> {
    return new Promise((resolve, reject) =>
      this.#calls.add({
        role: 'list',
        ref: { kind, key: after ?? '' },
        message: { kind: 'list', input: '' },
        timeoutMs: undefined,
        resolve: (answer) => resolve(decodeValue(answer) as KeyPage),
        reject,
      }),
    );
  }

  #call(
    role: HandlerRole,
    kind: ActorKind,
    key: string,
    name: string,
    input: unknown,
    options: AskOptions = noOptions,
  ): Promise<unknown> {
    refuseInHandler();
    return new Promise((resolve, reject) => {
      try {
        requireOptions(options, optionNames[role]);
        const { id, timeoutMs } = options;
        if (id !== undefined) requireName('id', id);
        requireTimeout(timeoutMs);
        const ref = this.#target(role, kind, key, name);
        if (options === noOptions) refuseOptionsAsInput(kind, role, name, input);
        const encoded = encodeValue(input, 'input');
        const message = id === undefined ? { kind: name, input: encoded } : { kind: name, input: encoded, id };
        this.#calls.add({
          role,
          ref,
          message,
          timeoutMs,
          trace: traceOf(options.traceparent),
          resolve: (answer) => resolve(decodeValue(answer)),
          reject,
        });
      } catch (error) {
        reject(actorErrorOf(error));
      }
    });
  }

  #target(role: HandlerRole, kind: ActorKind, key: string, name: string): ActorRef {
    requireActor(this.#listed, kind, key);
    requireHandler(kind, role, name);
    return { kind: kind.name, key };
  }

  #watch(
    kind: ActorKind,
    key: string,
    name: string,
    input: unknown,
    options: WatchOptions = noOptions,
  ): AsyncIterable<unknown> {
    refuseInHandler();
    try {
      requireOptions(options, ['signal', 'timeoutMs']);
      const { signal, timeoutMs } = options;
      requireTimeout(timeoutMs);
      if (signal !== undefined && !(signal instanceof AbortSignal))
        throw badArgument('signal', signal, 'an AbortSignal');
      const ref = this.#target('query', kind, key, name);
      if (options === noOptions) refuseOptionsAsInput(kind, 'query', name, input);
      const message = { kind: name, input: encodeValue(input, 'input') };
      if (!this.#calls.isOpen) throw this.#calls.closedError;
      return { [Symbol.asyncIterator]: () => this.#iterator(ref, message, { signal, timeoutMs }) };
    } catch (error) {
      throw actorErrorOf(error);
    }
  }

  #iterator(ref: ActorRef, message: Message, options: WatchOptions): AsyncIterator<unknown> {
    const stop = new AbortController();
    const answers = this.#answers(ref, message, stop, options);
    return {
      next: () => answers.next(),
      return() {
        // A generator alone would first wait for the next change.
        stop.abort();
        return answers.return();
      },
    };
  }

  async *#answers(
    ref: ActorRef,
    message: Message,
    stop: AbortController,
    { signal, timeoutMs }: WatchOptions,
  ): AsyncGenerator<unknown, void> {
    if (signal?.aborted === true || !this.#calls.isOpen) return;
    const abort = (): void => stop.abort();
    let round: WatchRound | undefined;
    let lastText: string | undefined;
    let cancelTimeout: (() => void) | undefined;
    let hasTimedOut = false;
    const timeOut = (): void => {
      hasTimedOut = true;
      stop.abort();
    };
    this.#watches.add(stop);
    signal?.addEventListener('abort', abort);
    stop.signal.addEventListener('abort', () => round?.end());
    try {
      while (!stop.signal.aborted) {
        round = this.#startRound(ref, message);
        if (timeoutMs !== undefined) cancelTimeout ??= this.#clock.after(timeoutMs, timeOut);
        const answer = await round.answer;
        if (answer !== null) {
          cancelTimeout?.();
          cancelTimeout = undefined;
        }
        const text = answer === null ? lastText : canonicalText(answer);
        if (text !== lastText && !stop.signal.aborted) yield decodeValue(answer!);
        lastText = text;
        await round.changed;
        round.end();
      }
      if (this.#failure !== undefined) throw this.#failure;
      if (hasTimedOut) throw actorErrorOf(notReached());
    } finally {
      cancelTimeout?.();
      round?.end();
      signal?.removeEventListener('abort', abort);
      this.#watches.delete(stop);
    }
  }

  /** Subscribes before it reads, so that no change falls between the two. */
  #startRound(ref: ActorRef, message: Message): WatchRound {
    const answer = Promise.withResolvers<Encoded | null>();
    const changed = Promise.withResolvers<void>();
    const cancels = [
      this.#cluster?.watches.expectChange(ref, changed.resolve),
      this.#clock.after(pollMs, changed.resolve),
    ];
    this.#calls.add({
      role: 'query',
      ref,
      message,
      timeoutMs: undefined,
      resolve: answer.resolve,
      reject: (error) => (error.transient ? answer.resolve(null) : answer.reject(error)),
    });
    const end = (): void => {
      for (const cancel of cancels.splice(0)) cancel?.();
      answer.resolve(null);
      changed.resolve();
    };
    return { answer: answer.promise, changed: changed.promise, end };
  }
}

/** One read of a watch, and the wait for the next. */
interface WatchRound {
  /** Null after a transient error, or if the round ended first. */
  readonly answer: Promise<Encoded | null>;
  readonly changed: Promise<void>;
  end(): void;
}
