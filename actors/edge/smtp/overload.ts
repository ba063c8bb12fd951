/**
 * Detects overload of one SMTP thread, so that MAIL can be refused before the message costs anything.
 *
 * The cluster is behind if commands or queries pile up (`call-backlog.ts`). They are counted apart, because a slow disk delays only
 * commands. The thread itself is behind if one turn of its event loop takes a quarter of `waitMsMax`, because a transaction needs
 * several turns. Waits for DNS or a client do not count, because a sender can prolong them at no cost.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { CallBacklog } from './call-backlog.ts';

/** One turn may always start this many transactions, so that a single long pause refuses nothing. */
export const turnFloor = 64;
const turnsPerTransaction = 4;
/** A full backlog still admits one transaction this often. Its answers show whether only some shards are stuck. */
const probeEveryMs = 100;
/** Log lines for every refusal would take CPU from the admitted messages. The metrics count all refusals. */
export const loggedPerSecondMax = 10;

export class OverloadGuard {
  readonly commands: CallBacklog;
  readonly queries: CallBacklog;
  readonly #clock: Clock;
  readonly #waitMsMax: number;
  #turnBeganMs = Number.NEGATIVE_INFINITY;
  #admittedInTurn = 0;
  #logSecond = 0;
  #loggedInSecond = 0;

  constructor(clock: Clock, waitMsMax: number) {
    this.commands = new CallBacklog(clock, waitMsMax);
    this.queries = new CallBacklog(clock, waitMsMax);
    this.#clock = clock;
    this.#waitMsMax = waitMsMax;
  }

  /**
   * Returns whether a transaction may start, and counts it if so.
   * @param headroom multiplies the limits, for clients that are refused later than others
   */
  admit(headroom = 1): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#isTurnFull(nowMs, headroom) || this.#isClusterBehind(nowMs, headroom)) return false;
    if (this.#admittedInTurn++ > 0) return true;
    this.#turnBeganMs = nowMs;
    this.#clock.soon(() => {
      this.#admittedInTurn = 0;
    });
    return true;
  }

  /** Returns whether a refusal may be logged, and counts it. */
  takeLogLine(): boolean {
    const second = Math.floor(this.#clock.monotonicMs() / 1_000);
    if (second !== this.#logSecond) this.#loggedInSecond = 0;
    this.#logSecond = second;
    return ++this.#loggedInSecond <= loggedPerSecondMax;
  }

  #isTurnFull(nowMs: number, headroom: number): boolean {
    if (this.#admittedInTurn < turnFloor * headroom) return false;
    return nowMs - this.#turnBeganMs >= (this.#waitMsMax * headroom) / turnsPerTransaction;
  }

  #isClusterBehind(nowMs: number, headroom: number): boolean {
    const isProbeDue = this.#admittedInTurn === 0 && nowMs - this.#turnBeganMs >= probeEveryMs;
    return !isProbeDue && (this.commands.isFull(nowMs, headroom) || this.queries.isFull(nowMs, headroom));
  }
}

/** Returns a view of the core whose commands and queries the guard counts. */
export function guardedCore(core: CoreApi, { commands, queries }: OverloadGuard): CoreApi {
  return {
    shardCount: core.shardCount,
    ask: (ref, command, options) => counted(commands, core.ask(ref, command, options)),
    query: (ref, query, options) => counted(queries, core.query(ref, query, options)),
    readBody: (hash, range) => core.readBody(hash, range),
    inspect: (topic, argument) => core.inspect(topic, argument),
    subscribe: (topic, listener) => core.subscribe(topic, listener),
    count: (metric, labels, by) => core.count(metric, labels, by),
  };
}

function counted<Answer>(backlog: CallBacklog, call: Promise<Answer>): Promise<Answer> {
  const number = backlog.began();
  call.then(
    () => backlog.ended(number, true),
    () => backlog.ended(number, false),
  );
  return call;
}
