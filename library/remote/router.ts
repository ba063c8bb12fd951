/**
 * Sends the calls of a client to one node, and moves to the next when that node is gone, hangs or reaches no leader.
 *
 * Guarantees: all attempts of a command carry the same engine ID and go to the same cluster, so it takes effect at most once. Once an
 * attempt is in doubt, the command ends only with its answer or with `outcomeUnknown`: a node that hangs may still deliver that attempt.
 * Leaves to others: the queue, the command IDs and the loop of a watch (`../actor-client.ts`).
 */
import type { ActorRef } from '../../runtime/actor/actor.ts';
import type { CommandRequest, Outcome, QueryRequest, Settle } from '../../runtime/actor/request.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { type ErrorData, type OperationError, problemOf } from '../../runtime/base/errors.ts';
import { limits } from '../../runtime/base/limits.ts';
import type { Random } from '../../runtime/base/random.ts';
import { backoffMs, sleep, waitAtMost } from '../../runtime/base/waiting.ts';
import type { Call } from '../call-queue.ts';
import type { Message } from '../handler-turn.ts';
import { answerLost, noNodeReached, tokenRefused } from './codes.ts';
import type { Connection, ConnectionEvents, ConnectionFailure } from './connection.ts';
import type { SharedKey } from './tokens.ts';
import { attemptMsMax, toWire } from './wire.ts';

export type NodeConnection = Pick<Connection, keyof Connection>;

interface RouterOptions {
  readonly addresses: readonly string[];
  readonly key: () => Promise<SharedKey>;
  readonly dial: (address: string, key: SharedKey, events: ConnectionEvents) => NodeConnection;
  readonly clock: Clock;
  readonly random: Random;
}

type DialFailure = ConnectionFailure & { readonly address: string };

/** The time for a first attempt or handshake. It doubles, so that a slow cluster still answers. */
const attemptMsMin = 2_000;
/** A node that has not reported the end of an attempt after this further time counts as hanging. */
const hangMs = 1_000;
/** A node ends its last attempt this much before the deadline, so that its report can still remove the doubt. */
const reportMs = 100;
/** Another node may do better after these. */
const failoverCodes = new Set(['notReached', 'outcomeUnknown', 'stopping', 'listIncomplete']);
const retriedCodes = new Set([...failoverCodes, 'busy', 'deadlinePassed']);

export class RemoteRouter {
  readonly #o: RouterOptions;
  readonly #connections = new Set<NodeConnection>();
  readonly #watches = new Map<number, { readonly ref: ActorRef; readonly changed: () => void }>();
  #current: NodeConnection | undefined;
  #dialling: Promise<DialFailure | undefined> | undefined;
  #clusterId: string | undefined;
  #nextAddress: number;
  #failedDials = 0;
  #lastNumber = 0;
  #isStopped = false;

  constructor(options: RouterOptions) {
    this.#o = options;
    this.#nextAddress = options.random.bytes(1)[0]!;
  }

  /** @throws {OperationError} `clientTokenRefused`, `notReached` */
  async open(timeoutMs: number): Promise<void> {
    const connection = await this.#connection(this.#o.clock.monotonicMs() + timeoutMs);
    if (connection instanceof Error) throw connection;
  }

  ask({ kind, key, command, id, settledBelow, timeoutMs, trace }: CommandRequest, settle: Settle): void {
    const { kind: name, input, id: ownId = null } = command as Message;
    const fields = [kind, key, name, toWire(input), ownId, id.caller, id.seq, settledBelow];
    void this.#call('command', fields, timeoutMs, trace).then(settle);
  }

  query({ kind, key, query }: QueryRequest, settle: Settle): void {
    const { kind: name, input } = query as Message;
    void this.#call('query', [kind, key, name, toWire(input)], limits.askTimeoutMs).then(settle);
  }

  list(kind: string, after: string | null, settle: Settle): void {
    void this.#call('list', [kind, after], limits.askTimeoutMs).then(settle);
  }

  expectChange(ref: ActorRef, changed: () => void): () => void {
    const number = ++this.#lastNumber;
    this.#watches.set(number, { ref, changed });
    this.#current?.send(['watch', number, ref.kind, ref.key]);
    return () => {
      if (this.#watches.delete(number)) this.#current?.send(['unwatch', number]);
    };
  }

  /** Calls need not settle after this. The owner rejects them, and stops the clock. */
  stop(): void {
    this.#isStopped = true;
    for (const connection of this.#connections) connection.close();
  }

  async #call(role: Call['role'], fields: readonly unknown[], timeoutMs: number, trace = ''): Promise<Outcome> {
    const { clock } = this.#o;
    const endMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => Math.max(0, endMs - clock.monotonicMs());
    let isInDoubt = false;
    let failovers = 0;
    let error: ErrorData | undefined;

    for (let retries = 0; ; retries++) {
      const connection = await this.#connection(endMs);
      if (connection instanceof Error) {
        error = connection.data;
        break;
      }

      const attempt = this.#attempt(connection, role, fields, failovers, leftMs(), trace);
      const outcome = await waitAtMost(clock, leftMs(), attempt);
      if (outcome?.ok === true) return outcome;
      error = outcome?.error;
      if (error === undefined || error.code === 'outcomeUnknown') isInDoubt = role === 'command';
      if (error === undefined || failoverCodes.has(error.code)) failovers++;
      else if (!retriedCodes.has(error.code)) break;

      const delayMs = this.#jittered(backoffMs(10, retries, 500));
      const isLast = leftMs() < delayMs + 2 * reportMs;
      await sleep(clock, isLast ? leftMs() : delayMs);
      if (isLast) break;
    }

    if (!isInDoubt) return { ok: false, error: error ?? noNodeReached(this.#o.addresses.join(', ')).data };
    // The texts of transient errors say that nothing was changed, which holds only for the last attempt.
    const detail = error?.transient === false ? `A retry was refused: ${problemOf(error)}` : '';
    return { ok: false, error: answerLost(detail).data };
  }

  /** May outlast its call, so that calls with short timeouts also leave a node that hangs. */
  async #attempt(
    connection: NodeConnection,
    role: string,
    fields: readonly unknown[],
    failovers: number,
    leftMs: number,
    trace: string,
  ): Promise<Outcome | null> {
    const attemptMs = backoffMs(attemptMsMin, failovers, attemptMsMax);
    const allowedMs = Math.ceil(Math.min(attemptMs, leftMs - Math.min(reportMs, leftMs / 5)));
    const ofCommand = role === 'command' ? [allowedMs, trace] : [];
    const outcome = await connection.request([role, ++this.#lastNumber, ...fields, ...ofCommand], attemptMs + hangMs);
    if (outcome === null || (!outcome.ok && failoverCodes.has(outcome.error.code))) this.#leave(connection);
    return outcome;
  }

  /** One refusal of the token is not final, because a new token reaches the nodes one after another. */
  async #connection(endMs: number): Promise<NodeConnection | OperationError> {
    const { clock, addresses } = this.#o;
    const failures = new Map<string, DialFailure>();
    const refusals = (): number => [...failures.values()].filter(({ isRefusal }) => isRefusal).length;

    while (clock.monotonicMs() < endMs && refusals() < addresses.length && !this.#isStopped) {
      if (this.#current?.isUsable === true) return this.#current;
      if (this.#current !== undefined) this.#leave(this.#current);
      this.#dialling ??= this.#dialNext().finally(() => {
        this.#dialling = undefined;
      });
      const failure = await waitAtMost(clock, endMs - clock.monotonicMs(), this.#dialling);
      if (failure) failures.set(failure.address, failure);
    }

    const reasons = addresses
      .map((address) => `${address}: ${failures.get(address)?.reason ?? 'no answer'}`)
      .join('; ');
    return refusals() > 0 && failures.size === addresses.length ? tokenRefused(reasons) : noNodeReached(reasons);
  }

  async #dialNext(): Promise<DialFailure | undefined> {
    const { clock, addresses } = this.#o;
    const rounds = this.#failedDials++ / addresses.length;
    if (rounds > 0 && Number.isInteger(rounds)) await sleep(clock, this.#jittered(backoffMs(25, rounds, 1_000)));

    const address = addresses[this.#nextAddress++ % addresses.length]!;
    try {
      const failure = await this.#dial(address, backoffMs(attemptMsMin, Math.floor(rounds), attemptMsMax / 2));
      if (failure !== undefined) return { ...failure, address };
      this.#failedDials = 0;
      return undefined;
    } catch (error) {
      // The token function of the application may succeed later.
      return { address, reason: error instanceof Error ? error.message : String(error), isRefusal: false };
    }
  }

  async #dial(address: string, waitMs: number): Promise<ConnectionFailure | undefined> {
    const { clock, dial } = this.#o;
    const key = await waitAtMost(clock, waitMs, this.#o.key());
    if (key === null || this.#isStopped) return { reason: 'the token function timed out', isRefusal: false };

    const connection = dial(address, key, {
      changed: (number) => this.#changed(number),
      closed: () => {
        this.#connections.delete(connection);
        this.#leave(connection);
      },
    });
    this.#connections.add(connection);
    const opened = await waitAtMost(clock, waitMs, connection.opened);
    if (typeof opened === 'string') this.#clusterId ??= opened;
    if (opened !== this.#clusterId) {
      connection.close();
      if (typeof opened === 'string') return { reason: 'another cluster than at connect', isRefusal: false };
      return opened ?? { reason: 'no answer', isRefusal: false };
    }

    this.#current = connection;
    for (const [number, { ref }] of this.#watches) connection.send(['watch', number, ref.kind, ref.key]);
    return undefined;
  }

  /** Wakes the watches, because their subscriptions end with the connection. */
  #leave(connection: NodeConnection): void {
    if (connection !== this.#current) return;
    this.#current = undefined;
    connection.retire();
    for (const number of this.#watches.keys()) this.#changed(number);
  }

  #changed(number: number): void {
    this.#watches.get(number)?.changed();
    this.#watches.delete(number);
  }

  #jittered(delayMs: number): number {
    return delayMs * (0.5 + this.#o.random.bytes(1)[0]! / 512);
  }
}
