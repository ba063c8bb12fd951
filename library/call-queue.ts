/**
 * Passes the calls of an application to the router, a limited number at a time. The others wait in order, so a burst does not fail.
 *
 * Guarantees: each call settles once. A command keeps its engine ID in every attempt. A caller's timeout includes the wait in the
 * queue. The default timeout does not, for as long as earlier calls get answers.
 * Leaves to others: finding the leader, and retries during a failover (`cluster/rpc/rpc-client.ts`).
 */
import { notReached } from '../cluster/rpc/codes.ts';
import type { ShardRouter } from '../cluster/rpc/shard-router.ts';
import type { ActorRef, Principal } from '../runtime/actor/actor.ts';
import type { Outcome } from '../runtime/actor/request.ts';
import type { Clock } from '../runtime/base/clock.ts';
import { OperationError } from '../runtime/base/errors.ts';
import { limits } from '../runtime/base/limits.ts';
import type { Random } from '../runtime/base/random.ts';
import { backoffMs } from '../runtime/base/waiting.ts';
import { CommandIds } from '../runtime/threads/command-ids.ts';
import { closedInFlight, handlerMissing, nodeClosed } from './codes.ts';
import { type ActorError, actorErrorOf } from './errors.ts';
import type { Message } from './handler-turn.ts';
import type { ListPage } from './list-actors.ts';
import { type Encoded, encodedBytes } from './values.ts';

export interface Call {
  /** For a list, the key of `ref` is the one after which the page starts, or empty. */
  readonly role: 'command' | 'query' | 'list';
  readonly ref: ActorRef;
  readonly message: Message;
  readonly timeoutMs: number | undefined;
  readonly trace?: string;
  /** These settle a promise, so only the first use counts. */
  readonly resolve: (answer: Encoded) => void;
  readonly reject: (error: ActorError) => void;
}

class Entry {
  readonly call: Call;
  readonly bytes: number;
  deadlineMs: number;
  seq = 0;
  retries = 0;
  hasExpired = false;
  next: Entry | undefined = undefined;
  cancelTimeout: (() => void) | undefined = undefined;
  cancelRetry: (() => void) | undefined = undefined;

  constructor(call: Call, nowMs: number) {
    this.call = call;
    this.bytes = encodedBytes(call.message.input);
    this.deadlineMs = nowMs + (call.timeoutMs ?? limits.askTimeoutMs);
  }
}

/** The node that leads an actor refills its backlog without delay. With all of it, a long burst would keep other nodes out. */
const activeMax = limits.backlogCommandsMax / 2;
/** Well below the send queue of a mesh link. */
const activeBytesMax = 8 * 1024 * 1024;
const retryMsMin = 10;
const retryMsMax = 200;
const principal: Principal = { kind: 'node', id: 'app' };
const bodies = [] as const;
const restarting: Outcome = { ok: false, error: notReached().data };
/** The router returns these codes only if no attempt has taken effect. */
const retriedCodes = new Set(['busy', 'notReached', 'stopping', 'listIncomplete']);

export class CallQueue {
  /** Null while the node restarts. */
  router: Pick<ShardRouter, 'ask' | 'query'> | null = null;
  list: ListPage | undefined;
  readonly #clock: Clock;
  readonly #closed: () => Error;
  readonly #ids: CommandIds;
  readonly #active = new Set<Entry>();
  #activeBytes = 0;
  #first: Entry | undefined;
  #last: Entry | undefined;
  #isScheduled = false;
  /** The time of the last answer that arrived while calls were waiting. */
  #progressMs = Number.NEGATIVE_INFINITY;
  #failure: ActorError | undefined;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(clock: Clock, random: Random, closed: () => Error = nodeClosed) {
    this.#closed = closed;
    this.#clock = clock;
    this.#ids = new CommandIds(random);
  }

  get isOpen(): boolean {
    return this.#drained === undefined;
  }

  get closedError(): ActorError {
    return this.#failure ?? actorErrorOf(this.#closed());
  }

  add(call: Call): void {
    if (!this.isOpen) return call.reject(this.closedError);
    const nowMs = this.#clock.monotonicMs();
    const entry = new Entry(call, nowMs);
    const mustWait = this.#first !== undefined || this.#isFull;
    // The router enforces the timeout of a command, but has a fixed one for queries.
    if (call.timeoutMs !== undefined && (mustWait || call.role === 'query')) {
      entry.cancelTimeout = this.#clock.after(call.timeoutMs, () => {
        entry.hasExpired = true;
        call.reject(actorErrorOf(notReached()));
      });
    }
    if (!mustWait) return this.#start(entry, nowMs);
    if (this.#last === undefined) this.#first = entry;
    else this.#last.next = entry;
    this.#last = entry;
  }

  /** Refuses new calls. Resolves when the accepted ones have settled. */
  drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    this.#reportIfDrained();
    return this.#drained.promise;
  }

  /** Refuses new calls, and rejects the accepted ones. */
  close(failure?: ActorError): void {
    this.#failure ??= failure;
    void this.drain();
    const [closed, unknown] = [this.closedError, actorErrorOf(closedInFlight(failure))];
    while (this.#first !== undefined) {
      const entry = this.#shift();
      entry.cancelTimeout?.();
      entry.call.reject(closed);
    }
    for (const entry of this.#active) this.#finish(entry).reject(entry.call.role === 'command' ? unknown : closed);
    this.#reportIfDrained();
  }

  get #isFull(): boolean {
    return this.#active.size >= activeMax || this.#activeBytes >= activeBytesMax;
  }

  #shift(): Entry {
    const entry = this.#first!;
    this.#first = entry.next;
    entry.next = undefined;
    if (this.#first === undefined) this.#last = undefined;
    return entry;
  }

  #start(entry: Entry, nowMs: number): void {
    this.#active.add(entry);
    this.#activeBytes += entry.bytes;
    if (entry.call.role === 'command') {
      entry.cancelTimeout?.();
      entry.seq = this.#ids.nextSeq();
    }
    this.#send(entry, nowMs);
  }

  #send(entry: Entry, nowMs: number): void {
    const timeoutMs = entry.deadlineMs - nowMs;
    if (timeoutMs <= 0 || entry.hasExpired) return this.#finish(entry).reject(actorErrorOf(notReached()));
    const { role, ref, message, trace = '' } = entry.call;
    const { kind, key } = ref;
    const settle = (outcome: Outcome): void => this.#answered(entry, outcome);
    if (this.router === null) return settle(restarting);
    if (role === 'query') return this.router.query({ kind, key, query: message, principal }, settle);
    if (role === 'list') return this.list!(kind, key === '' ? null : key, settle);
    const { caller, settledBelow } = this.#ids;
    const id = { caller, seq: entry.seq };
    this.router.ask({ kind, key, command: message, id, settledBelow, principal, trace, bodies, timeoutMs }, settle);
  }

  #answered(entry: Entry, outcome: Outcome): void {
    if (!this.#active.has(entry)) return;
    const clock = this.#clock;
    if (this.#first !== undefined && (outcome.ok || !outcome.error.transient)) this.#progressMs = clock.monotonicMs();
    if (outcome.ok) return this.#finish(entry).resolve(outcome.answer as Encoded);
    const { code } = outcome.error;
    const delayMs = backoffMs(retryMsMin, entry.retries++, retryMsMax);
    if (retriedCodes.has(code) && clock.monotonicMs() + delayMs < entry.deadlineMs) {
      entry.cancelRetry = clock.after(delayMs, () => this.#send(entry, clock.monotonicMs()));
      return;
    }
    // This node has the kind, so the leader runs another version of the application.
    const error =
      code === 'unknownActorKind' ? handlerMissing(`kind "${entry.call.ref.kind}"`) : new OperationError(outcome.error);
    this.#finish(entry).reject(actorErrorOf(error));
  }

  #finish(entry: Entry): Call {
    this.#active.delete(entry);
    this.#activeBytes -= entry.bytes;
    entry.cancelTimeout?.();
    entry.cancelRetry?.();
    if (entry.seq !== 0) this.#ids.settle(entry.seq);
    if (this.#first === undefined) this.#reportIfDrained();
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.#clock.soon(() => this.#startWaiting());
    }
    return entry.call;
  }

  /** Calls that settle at once never fill the limit, so the loop has its own. Such a call schedules the next round. */
  #startWaiting(): void {
    this.#isScheduled = false;
    const nowMs = this.#clock.monotonicMs();
    for (let left = activeMax; left > 0 && this.#first !== undefined && !this.#isFull; left--) {
      const entry = this.#shift();
      if (entry.call.timeoutMs === undefined) {
        entry.deadlineMs = Math.max(entry.deadlineMs, this.#progressMs + limits.askTimeoutMs);
      }
      this.#start(entry, nowMs);
    }
  }

  #reportIfDrained(): void {
    if (this.#active.size === 0 && this.#first === undefined) this.#drained?.resolve();
  }
}
