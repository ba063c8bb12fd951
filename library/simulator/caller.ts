/**
 * The place where a workload runs. It is outside the cluster, like a client behind a load balancer, so it survives every fault and can
 * keep a ledger. Its `ActorClient` sends each call through a random node.
 */
import { notReached, outcomeUnknown } from '../../cluster/rpc/codes.ts';
import type { Settle } from '../../runtime/actor/request.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { OperationError } from '../../runtime/base/errors.ts';
import { limits } from '../../runtime/base/limits.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import type { ActorKind } from '../actor-types.ts';
import { ActorClient } from '../actor-client.ts';
import { badArgument } from '../codes.ts';
import { actorErrorOf } from '../errors.ts';
import { listThrough } from '../list-actors.ts';
import type { Simulation } from '../testing-types.ts';
import type { ApplicationWorld } from './application-world.ts';
import type { Machine } from './machine.ts';
import { epochMs } from './node-clock.ts';
import type { Dice } from './random.ts';
import type { SimNode } from './sim-node.ts';
import { nature } from './timeline.ts';

/** Lets the timeout error of a running node arrive first, because it is more exact than the caller's own. */
const timeoutMarginMs = 10;

export class Caller {
  readonly simulation: Simulation;
  /** Calls that a node still works on, even if they have timed out here. */
  callsInFlight = 0;
  readonly #world: ApplicationWorld;
  readonly #dice: Dice;
  /** Every call, watch and sleep has a timer for as long as it lasts. */
  readonly #timers = new Set<() => void>();
  #activeMs = 0;

  constructor(world: ApplicationWorld, kinds: readonly ActorKind[]) {
    this.#world = world;
    this.#dice = world.dice.split('caller');
    const clock: Clock = {
      nowMs: () => Math.floor(epochMs + world.nowMs),
      monotonicMs: () => world.nowMs,
      after: (delayMs, wake) => this.#after(delayMs, wake),
      soon: (wake) => void this.#after(0, wake),
    };
    const { actor } = new ActorClient({
      kinds,
      clock,
      random: this.#dice.split('ids'),
      cluster: {
        router: {
          ask: (request, settle) =>
            this.#call(request.timeoutMs, outcomeUnknown, settle, (node, end) => node.ask(request, end)),
          query: (request, settle) =>
            this.#call(limits.askTimeoutMs, notReached, settle, (node, end) => node.query(request, end)),
        },
        list: (kind, after, settle) =>
          this.#call(limits.askTimeoutMs, notReached, settle, (node, end) =>
            listThrough((topic, argument) => node.inspect(topic, argument))(kind, after, end),
          ),
        watches: {
          expectChange: (ref, changed) =>
            this.#pickMachine()?.node?.cluster.watches.expectChange(ref, changed) ?? (() => undefined),
        },
      },
    });
    const dice = world.dice.split('workload');
    this.simulation = {
      actor,
      random: () => dice.fraction(),
      nowMs: () => clock.nowMs(),
      // As with `setTimeout`, the shortest sleep is 1 ms. A loop around `sleep(0)` would otherwise stop virtual time.
      sleep: (delayMs) =>
        Number.isFinite(delayMs)
          ? sleep(clock, Math.max(1, delayMs))
          : Promise.reject(actorErrorOf(badArgument('delay', delayMs, 'a number of milliseconds'))),
    };
  }

  /** The last virtual time at which a call, a watch or a sleep was pending. */
  get activeMs(): number {
    return this.#timers.size > 0 ? this.#world.nowMs : this.#activeMs;
  }

  #after(delayMs: number, wake: () => void): () => void {
    const end = (): void => {
      cancel();
      this.#timers.delete(end);
      this.#activeMs = this.#world.nowMs;
    };
    const cancel = this.#world.timeline.after(delayMs, nature, () => {
      end();
      wake();
    });
    this.#timers.add(end);
    return end;
  }

  #pickMachine(): Machine | undefined {
    return this.#dice.pick(this.#world.machines.filter(({ node }) => node !== null));
  }

  #call(
    timeoutMs: number,
    lostError: () => OperationError,
    settle: Settle,
    send: (node: SimNode, end: Settle) => void,
  ): void {
    const machine = this.#pickMachine();
    // The refusal takes time, so that a loop of retries cannot keep the nodes from restarting.
    if (machine === undefined) return void this.#after(1, () => settle({ ok: false, error: notReached().data }));
    const lose = (): void => settle({ ok: false, error: lostError().data });
    const cancel = this.#after(timeoutMs + timeoutMarginMs, lose);
    this.callsInFlight++;
    this.#world.faults.lastCalled = machine;
    this.#world.net.call(machine, send, (end) => {
      this.callsInFlight--;
      const hasTimedOut = !this.#timers.has(cancel);
      if (hasTimedOut) return;
      cancel();
      if (end === 'lost') lose();
      else settle(end);
    });
  }
}
