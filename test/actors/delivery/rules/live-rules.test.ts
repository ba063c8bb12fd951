/** How a thread learns of the rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasNoRules, matchRules } from '../../../../actors/delivery/rules/live-rules.ts';
import { directions, type RulesQuery } from '../../../../actors/delivery/rules/protocol.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { type OperationError, refused, tryLater } from '../../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';

void test('it asks until the topic has spoken, and then reads each revision once', async () => {
  let publish = (_index: unknown): void => undefined;
  let failure: OperationError | null = tryLater('noLeader', 'No leader.');
  let [revision, reads] = [1, 0];
  const actions = [{ kind: 'redirect', address: 'c@b.test' }];
  let nowMs = 0;
  const clock = { ...systemClock, monotonicMs: () => (nowMs += 100) };
  const core = {
    subscribe: (_topic: string, listener: typeof publish) => (publish = listener),
    async query(_ref: unknown, { kind }: RulesQuery) {
      if (failure !== null) throw failure;
      if (kind !== 'scope') return kind === 'index' ? [['', revision]] : { exists: false };
      reads++;
      const rule = { name: `r${revision}`, domain: null, directions, conditions: [], actions, mode: 'enforce' };
      return { revision, rules: [rule] };
    },
  } as unknown as CoreApi;
  const mail = { bytes: Buffer.from('\r\n'), reversePath: '', origin: null, recipients: [{ normalised: 'a@b.test' }] };
  const matched = async () => (await matchRules({ core, clock }, mail))?.events[0]?.rule;

  assert.equal(hasNoRules(core), false);
  await assert.rejects(matched(), { code: 'noLeader' });
  failure = refused('unknownActorKind', 'An older leader.');
  assert.equal(await matched(), undefined);
  failure = null;
  assert.equal(await matched(), 'r1');
  publish([['', ++revision]]);
  assert.deepEqual([await matched(), await matched(), reads], ['r2', 'r2', 2]);
  revision++;
  assert.equal(await matched(), 'r3', 'an outdated rule does not redirect while the topic lags');
  publish([]);
  assert.deepEqual([hasNoRules(core), await matched()], [true, undefined]);
});
