import assert from 'node:assert/strict';
import { test } from 'node:test';
import { correspondents } from '../../../../actors/inbound/correspondents/protocol.ts';
import { ownAllowsInspector } from '../../../../actors/inbound/inspect/lists/own-allows.ts';
import type { InspectedClient, InspectedMail, Step } from '../../../../actors/inbound/inspect/inspector.ts';
import type { RoutedRecipient } from '../../../../actors/delivery/routing/copies.ts';
import { CorrespondentRecorder } from '../../../../actors/delivery/routing/correspondent-recorder.ts';
import { BenchCore, nextTurn, silentLog } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const dayMs = 24 * 3_600_000;

function world() {
  const [core, clock] = [new BenchCore(), new FakeClock()];
  const recorder = new CorrespondentRecorder(core, clock, silentLog);
  const hooks = ownAllowsInspector({ core, clock, setting: () => '5' }).open({} as InspectedClient);
  const mail = { recipients: [{ mailboxIds: ['ann', 'bob'] }] } as unknown as InspectedMail;
  return {
    core,
    clock,
    async write(normalised: string) {
      recorder.record('ann', [{ normalised, remote: [{}] } as unknown as RoutedRecipient]);
      await nextTurn();
    },
    async wantedBy(authenticatedAuthor: string | null, score = 5) {
      const verdict = await hooks.data!(mail, { score, findings: { authenticatedAuthor } } as Step);
      return verdict?.kind === 'accept' ? verdict.wantedBy : verdict;
    },
  };
}

void test('spam from an authenticated correspondent is wanted by that mailbox, and other mail costs no query', async () => {
  const { core, write, wantedBy } = world();
  await write('Cy@example.net');
  assert.deepEqual(
    [await wantedBy(null), await wantedBy('cy@example.net', 4.9), core.calls],
    [null, null, ['remember']],
  );
  assert.deepEqual(await wantedBy('cy@example.net'), ['ann']);
  assert.deepEqual(await wantedBy('dee@example.net'), []);
  core.isDown = true;
  assert.deepEqual(await wantedBy('cy@example.net'), []);
});

void test('a burst of submissions shares a commit, a repeated address needs none, and a failure is retried', async () => {
  const { core, clock, write, wantedBy } = world();
  core.isDown = true;
  await write('a@example.net');
  core.isDown = false;
  for (const name of 'abcda') await write(`${name}@example.net`);
  for (let second = 0; second < 3; second++) {
    clock.advance(1_000);
    await write('b@example.net');
  }
  assert.equal(core.calls.length, 3);
  for (const name of 'abcd') assert.deepEqual(await wantedBy(`${name}@example.net`), ['ann']);
});

void test('the addresses that were not written to for longest make room, and all expire', () => {
  const actor = new BenchCore().bench(correspondents.ref('ann'));
  const has = (digest: string): boolean => actor.query({ kind: 'has', digest });
  actor.ask({ kind: 'remember', digests: ['old', 'renewed'] });
  actor.advance(dayMs);
  actor.ask({ kind: 'remember', digests: ['renewed', ...Array.from({ length: 4_999 }, (_, n) => `d${n}`)] });
  assert.deepEqual([has('old'), has('renewed'), actor.rows('a').length], [false, true, 5_000]);
  actor.advance(731 * dayMs);
  assert.deepEqual([actor.rows(), actor.timers.size], [[], 0]);
});

void test('an address from earlier mail expires by the date of that mail, which neither shortens nor exceeds its time', () => {
  const actor = new BenchCore().bench(correspondents.ref('ann'));
  const digests = ['old', 'current', 'future'];
  const kept = () => digests.filter((digest) => actor.query({ kind: 'has', digest }));
  actor.ask({ kind: 'remember', digests: ['current'] });
  actor.ask({ kind: 'remember', digests, sentMs: [-700, -700, 700].map((days) => actor.nowMs + days * dayMs) });
  assert.deepEqual(kept(), digests);
  actor.advance(31 * dayMs);
  assert.deepEqual(kept(), ['current', 'future']);
  actor.advance(700 * dayMs);
  assert.deepEqual(kept(), []);
});
