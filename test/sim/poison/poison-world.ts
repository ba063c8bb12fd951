/** A simulated cluster in which a handler can hang, exit, or be killed. Only the watchdog's side of the guard is simulated. */
import { clusterActor } from '../../../cluster/membership/metadata/cluster-actor.ts';
import { featuresOfProgram } from '../../../cluster/membership/metadata/features.ts';
import { assembleNode, openNode } from '../../../library/simulator/assemble-node.ts';
import { ClusterWorld } from '../../../library/simulator/cluster-world.ts';
import type { Life, Machine } from '../../../library/simulator/machine.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { nature } from '../../../library/simulator/timeline.ts';
import { type Boot, drawMachine } from '../../../library/simulator/world.ts';
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import { type EarlierRun, Interruption, type WatchOptions } from '../../../runtime/actor/turn-guard.ts';
import { InvariantError } from '../../../runtime/base/invariant.ts';

/**
 * - `endless`: interrupted after its time; `exit`: interrupted at once
 * - `stuck`: cannot be interrupted, so the watchdog ends the process
 * - `fatal`: ends the process and leaves a proof; `killed`: the process is killed, or loses power, during the turn
 */
export type Mishap = 'endless' | 'exit' | 'stuck' | 'fatal' | 'killed';

const turnMsMax = 10_000;
const duties = { keepsMail: true, takesMail: false, hostname: '' };

export class PoisonWorld extends ClusterWorld {
  kind: ActorKind | undefined;
  /** The machine whose handler is running. */
  running: { readonly machine: Machine; readonly options: WatchOptions } | undefined;
  readonly #files = new Map<Machine, EarlierRun>();
  readonly #dice = this.dice.split('mishaps');

  constructor(seed: number, nodes: number, print: ((line: string) => void) | null) {
    const machines = Array.from({ length: nodes }, (_, i) => drawMachine(new Dice(`machine ${seed} ${i}`), i, true));
    super({ seed, machines, shardCount: 2 * nodes, features: featuresOfProgram([clusterActor]), duties }, print);
  }

  /** Called by a handler. A supervisor restarts a process that ends. */
  befall(mishap: Mishap): never {
    const { machine, options } = this.running!;
    const cause = new Interruption('met a simulated mishap');
    this.tell(mishap, `${machine.id} runs a turn: ${mishap}`);
    if (mishap === 'endless') machine.pausedUntilMs = this.nowMs + (options.isRepeated ? turnMsMax / 4 : turnMsMax);
    if (mishap === 'endless' || mishap === 'exit') throw cause;

    if (mishap === 'stuck') options.doomed(cause);
    else if (options.mark !== null)
      this.#change(machine, { during: { turn: options.mark, isProven: mishap === 'fatal' } });
    this.stop(machine, this.#dice.fraction(), mishap === 'killed' && this.#dice.chance(0.5));
    this.timeline.after(this.#dice.spread(300, 4_000), nature, () => this.start(machine));
    throw new InvariantError('the process has ended');
  }

  #change(machine: Machine, change: Partial<EarlierRun>): void {
    this.#files.set(machine, { ...this.#files.get(machine)!, ...change });
  }

  protected run(machine: Machine, life: Life, boot: Boot): void {
    if (life.isOver) return;

    const earlier = this.#files.get(machine) ?? { strikes: [], hasCrashed: false, during: null };
    this.#files.set(machine, { ...earlier, hasCrashed: true, during: null });
    const place = this.placeOf(
      machine,
      life,
      boot,
      new Map([clusterActor, this.kind!].map((kind) => [kind.kind, kind])),
    );
    const guarded: typeof place = {
      ...place,
      events: {
        ...place.events,
        // The run checks the dead letters in the store.
        bug: (what, error) => (what.includes('poison') ? this.note(what) : place.events.bug(what, error)),
      },
      watchdog: {
        earlier,
        run: (handler, options) => {
          this.running = { machine, options };
          return handler();
        },
        save: (strikes) => this.#change(machine, { strikes }),
      },
    };
    machine.node = assembleNode(guarded, openNode(guarded));
  }
}
