/** The actor that grants the permits of an effect with a limit, and the check of the option. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kindGateOf } from '../../cluster/membership/kind-rollout.ts';
import { MetadataClient } from '../../cluster/membership/metadata-client.ts';
import { limitActor, type LimitProtocol, noPermits, type PermitReport } from '../../library/limit-actor.ts';
import { defineActor, type EffectLimit } from '../../library/runtime.ts';
import { Dice } from '../../library/simulator/random.ts';
import type { ActorRef } from '../../runtime/actor/actor.ts';
import { nodeId } from '../../runtime/base/ids.ts';
import { engineWorld } from '../support/engine-world.ts';

async function permits(limit: EffectLimit, options?: Parameters<typeof engineWorld>[1]) {
  const world = await engineWorld([limitActor], options);
  const client = new MetadataClient(world.engine, nodeId('n1'), new Dice('limits'));
  const ref: ActorRef<LimitProtocol> = { kind: limitActor.kind, key: 'order charge' };
  let lastSeq = 0;
  async function ask(holder: string, report: Partial<PermitReport>, seq = ++lastSeq): Promise<number> {
    const answer = client.ask(ref, { kind: 'permits', holder, seq, limit, timeoutMs: 20_000, ...noPermits, ...report });
    answer.catch(() => undefined);
    await world.settle();
    return await answer;
  }
  return { ...world, ask };
}

void test('waiting nodes take turns, however often one of them asks', async () => {
  const { ask } = await permits({ running: 1 });
  assert.equal(await ask('a', { wanted: 9 }), 1);
  assert.equal(await ask('b', { wanted: 9 }), 0);
  assert.equal(await ask('c', { wanted: 9 }), 0);

  const order: string[] = [];
  for (let round = 0; round < 14; round++) {
    for (const holder of ['a', 'a', 'c', 'b']) if ((await ask(holder, { wanted: 9 })) > 0) order.push(holder);
  }
  for (let at = 2; at < order.length; at++) assert.equal(new Set(order.slice(at - 2, at + 1)).size, 3, order.join());
  assert.ok(order.length >= 6);
});

void test('a late request cannot return permits that are in use', async () => {
  const { ask } = await permits({ running: 2 });
  assert.equal(await ask('a', { wanted: 2 }, 2), 2);
  await ask('a', {}, 1);
  assert.equal(await ask('b', { wanted: 1 }), 0);
});

void test('the permits of a silent node expire, and not before its attempts must have ended', async () => {
  for (const [limit, seconds] of [
    [{ running: 2 }, 26],
    [{ perSecond: 2 }, 7],
  ] as const) {
    const { ask, clock } = await permits(limit);
    assert.equal(await ask('a', { wanted: 5 }), 2);
    clock.jump(30_000);
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      assert.equal(await ask('b', { wanted: 5 }), 0);
    }
    clock.advance(1_000);
    assert.equal(await ask('b', { wanted: 5 }), 2);
  }
});

void test('no permit is stored until all nodes run 0.4.0', async () => {
  const map = { features: ['order@1', 'level-0-3-0'], nodes: [] };
  const kindGate = kindGateOf(['order@1'], { map, isAccepted: true } as never);
  const { ask } = await permits({ running: 1 }, { kindGate });
  await assert.rejects(ask('a', { wanted: 1 }), { code: 'kindNotReady' });

  map.features = ['order@1', 'level-0-4-0'];
  assert.equal(await ask('b', { wanted: 1 }), 1);
});

void test('a definition checks the limit, and keeps the symbols of the effect', () => {
  const mark = Symbol('mark');
  const effectWith = (limit: unknown) => ({ run: () => 1, limit: limit as EffectLimit, [mark]: true });
  const define = (limit: unknown) => defineActor({ name: 'a', effects: { call: effectWith(limit) } });
  for (const limit of [5, null, { running: 0 }, { perSecond: 0.5 }, { running: '1' }, { perMinute: 1 }]) {
    assert.throws(() => define(limit), { code: 'badActorDefinition' });
  }
  assert.equal(define({ running: 1, perSecond: undefined }).effects!.call[mark], true);
});
