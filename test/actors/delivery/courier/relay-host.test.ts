import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { until } from '../../../support/smtp-until.ts';

void test('mail for a relay domain goes to its relay host, not to the smart host or the route', async (t) => {
  const world = await courierWorld(t);
  const [old, other] = [
    await world.remote('old.example', {}, { ip: '127.0.4.2' }),
    await world.remote('other.example', {}, { ip: '127.0.4.1' }),
  ];
  const otherHost = `127.0.4.1:${other.port}`;
  world.core.set('relay', otherHost).set('routes.there.example', otherHost);
  world.core.domains.add('there.example');
  world.core.relayHosts.set('there.example', `127.0.4.2:${old.port}`);
  const outcome = async (route: string | null): Promise<string | undefined> => {
    const job = world.core.mail('there.example', { to: 'bob@there.example', route });
    await until(() => world.core.resultOf(job) !== undefined);
    return world.core.resultOf(job)?.outcome;
  };
  assert.equal(await outcome(null), 'delivered');
  world.core.fail('policy', tryLater('noLeader', 'The shard has no leader.'));
  assert.equal(await outcome(null), 'deferred');
  assert.deepEqual([old.mails.length, other.connections], [1, 0]);
  // An operator's "queue reroute" still decides.
  assert.equal(await outcome(otherHost), 'delivered');
  assert.equal(other.mails.length, 1);
});
