/** What the fan-out actor keeps and for how long, and what a restore changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fanOut } from '../../../../actors/delivery/fan-out/fan-out.ts';
import type { Copies, Progress } from '../../../../actors/delivery/fan-out/protocol.ts';
import { fanOutRestore } from '../../../../actors/delivery/fan-out/restore.ts';
import { type Post, unknownPoster } from '../../../../actors/mail/post.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const message = {
  mailId: 'm1',
  body: { hash: 'body', sizeBytes: 1 },
  header: { subject: 'Hello', from: 'ann@example.org', messageId: null },
  envelope: { reversePath: 'ann@example.org', submitter: null, tenant: null, stream: null, tags: [] },
  receivedAtMs: 0,
};
const outgoing = { prefix: new Uint8Array(0), dsn: { ret: null, envelopeId: null }, smtpUtf8: false };
const post: Post = {
  message,
  outgoing,
  contentHash: 'body',
  targets: [{ groupId: 'g1', address: 'all@example.org', given: 'all@example.org' }],
  poster: unknownPoster,
  localLines: new Uint8Array(0),
  reached: { mailboxIds: [], remote: Array.from({ length: 2_500 }, (_, at) => `r${at}@far.example`) },
};

function posted() {
  const bench = new ActorBench(fanOut, { key: '0' });
  bench.notify({ kind: 'post', post });
  const { runId } = bench.query({ kind: 'runs' })[0]!;
  const send = (addresses: string[], progress: Progress) => {
    const recipients = addresses.map((address) => ({ address, notify: null, orcpt: null, fingerprint: null }));
    const remote = [{ domain: 'far.example', recipients }];
    const copies: Copies = { message, local: [], outgoing: { ...message, ...outgoing }, remote };
    return bench.ask({ kind: 'batch', runId, version: 0, copies, progress });
  };
  return { bench, send };
}

void test('a finished post frees its body, ignores a resend, and leaves no row after a day', () => {
  const { bench, send } = posted();
  assert.deepEqual([send(['new@far.example'], { cursor: null }), send([], { cursor: null })], ['done', 'stale']);
  bench.notify({ kind: 'post', post });
  assert.deepEqual([bench.holds.size, bench.query({ kind: 'runs' })], [0, []]);
  assert.doesNotMatch(JSON.stringify(bench.rows().map(({ key }) => key)), /@|example/);
  bench.advance(2 * dayMs);
  assert.deepEqual([bench.rows(), bench.timers.size], [[], 0]);
});

void test('whom a post has reached is kept for as long as a part of it is held', () => {
  const { bench, send } = posted();
  send([], { cursor: null, hold: 'spam' });
  bench.advance(30 * dayMs);
  assert.ok(bench.rows().length > 2_500);
  bench.notify({ kind: 'dropped', mailId: 'm1', groupId: 'g1' });
  bench.advance(2 * dayMs);
  assert.deepEqual(bench.rows(), []);
});

void test('after a restore, the outside copies of a post enter their queue as held', async () => {
  const { bench, send } = posted();
  await fanOutRestore.actor(bench.restoredActor());
  send(['R1@far.example', 'new@far.example'], { cursor: null });
  const told = bench.takeTold().map(({ notice }: any) => [notice.isHeld, notice.recipients.length]);
  assert.deepEqual(told, [[true, 1]]);
});
