/** The operator's actions on a dead letter: deliver it again, or drop it. */
import { refused } from '../base/errors.ts';
import { type LogIndex, shardId } from '../base/ids.ts';
import { InvariantError } from '../base/invariant.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { Activations } from './activations.ts';
import { actorPaused, noNotices, notLeader } from './codes.ts';
import type { Pauses } from './control/pauses.ts';
import { deadLetterRemoval, droppedRow, findDeadLetter, isOver, type ListedDeadLetter } from './dead-letters.ts';
import { isDeadTimer, restoreTimer } from './dead-timers.ts';
import type { ShardLog } from './log.ts';
import type { ShardState, ShardTable } from './shard-state.ts';
import type { TurnRunner } from './turn-runner.ts';

export interface DeadLetterDeskOptions {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly shards: ShardTable;
  readonly activations: Activations;
  readonly runner: TurnRunner;
  readonly pauses: Pauses;
  /** Runs the work in a loop turn of the dispatcher. */
  readonly enqueue: (work: () => void) => void;
}

export class DeadLetterAdmin {
  readonly #o: DeadLetterDeskOptions;
  /** Those whose end is on its way to the store, where they can still be found. */
  readonly #ending = new Set<string>();

  constructor(options: DeadLetterDeskOptions) {
    this.#o = options;
  }

  /** It stays when it fails again. */
  retry(shard: number, index: number): Promise<void> {
    return this.#on(shard, index, (letter) => {
      const { activations, runner, pauses } = this.#o;
      const { kind, key, notice } = letter.notice;
      const activation = activations.of(kind, key);
      const turn = runner.begin(activation, { kind: 'operator', id: 'deadLetter' }, letter.notice.trace);
      if (pauses.find(activation.shard, kind, key)?.refusesCommands === true) throw actorPaused(kind);
      try {
        if (isDeadTimer(notice)) restoreTimer(activation.kind, turn, notice);
        else if (activation.kind.notice === undefined) throw noNotices(kind);
        else {
          runner.handle(activation, { role: 'dead letter', message: notice, place: [shard, index] }, () =>
            activation.kind.notice!(turn, notice, activation.volatile),
          );
        }
        const removal = deadLetterRemoval(letter);
        turn.holds.push(...removal.holds);
        return runner.seal(activation, turn, { rows: () => removal.rows });
      } catch (error) {
        activation.resetVolatile();
        throw error;
      }
    });
  }

  /** @param keepMs for how long it can still be retried */
  drop(shard: number, index: number, keepMs: number): Promise<void> {
    return this.#on(shard, index, (letter, state) => {
      const at = state.shard;
      const timeMs = this.#o.runner.entryTime(at);
      const change =
        keepMs === 0
          ? deadLetterRemoval(letter)
          : { rows: [droppedRow(letter, state.time().latestMs + keepMs)], holds: [] };
      return this.#o.log.append(at, { timeMs, ...change, bodies: [] });
    });
  }

  /** @throws {OperationError} `noSuchDeadLetter`, `notLeader`, and what the actor refuses */
  #on(shard: number, index: number, act: (letter: ListedDeadLetter, state: ShardState) => LogIndex): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#o.enqueue(() => {
      const name = `${shard}.${index}`;
      const isShard = shard < this.#o.shards.count;
      const state = isShard ? this.#o.shards.find(shardId(shard)) : undefined;
      if (isShard && state === undefined) return reject(notLeader());
      const letter = state === undefined ? undefined : findDeadLetter(this.#o.store, shard, index);
      if (
        state === undefined ||
        letter === undefined ||
        isOver(letter, state.time().earliestMs) ||
        this.#ending.has(name)
      ) {
        return reject(
          refused('noSuchDeadLetter', {
            problem: `Dead letter ${name} does not exist.`,
            fix: 'run "ringpost dead-letters list" to see the current ones.',
          }),
        );
      }
      try {
        const after = act(letter, state);
        this.#ending.add(name);
        state.gate.afterOrLost(after, (isCommitted) => {
          this.#ending.delete(name);
          if (isCommitted) resolve();
          else reject(notLeader());
        });
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        reject(error);
      }
    });
    return promise;
  }
}
