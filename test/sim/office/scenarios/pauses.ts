/**
 * An operator pauses and resumes actors, and cancels their work, while they get commands, notices, timers and mail.
 *
 * A paused actor runs nothing, and stays paused. Notices that were not cancelled keep their order. After all actors are resumed and all
 * dead letters are retried, everything has run exactly once.
 */
import assert from 'node:assert/strict';
import type { Dice } from '../../../../library/simulator/random.ts';
import { type ActorKind, defineActor, type Turn } from '../../../../runtime/actor/actor.ts';
import { waitingOwnerName } from '../../../../runtime/actor/control/pause-rows.ts';
import { hourMs } from '../../../../runtime/base/durations.ts';
import { below, keyParts, keyspace, rowKey } from '../../../../runtime/store/keys.ts';
import type { Office } from '../office.ts';
import type { OfficeWorld } from '../office-world.ts';
import type { Operation, Scenario, StepKind } from '../scenario.ts';
import { mail } from './mail.ts';

/** A notice makes its recipient tell its sender, until no hops are left. */
interface Hop {
  readonly kind: 'hop';
  readonly step: number;
  readonly hops: number;
  readonly from: string;
  /** Counts the notices of the sender. */
  readonly seq: number;
}

interface Ran {
  readonly token: string;
  readonly atMs: number;
  readonly hop?: Hop;
}

interface RunnerProtocol {
  command: { readonly kind: 'start'; readonly step: number; readonly to: string; readonly delayMs: number };
  query: { readonly kind: 'ran' };
  notice: Hop;
  answers: { start: null; ran: readonly Ran[] };
}

const runners = defineActor<RunnerProtocol>('runner');
const keys = ['a', 'b', 'c'];
const hopsEach = 6;
const options = { principal: { kind: 'node', id: 'test' } } as const;
const allowedCounts = { certain: [1], possible: [0, 1], none: [0] };

function runner(world: OfficeWorld): ActorKind<RunnerProtocol> {
  const count = (turn: Turn, name: string): number => {
    const next = (turn.get<number>([name]) ?? 0) + 1;
    turn.put([name], next);
    return next;
  };
  const record = (turn: Turn, token: string, hop?: Hop): void =>
    turn.put(['ran', count(turn, 'turns')], { token, atMs: world.nowMs, ...(hop && { hop }) } satisfies Ran);
  const tell = (turn: Turn, to: string, step: number, hops: number): void =>
    turn.tell(runners.ref(to), { kind: 'hop', step, hops, from: turn.key, seq: count(turn, 'sent') });

  return {
    kind: runners.kind,
    rowVersion: 1,
    command(turn, { step, to, delayMs }) {
      record(turn, `${step} command`);
      turn.setTimer(String(step), turn.nowMs + delayMs);
      tell(turn, to, step, hopsEach);
      return null;
    },
    query: (view) => view.range<Ran>({ prefix: ['ran'], limit: 1_000 }).map(({ value }) => value),
    notice(turn, hop) {
      record(turn, `${hop.step} hop ${hop.hops}`, hop);
      if (hop.hops > 1) tell(turn, hop.from, hop.step, hop.hops - 1);
    },
    timer: (turn, name) => record(turn, `${name} timer`),
  };
}

/** The key of the mailbox of `ann@example.org`. */
type State = string;

const actorOf = (target: string, mailbox: State) =>
  target === 'mailbox' ? { kind: 'mailbox', key: mailbox } : { kind: runners.kind, key: target };

const control = (endpoint: string, weight: number, more: (dice: Dice, target: string) => object = () => ({})) =>
  ({
    weight: () => weight,
    draw(dice) {
      const target = dice.pick(['a', 'a', 'b', 'mailbox']);
      return { target, ...more(dice, target) };
    },
    run: (office, { node, args: { target, ...rest } }, mailbox) =>
      office.call(endpoint, { ...actorOf(target, mailbox), ...rest }, node),
  }) satisfies StepKind<State>;

export const pauses: Scenario<State> = {
  probe: runner,

  async open(office, run) {
    await mail.open(office, run);
    return await office.jmap('ann@example.org', async ({ ref }) => ref.key);
  },

  steps: {
    send: { ...mail.steps['send']!, weight: () => 2 },
    start: {
      weight: () => 4,
      draw: (dice) => ({ at: dice.pick(keys), to: dice.pick(keys), delayMs: Math.round(dice.spread(1, 5_000)) }),
      run: (office, { number, node, args: { at, to, delayMs } }) =>
        office.on(node, ({ core }) => core.ask(runners.ref(at), { kind: 'start', step: number, to, delayMs }, options)),
    },
    pause: control('actor-pause', 3),
    resume: control('actor-resume', 2),
    cancel: control('actor-cancel', 2, (dice, target) => {
      const timers = target !== 'mailbox' && dice.chance(0.5);
      return { timers, notices: !timers || dice.chance(0.5) };
    }),
  },

  async check(office, history, mailbox) {
    const paused: { key: string }[] = await office.call('actor-paused');
    for (const target of [...keys, 'mailbox']) {
      const actor = actorOf(target, mailbox);
      const isPaused = paused.some(({ key }) => key === actor.key);
      assert.ok(isPaused || !mustBePaused(history, target, office.world.nowMs), `A pause is lost: ${target} runs.`);
      assert.ok(!isPaused || mayBePaused(history, target), `A resume is lost: ${target} is paused.`);
    }

    const resumedMs = office.world.nowMs;
    for (const target of [...keys, 'mailbox']) await office.call('actor-resume', actorOf(target, mailbox));
    await office.pass(60_000);
    for (const key of keys) checkTurns(history, key, await ranAt(office, key), resumedMs);

    await office.json(['dead-letters', 'retry', '--all', '--cancelled']);
    // A bounce that the paused mailbox refused is offered again within an hour.
    await office.pass(2 * hourMs);
    const tokens = (await Promise.all(keys.map((key) => ranAt(office, key)))).flat().map(({ token }) => token);
    for (const operation of history) if (operation.kind === 'start') checkCounts(operation, tokens);

    const sent = history.filter(({ kind }) => kind === 'send');
    await mail.check(office, sent, undefined);

    const references = office.node().core.store.range({ ...below(rowKey([keyspace.bodyReference])), limit: 10_000 });
    const isHeld = references.some(({ key }) => keyParts(key)[4] === waitingOwnerName);
    assert.ok(!isHeld, 'A notice that no longer waits still holds its body.');
  },
};

const ranAt = (office: Office, key: string): Promise<readonly Ran[]> =>
  office.on(undefined, ({ core }) => core.query(runners.ref(key), { kind: 'ran' }, options));

const stepsOn = (history: readonly Operation[], kind: string, target: string): Operation[] =>
  history.filter((each) => each.kind === kind && each.args.target === target && each.effect !== 'none');

/** A request that has failed may still arrive. */
const latestMs = ({ error, endedMs }: Operation): number => (error === null ? endedMs : Number.POSITIVE_INFINITY);

function mustBePaused(history: readonly Operation[], target: string, atMs: number): boolean {
  const resumes = stepsOn(history, 'resume', target).filter(({ startedMs }) => startedMs <= atMs);
  return stepsOn(history, 'pause', target).some(
    ({ effect, startedMs, endedMs }) =>
      effect === 'certain' && endedMs < atMs && resumes.every((resume) => latestMs(resume) < startedMs),
  );
}

function mayBePaused(history: readonly Operation[], target: string): boolean {
  const resumes = stepsOn(history, 'resume', target).filter(({ effect }) => effect === 'certain');
  return stepsOn(history, 'pause', target).some((pause) =>
    resumes.every(({ startedMs }) => startedMs <= latestMs(pause)),
  );
}

function checkTurns(history: readonly Operation[], key: string, ran: readonly Ran[], resumedMs: number): void {
  const lastSeqs = new Map<string, number>();
  for (const { token, atMs, hop } of ran) {
    assert.ok(atMs >= resumedMs || !mustBePaused(history, key, atMs), `A paused actor ran: ${token} at ${key}.`);
    if (hop === undefined) continue;

    assert.ok(hop.seq > (lastSeqs.get(hop.from) ?? 0), `Notices ran out of order: ${token} at ${key}.`);
    lastSeqs.set(hop.from, hop.seq);
  }
}

function checkCounts({ number, effect, error }: Operation, tokens: readonly string[]): void {
  const names = ['command', 'timer', ...Array.from({ length: hopsEach }, (_, at) => `hop ${at + 1}`)];
  const counts = names.map((name) => tokens.filter((token) => token === `${number} ${name}`).length);
  const allowed = allowedCounts[error?.code === 'actorPaused' ? 'none' : effect];
  assert.ok(
    allowed.some((count) => counts.every((each) => each === count)),
    `Work ran the wrong number of times: step ${number} has ${names.map((name, at) => `${name} ×${counts[at]}`).join(', ')}.`,
  );
}
