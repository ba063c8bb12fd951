/** `consistency=local` while the nearest replica lacks a message. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../../actors/edge/http/v1/api-context.ts';
import { noSuchMessage } from '../../../../../actors/edge/http/v1/codes.ts';
import { MailboxReader } from '../../../../../actors/edge/http/v1/folders.ts';
import { tryLater } from '../../../../../runtime/base/errors.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';

const clock = new FakeClock();
const caller = { principal: { kind: 'account', id: 'a-ann' } } as Caller;

/** Runs a read whose result is `atReplica` or `atLeader`. An error is thrown. */
async function read(atReplica: string | Error, atLeader: string | Error) {
  const reader = new MailboxReader({ clock }, caller, { consistency: 'local', read: 'newest' });
  const value = await reader.read(() => {
    const { local } = reader.options;
    local?.(clock.nowMs() - 250);
    const result = local === undefined ? atLeader : atReplica;
    return result instanceof Error ? Promise.reject(result) : Promise.resolve(result);
  });
  return [value, reader.headers['ringpost-age-ms']];
}

void test('a local read reports the age of the replica', async () => {
  assert.deepEqual(await read('stale', 'current'), ['stale', '250']);
});

void test('only the leader reports a message as missing', async () => {
  assert.deepEqual(await read(noSuchMessage(), 'current'), ['current', '0']);
  await assert.rejects(read(noSuchMessage(), noSuchMessage()), { code: 'noSuchMessage' });
});

void test('a transient failure of a local read is not repeated', async () => {
  await assert.rejects(read(tryLater('busy', 'The node is busy.'), 'current'), { code: 'busy' });
});
