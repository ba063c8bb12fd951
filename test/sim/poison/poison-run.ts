/** One seed of the poisoned turn: numbered notices flow, one turn is poisoned, and one innocent notice is killed again and again. */
import assert from 'node:assert/strict';
import { isOn } from '../../../cluster/membership/metadata/features.ts';
import { FaultInjector, faultKinds } from '../../../library/simulator/fault-injector.ts';
import { nature } from '../../../library/simulator/timeline.ts';
import type { ActorKind, Turn } from '../../../runtime/actor/actor.ts';
import { listDeadLetters } from '../../../runtime/actor/dead-letters.ts';
import type { Outcome, Settle } from '../../../runtime/actor/request.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { minuteMs } from '../../../runtime/base/durations.ts';
import { type Mishap, PoisonWorld } from './poison-world.ts';

type Message = { readonly kind: 'send' | 'number'; readonly number: number } | { readonly kind: string };

const principal = { kind: 'operator', id: 'sim' } as const;
const numbers = Array.from({ length: 12 }, (_, i) => i + 1);
const runMsMax = 20 * minuteMs;

export class PoisonRun {
  readonly world: PoisonWorld;
  readonly role: 'notice' | 'timer' | 'command' | 'query';
  readonly mishap: Mishap;
  /** Without other faults, the attempts and the time to recover have bounds. */
  readonly #isCalm: boolean;
  readonly #faults: FaultInjector;
  readonly #poisonAt: number;
  readonly #victim: number;
  #killsLeft: number;
  #attempts = 0;
  #isFixed = false;
  #seq = 0;

  constructor(seed: number, print: ((line: string) => void) | null = null) {
    this.world = new PoisonWorld(seed, [3, 3, 1, 3, 5][seed % 5]!, print);
    const dice = this.world.dice.split('plan');
    this.role = dice.pick(['notice', 'notice', 'timer', 'command', 'query'] as const);
    this.mishap = dice.pick(['endless', 'endless', 'exit', 'stuck', 'fatal'] as const);
    this.#isCalm = dice.chance(0.3);
    this.#faults = new FaultInjector(
      this.world,
      this.#isCalm ? [] : this.world.machines.length > 1 ? faultKinds : ['crash', 'pause'],
    );
    this.#poisonAt = dice.pick(numbers);
    this.#victim = dice.pick(numbers);
    this.#killsLeft = this.#isCalm ? 0 : dice.pick([0, 0, 2, Math.min(3, this.world.machines.length) + 3]);
    this.world.kind = this.#kind();
  }

  async run(): Promise<void> {
    const { world } = this;
    let isDone = false;
    this.#script().then(
      () => (isDone = true),
      (error: unknown) => world.fail('a check failed', error),
    );
    await world.timeline.run(runMsMax, () => isDone || world.failure !== null);
    if (world.failure !== null) throw new Error(`${world.failure.what}: ${String(world.failure.cause)}`);
    assert.ok(isDone, `the cluster did not recover, after ${this.#attempts} attempts of the poisoned turn`);
  }

  #kind(): ActorKind {
    const poison = (turn: Pick<Turn, 'put'> | null): void => {
      turn?.put(['poison'], 'applied');
      if (this.#isFixed) return;
      this.#attempts++;
      this.world.befall(this.mishap);
    };
    const target = { kind: 'probe', key: 'target' };
    return {
      kind: 'probe',
      rowVersion: 1,
      command: (turn, command: Message) => {
        this.#faults.turnRan(this.world.running!.machine);
        if (command.kind === 'poison') poison(turn);
        else if (command.kind === 'poisonNotice') turn.tell(target, { kind: 'poison' });
        else if (command.kind === 'poisonTimer') turn.setTimer('poison', turn.nowMs + 100);
        else if ('number' in command) turn.tell(target, { ...command, kind: 'number' });
        else turn.put(['touched'], true);
        return null;
      },
      notice: (turn, notice: Message) => {
        if (!('number' in notice)) return poison(turn);

        if (notice.number === this.#victim && this.#killsLeft-- > 0) this.world.befall('killed');
        turn.put(['numbers'], [...(turn.get<number[]>(['numbers']) ?? []), notice.number]);
      },
      timer: (turn) => poison(turn),
      query(view, { kind }) {
        if (kind === 'poison') poison(null);
        return { numbers: view.get(['numbers']) ?? [], poison: view.get(['poison']) ?? null };
      },
    };
  }

  async #script(): Promise<void> {
    const { world, role } = this;
    // A node whose clock is off leads nothing, so the leaders may never be in their places.
    await Promise.race([world.form(), world.timeline.sleep(5_000)]);
    await world.until(() => isOn(world.machines[0]!.node!.cluster.membership.map, '0.4.0'));
    const startMs = world.nowMs;
    this.#faults.start();
    const calm = world.timeline.sleep(15_000).then(() => this.#faults.stop());

    let poisoned: Promise<Outcome> | undefined;
    for (const number of numbers) {
      // A notice is sent in the same channel, between two numbers.
      if (number === this.#poisonAt && role === 'notice') await this.#ask('source', { kind: 'poisonNotice' });
      else if (number === this.#poisonAt) poisoned = this.#poison();
      await this.#ask('source', { kind: 'send', number });
    }
    const outcome = await poisoned;
    if (role === 'command' || role === 'query')
      assert.equal(outcome!.ok || outcome!.error.code, 'turnInterrupted', 'the poisoned call must fail');
    else await world.until(() => this.#letters()?.length !== 0 && this.#letters() !== null);
    for (const key of ['a', 'b', 'c', 'd']) await this.#ask(key, { kind: 'touch' });
    if (this.#isCalm) this.#checkBounds(world.nowMs - startMs);

    if (!this.#isCalm) await calm;
    await this.#checkEnd();
  }

  #poison(): Promise<Outcome> {
    if (this.role === 'query') return this.#query('poison');
    return this.#ask('target', { kind: this.role === 'timer' ? 'poisonTimer' : 'poison' });
  }

  #checkBounds(tookMs: number): void {
    assert.ok(tookMs < minuteMs, `other actors worked again only after ${Math.round(tookMs)} ms`);
    // A node leaves a proof only once it has crashed before. Strikes also race with the next leader.
    const attemptsMax = this.mishap === 'fatal' ? 8 : 5;
    assert.ok(this.#attempts <= attemptsMax, `the poisoned turn had too many attempts: ${this.#attempts}`);
  }

  async #checkEnd(): Promise<void> {
    const { world, role } = this;
    const isIdle = (): boolean =>
      world.machines.every(({ node, pausedUntilMs }) => node?.isQuiet === true && pausedUntilMs <= world.nowMs) &&
      world.shards.every((shard) => world.leaderOf(shard) !== undefined);
    await world.until(isIdle);
    await world.timeline.sleep(1_000);
    await world.until(isIdle);
    const letters = this.#letters()!;
    const expected = role === 'notice' ? ['poison'] : role === 'timer' ? ['timer poison'] : [];
    const found = letters.map(({ notice }) => notice.notice.kind);
    assert.deepEqual(found, expected, `wrong dead letters: ${found.join()}`);
    assert.deepEqual(await this.#state(), { numbers, poison: null }, 'each innocent notice applies once, in order');

    const [letter] = letters;
    if (letter === undefined) return;

    assert.equal(letter.error.code, 'turnInterrupted');
    this.#isFixed = true;
    while (this.#letters()?.length !== 0) {
      await world.machines[0]!.node!.inspect('retryDeadLetter', { shard: letter.shard, index: letter.index }).catch(
        () => null,
      );
      await world.timeline.sleep(500);
    }
    // A timer is only set again, and the clocks differ by seconds.
    await world.timeline.sleep(role === 'timer' ? 10_000 : 500);
    assert.deepEqual(await this.#state(), { numbers, poison: 'applied' }, 'a retry with fixed code applies it');
  }

  /** Returns null while the target's shard has no leader. */
  #letters(): ReturnType<typeof listDeadLetters> | null {
    const leader = this.world.leaderOf(shardOf('probe', 'target', this.world.shards.length));
    return leader === undefined ? null : listDeadLetters(leader.store, 10);
  }

  async #state(): Promise<unknown> {
    const outcome = await this.#query('state');
    return outcome.ok ? outcome.answer : outcome.error;
  }

  #ask(key: string, command: Message): Promise<Outcome> {
    const id = { caller: 'sim', seq: ++this.#seq };
    const request = { kind: 'probe', key, command, id, settledBelow: 0, principal, trace: '', bodies: [] };
    return this.#call((node, settle) => node.ask({ ...request, timeoutMs: 3_000 }, settle));
  }

  #query(kind: string): Promise<Outcome> {
    return this.#call((node, settle) =>
      node.query({ kind: 'probe', key: 'target', query: { kind }, principal }, settle),
    );
  }

  /** Repeats the same request on any node, until its outcome is final. */
  async #call(send: (node: NonNullable<PoisonWorld['machines'][0]['node']>, settle: Settle) => void): Promise<Outcome> {
    const { timeline, machines } = this.world;
    for (;;) {
      const { node, life } = machines[this.#seq++ % machines.length]!;
      const outcome = await new Promise<Outcome | null>((resolve) => {
        timeline.after(node === null ? 0 : 4_000, nature, () => resolve(null));
        if (node !== null) timeline.after(1, life!, () => send(node, (answer) => !life!.isOver && resolve(answer)));
      });
      if (outcome !== null && (outcome.ok || !outcome.error.transient)) return outcome;

      await timeline.sleep(200);
    }
  }
}
