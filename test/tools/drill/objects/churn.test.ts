/** The object storage part of the drill must tell a temporary error from a lost or changed message. */
// Tier: long
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { until } from '../../../../drill/harness/wait.ts';
import { Churn } from '../../../../drill/objects/churn.ts';
import { parseOptions } from '../../../../drill/options.ts';
import { SeededRandom } from '../../../../drill/seeded-random.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { ImapWorld } from '../../../support/imap-world.ts';

const message = Buffer.from('Subject: large\r\n\r\n* 1 FETCH (UID 1 BODY[] {1}\r\n');

/** Runs the clients until their first read has ended. */
async function churnWith(t: TestContext, readBody: () => Promise<Uint8Array>) {
  const world = await ImapWorld.start();
  t.after(() => world.stop());
  const { address } = await world.newAccount();
  t.mock.method(world.admin.context.core, 'readBody', readBody);
  const churn = new Churn({
    address,
    password: 'secret',
    ports: () => [world.port],
    chance: new SeededRandom(1),
    nextMessage: () => message,
  });
  await until('a read has ended', () => churn.reads + churn.deferredReads + churn.faults.length > 0, 60_000);
  await churn.stop();
  return { isDeferred: churn.deferredReads > 0, faults: churn.faults.join('\n') };
}

void test('the right bytes and a temporary error pass', async (t) => {
  assert.deepEqual(await churnWith(t, () => Promise.resolve(message)), { isDeferred: false, faults: '' });
  const down = await churnWith(t, () => Promise.reject(tryLater('objectStoreDown', 'It is down.')));
  assert.deepEqual(down, { isDeferred: true, faults: '' });
});

void test('wrong bytes and a message that is reported as expunged fail', async (t) => {
  assert.match((await churnWith(t, () => Promise.resolve(message.toReversed()))).faults, /has wrong bytes/);
  assert.match((await churnWith(t, () => Promise.reject(refused('bodyMissing', 'Gone.')))).faults, /EXPUNGEISSUED/);
});

void test('--encrypt and --objects need the cluster drill', () => {
  const { encrypt, objects } = parseOptions(['--nodes', '3', '--encrypt', '--objects'], 1);
  assert.deepEqual([encrypt, objects], [true, true]);
  for (const words of [['--objects'], ['--membership', '--encrypt'], ['--round-trip', '100', '--objects']]) {
    assert.throws(() => parseOptions(words, 1), /requires --nodes 3 or more/);
  }
});
