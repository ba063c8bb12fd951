/** Runs the production effect runner on simulated nodes, with the workload's mocks in place of the real functions. */
import { refused } from '../../runtime/base/errors.ts';
import type { ShardId } from '../../runtime/base/ids.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import { after, below, keyParts, keyspace, rowKey } from '../../runtime/store/keys.ts';
import type { ReadableStore } from '../../runtime/store/layered-store.ts';
import type { ActorKind, Effect } from '../actor-types.ts';
import { badArgument, kindNotListed, shown, unknownHandler } from '../codes.ts';
import { effectTimerPrefix, hasEffect } from '../effect-rows.ts';
import { EffectRunner } from '../effect-runner.ts';
import { readyEffectNames } from '../ready-effects.ts';
import type { Simulation } from '../testing-types.ts';
import { advancer } from '../workflows/advancer.ts';
import { programOf } from '../workflows/define-workflow.ts';
import type { Dice } from './random.ts';
import type { NodePlace, SimNode } from './sim-node.ts';

/** The share of results that are lost even without a fault. */
const repeatShare = 0.25;

export const mocksOfSimulation = new WeakMap<Simulation['actor'], MockEffects>();

export class MockEffects {
  readonly isUsed: boolean;
  readonly #kinds: readonly ActorKind[];
  readonly #dice: Dice;
  readonly #mocks = new Map<string, Effect['run']>();

  constructor(kinds: readonly ActorKind[], dice: Dice) {
    this.isUsed = kinds.some(({ effects }) => effects !== undefined);
    this.#kinds = kinds;
    this.#dice = dice;
  }

  /** @throws {OperationError} */
  set(kindName: string, name: string, run: Effect['run']): void {
    const kind = this.#kinds.find((each) => each.name === kindName);
    if (kind === undefined) throw kindNotListed(kindName);
    if (!hasEffect(kind, name))
      throw unknownHandler(kindName, `effect ${shown(name)}`, Object.keys(kind.effects ?? {}));
    if (typeof run !== 'function') throw badArgument('mock of an effect', run, 'a function');

    this.#mocks.set(`${kindName} ${name}`, run);
  }

  /** The runner ends with the clock of its node. */
  startRunner(place: NodePlace, node: SimNode): EffectRunner {
    const { id, clock, shardCount, events } = place;
    return new EffectRunner({
      kinds: this.#kinds.map((kind) => this.#mocked(kind, place)),
      node: id,
      engine: node.engine,
      router: node,
      store: node.store,
      shardCount,
      serves: (shard) => node.log.serves(shard),
      clock,
      random: this.#dice,
      losesResult: () => this.#dice.fraction() < repeatShare,
      fatal: (error) => events.fatal(error),
      log: {
        warn: () => undefined,
        error: ({ kind, effect, code, reason, err }, text) => {
          if (err !== undefined) return events.bug(text, err);

          const { failures = {}, effects } = this.#kinds.find(({ name }) => name === kind)!;
          if (programOf(effects![effect as string]!) !== undefined)
            return events.bug(`a run of ${shown(kind)} has stopped`, refused(code as string, reason as string));
          if (Object.hasOwn(failures, effect as string)) return;
          events.bug(`dead letter: effect ${shown(effect)} of ${shown(kind)}`, new Error(reason as string));
        },
      },
    });
  }

  #mocked(kind: ActorKind, { clock, events }: NodePlace): ActorKind {
    const entries = Object.entries(kind.effects ?? {}).map(([name, effect]) => {
      // Each life of a node has its own executions. A lost result makes the run replay its history.
      const program = programOf(effect);
      if (program !== undefined)
        return [name, { ...effect, run: advancer(program, clock, (act) => clock.soon(act)) }] as const;

      const what = `effect "${name}" of "${kind.name}"`;
      const run: Effect['run'] = async (input, context) => {
        const mock = this.#mocks.get(`${kind.name} ${name}`);
        if (mock === undefined) return events.bug(`the ${what}`, notMocked(what));

        try {
          return await mock(input, context);
        } catch (error) {
          if ((error as Error | undefined)?.name === 'AssertionError') events.bug(`the mock of the ${what}`, error);
          throw error;
        } finally {
          // A mock is the outside service, so it outlives a crash. Its answer reaches only a node that still runs.
          await sleep(clock, 1);
        }
      };
      return [name, { ...effect, run }] as const;
    });
    return { ...kind, effects: Object.fromEntries(entries) };
  }
}

export function hasPendingEffect(store: ReadableStore, shard: ShardId): boolean {
  const { start, end } = below(rowKey([keyspace.timerName, shard]));
  for (let from = start; ;) {
    const [timer] = store.range({ start: from, end, limit: 1 });
    if (timer === undefined) return readyEffectNames(store, shard).next().done !== true;
    if ((keyParts(timer.key)[4] as string).startsWith(effectTimerPrefix)) return true;
    from = after(timer.key);
  }
}

const notMocked = (what: string): Error =>
  refused('effectNotMocked', {
    problem: `The ${what} has no mock, and a simulation never runs the real function.`,
    fix: 'call mockEffect(simulation, kind, name, run) at the start of the workload.',
  });
