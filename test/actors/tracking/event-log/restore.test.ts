import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EventLogAnswers, partitionOf } from '../../../../actors/tracking/event-log/protocol.ts';
import {
  ask,
  mailOf,
  originalWorld,
  query,
  readerOf,
  restored,
} from '../../../runtime/backup/restore/restore-world.ts';
import type { EngineWorld } from '../../../support/engine-world.ts';
import { sampleRecipient } from '../../../support/mail-samples.ts';

const mailId = 'tracked';

/** Adds one `delivered` event. */
async function deliverTracked(world: EngineWorld, text: string): Promise<void> {
  const { message } = mailOf(text);
  const envelope = { ...message.envelope, tracking: { origin: 'api', sender: 'ann' } };
  const recipient = { ...sampleRecipient({ fingerprint: text }), index: 0 };
  await ask(world, 'mailbox', 'box', { kind: 'deliver', message: { ...message, mailId, envelope }, recipient }, text);
}

const read = (world: EngineWorld, after: number): EventLogAnswers['read'] =>
  query(world, 'event-log', String(partitionOf(mailId)), { kind: 'read', after, limit: 100 });

void test('after a restore, a cursor from after the backup skips none of the new events', async () => {
  const original = await originalWorld();
  await deliverTracked(original, 'in the backup');
  const { world } = await restored(readerOf(original.store));
  await deliverTracked(original, 'lost');
  const { next: cursor } = read(original, 0);
  for (const text of ['first new', 'second new']) await deliverTracked(world, text);
  assert.deepEqual([read(world, cursor).events.length, read(world, 0).events.length], [2, 3]);
});
