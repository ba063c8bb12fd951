// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { BayesInspector } from '../../../../../actors/inbound/inspect/bayes/inspector.ts';
import { ModelCopy } from '../../../../../actors/inbound/inspect/bayes/model-copy.ts';
import { packTokens } from '../../../../../actors/inbound/inspect/bayes/samples.ts';
import { samplesMin, sharedCounts } from '../../../../../actors/inbound/inspect/bayes/sharing.ts';
import { tokensOf } from '../../../../../actors/inbound/inspect/bayes/tokens.ts';
import type { InspectedMail, Step } from '../../../../../actors/inbound/inspect/inspector.ts';
import type { Label } from '../../../../../actors/inbound/spam-lessons/protocol.ts';
import {
  modelChangedTopic,
  type OfferedSample,
  operator,
  spamModel,
} from '../../../../../actors/inbound/spam-model/protocol.ts';
import { BenchCore, nextTurn, silentLog } from '../../../../support/bench-core.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { messageAbout } from '../../../../support/spam-samples.ts';

function world() {
  const core = new BenchCore();
  const actor = core.bench(spamModel);
  const copy = new ModelCopy(core);
  const teach = (label: Label, topic: string, count: number, more: Partial<OfferedSample> = {}) => {
    const facts = { label, teacher: operator, isImplied: false, atMs: 10, ...more };
    const tokens = Array.from({ length: count }, (_, n) => packTokens(tokensOf(messageAbout(topic, n))));
    return actor.ask({ kind: 'learn', samples: tokens.map((each) => ({ ...each, ...facts })) });
  };
  const judge = async (topic: string, mailboxId: string | null = null) => {
    await copy.update();
    return copy.model.classify(messageAbout(topic, -1), mailboxId);
  };
  const train = (): void => {
    teach('spam', 'pills', 200);
    teach('ham', 'work', 200);
  };
  return { core, actor, teach, judge, train, teachers: () => actor.query({ kind: 'teachers' }) };
}

void test('the classifier is silent until it has enough of both labels, and unsure of unknown words', async () => {
  const { teach, judge } = world();
  teach('spam', 'pills', 300);
  teach('ham', 'work', 199);
  assert.equal(await judge('pills'), null);
  teach('ham', 'work', 200);
  assert.ok((await judge('pills'))!.score >= 5);
  assert.equal((await judge('work'))?.result, 'ham');
  assert.equal((await judge('garden'))?.result, 'unsure');
});

void test('a message counts once, and only a later verdict changes its label', () => {
  const { teach, teachers } = world();
  const ann = { teacher: 'ann' };
  assert.equal(teach('spam', 'pills', 1, ann).learned, 1);
  assert.equal(teach('spam', 'pills', 1, { teacher: 'bob' }).known, 1);
  assert.equal(teach('ham', 'pills', 1, { ...ann, atMs: 9 }).known, 1);
  assert.equal(teach('ham', 'pills', 1, { ...ann, atMs: 11, isImplied: true }).known, 1);
  assert.equal(teach('ham', 'pills', 1, { ...ann, atMs: 11 }).corrected, 1);
  assert.deepEqual(teachers(), [{ teacher: 'ann', spam: 0, ham: 1 }]);
  teach('ham', 'pills', 1);
  assert.deepEqual(teachers(), [{ teacher: operator, spam: 0, ham: 1 }]);
});

void test('a user who contradicts the operator or another user removes no sample of theirs', () => {
  for (const teacher of [operator, 'bob']) {
    const { actor, teach, teachers } = world();
    teach('spam', 'pills', 1, { teacher });
    const before = teachers();
    teach('ham', 'pills', 1, { teacher: 'ann' });
    assert.deepEqual(teachers(), [{ teacher: 'ann', spam: 0, ham: 1 }, ...before]);
    teach('spam', 'pills', 1, { teacher: 'ann' });
    assert.deepEqual(teachers(), before);
    teach('ham', 'pills', 1, { teacher: 'ann' });
    actor.ask({ kind: 'forget', teacher: 'ann' });
    assert.deepEqual(teachers(), before);
  }
});

void test('in a full model the largest user loses samples, also if an earlier release stored them', () => {
  const { actor, teachers } = world();
  let n = 0;
  const add = (teacher: string, length: number): void => {
    const facts = { label: 'spam', teacher, isImplied: false, atMs: 1, tokens: new Uint8Array(3) } as const;
    actor.ask({ kind: 'learn', samples: Array.from({ length }, () => ({ ...facts, digest: `d${n++}` })) });
  };
  add('ann', 100);
  for (const length of [1_550, 1_550]) add(operator, length);
  add('bob', 900);
  add('eve', 1_000);
  const rows = actor.restoredActor();
  for (const { key } of actor.rows('c')) rows.delete(key);
  rows.put(['h'], { serial: n, removals: 0, spam: n, ham: 0 });
  add('joe', 30);
  add('eve', 50);
  const counts = Object.fromEntries(teachers().map(({ teacher, spam }) => [teacher, spam]));
  assert.deepEqual(counts, { ann: 100, bob: 900, eve: 970, joe: 30, [operator]: 3_100 });
});

void test("a user's samples count in full for that user and little for others, and can be taken back exactly", async () => {
  const { actor, teach, judge, train } = world();
  train();
  const before = await judge('work');
  const digests = Array.from({ length: 1_100 }, (_, n) => packTokens(tokensOf(messageAbout('work', 1_000 + n))));
  const samples = digests.map(
    (each) => ({ ...each, label: 'spam', teacher: 'eve', isImplied: false, atMs: 1 }) as const,
  );
  actor.ask({ kind: 'learn', samples });
  teach('spam', 'garden', 30, { teacher: 'ann' });
  assert.equal((await judge('work', 'bob'))?.result, 'ham');
  assert.notEqual((await judge('work', 'eve'))?.result, 'ham');
  assert.equal((await judge('garden', 'ann'))?.result, 'spam');
  assert.deepEqual(actor.ask({ kind: 'forget', teacher: 'ann' }), { removed: 30 });
  await judge('work');
  assert.deepEqual(actor.ask({ kind: 'forget', teacher: 'eve' }), { removed: 1_000 });
  assert.deepEqual(await judge('work', 'eve'), before);
});

void test('one user alone trains the classifier only for that user', async () => {
  const { teach, judge } = world();
  teach('spam', 'pills', 200, { teacher: 'ann' });
  teach('ham', 'work', 200, { teacher: 'ann' });
  assert.equal((await judge('pills', 'ann'))?.result, 'spam');
  assert.equal(await judge('pills', 'bob'), null);
});

void test('no user supplies more than a twentieth of a shared model that is in use', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(1_000), { maxLength: 60 }), fc.nat(5_000), (users, own) => {
      const shared = sharedCounts(new Map([[operator, own], ...users.map((count, i) => [`u${i}`, count] as const)]));
      const total = [...shared.values()].reduce((sum, count) => sum + count);
      assert.equal(shared.get(operator), own);
      assert.ok(total < samplesMin || users.every((_, i) => 20 * shared.get(`u${i}`)! <= total));
    }),
  );
});

void test('the model is bounded, and a copy that missed many removals starts again', async () => {
  const { actor, judge, train, teachers } = world();
  train();
  assert.equal((await judge('pills'))?.result, 'spam');
  const facts = { label: 'spam', teacher: operator, isImplied: false, atMs: 1 } as const;
  for (let from = 0; from < 6_100; from += 100) {
    const samples = Array.from({ length: 100 }, (_, n) => ({ ...packTokens(Uint32Array.of(from + n)), ...facts }));
    actor.ask({ kind: 'learn', samples });
  }
  assert.deepEqual(teachers(), [{ teacher: operator, spam: 5_000, ham: 200 }]);
  assert.equal(actor.rows('r').length, 1_000);
  assert.notEqual((await judge('pills'))?.result, 'spam');
});

void test('the inspector queries only when the model changes, and keeps its copy while the model is unavailable', async () => {
  const { core, actor, train } = world();
  const clock = new FakeClock();
  train();
  const hooks = new BayesInspector({ core, clock, log: silentLog }).open();
  const mail = { bytes: messageAbout('pills', -1), recipients: [] } as unknown as InspectedMail;
  const inspect = async (findings = {}) => (await hooks.data!(mail, { findings } as Step))?.reasons?.[0]?.result;
  assert.equal(await inspect(), 'spam');
  core.calls.length = 0;
  assert.deepEqual([await inspect(), await inspect({ isAllowed: true }), core.calls], ['spam', undefined, []]);
  actor.ask({ kind: 'forget', teacher: null });
  core.isDown = true;
  core.publish(modelChangedTopic);
  await nextTurn();
  assert.equal(await inspect(), 'spam');
  core.isDown = false;
  clock.advance(5_000);
  await inspect();
  await nextTurn();
  assert.equal(await inspect(), undefined);
});

void test('tokens ignore the route, other filters and the transfer encoding', () => {
  const tokens = (header: string, body: string) => tokensOf(Buffer.from(`${header}Subject: Hi\r\n\r\n${body}\r\n`));
  const plain = tokens('', 'Cheap pills');
  assert.deepEqual(tokens('Received: from a\r\nX-Spam-Status: Yes\r\nDelivered-To: b@c\r\n', 'Cheap pills'), plain);
  const encoded = tokens('Content-Transfer-Encoding: base64\r\n', btoa('cheap PILLS'));
  assert.equal(plain.filter((token) => !encoded.includes(token)).length, 1);
});

void test('any bytes give a bounded number of tokens', () => {
  const huge = Buffer.from(`\r\n${Array.from({ length: 200_000 }, (_, n) => `w${n}`).join(' ')}`);
  assert.equal(tokensOf(huge).length, 1_000);
  fc.assert(fc.property(fc.uint8Array({ maxLength: 2_000 }), (bytes) => tokensOf(bytes).length <= 1_000));
});
