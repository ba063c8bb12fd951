/** Tiering dates the bodies of existing messages through their mailbox. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mailbox } from '../../../../actors/user-data/mailbox/mailbox.ts';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { shardOf } from '../../../../runtime/actor/shard.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import { engineWorld, shardCount } from '../../../support/engine-world.ts';

void test('an existing message is as old as its INTERNALDATE, and one from the future counts as new', async () => {
  const world = await engineWorld([mailbox]);
  const nowMs = world.clock.nowMs();
  world.ask(mailboxes.kind, 'ann', { kind: 'create', accountId: 'ann', quotaBytes: 0 } as { kind: string });
  const hashes = [-90_000, -10_000, 90_000].map((offsetMs) => {
    const bytes = Buffer.from(`Subject: ${offsetMs}\r\n\r\n`);
    const hash = bodyHash(bytes);
    const message = {
      mailId: String(offsetMs),
      body: { hash, sizeBytes: bytes.length },
      header: { subject: '', from: '', messageId: null },
      envelope: { reversePath: '', submitter: null, tenant: null, stream: null, tags: [] },
      receivedAtMs: nowMs,
    };
    const placing = { folder: 'INBOX', flags: [], fingerprint: null, createFolder: false };
    const command = { kind: 'append', message, internalDateMs: nowMs + offsetMs, ...placing };
    world.ask(mailboxes.kind, 'ann', command, { bodies: [{ hash, bytes }] });
    return hash;
  });
  await world.settle();

  const shard = shardOf(mailboxes.kind, 'ann', shardCount);
  const { tiering } = world.engine;
  const settled = async <T>(call: Promise<T>): Promise<T> => (await Promise.all([call, world.settle()]))[0];
  const olderThan = async (afterMs: number): Promise<string[]> => {
    const plan = await settled(tiering.plan(shard, { afterMs, graceMs: 0, uploadMsMax: 0, limit: 10, after: null }));
    return plan.candidates.map(({ hash }) => hash);
  };
  await settled(tiering.configure(shard, 1));
  await olderThan(0);
  assert.deepEqual(await olderThan(60_000), hashes.slice(0, 1));
  assert.deepEqual(await olderThan(0), hashes);
});
