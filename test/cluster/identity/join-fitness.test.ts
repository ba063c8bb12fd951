// Tier: heavy
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { joinCluster, type JoinOrder, planJoining } from '../../../cluster/admin/cli/forming.ts';
import { badJoinRequest } from '../../../cluster/identity/codes.ts';
import { join, planJoin } from '../../../cluster/identity/join-client.ts';
import { answerJoin } from '../../../cluster/identity/join-endpoint.ts';
import type { JoinAnswer, JoinRequest } from '../../../cluster/identity/join-protocol.ts';
import { requireRoom } from '../../../cluster/identity/join-free-space.ts';
import { ownFeatures } from '../../../cluster/membership/metadata/features.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { configSchema } from '../../../app/config.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { say } from '../admin/cli/cli-world.ts';
import { identityWorld, n1, openDoor, planOf, started } from './identity-world.ts';

void test('a wrong clock and a version that does not fit are refused with the cure, and use up neither token nor name', async (t) => {
  const of = await identityWorld(t);
  const door = await openDoor(t, of);
  await started(of, n1, ownFeatures);
  const options = door.options('n2', await door.token());
  for (const [wrong, code, message] of [
    [{ clock: new FakeClock(of.clock.nowMs() + 600_000) }, 'clockOff', /600 s ahead of.*NTP/],
    [{ clock: new FakeClock(of.clock.nowMs() - 61_000) }, 'clockOff', /61 s behind.*NTP/],
    [{ features: [] }, 'versionUnfit', /lacks features that the cluster uses.*the version that n1 runs/],
    [{ features: [...ownFeatures, 'mailbox.9'] }, 'versionUnfit', /rows that n1 cannot read \(mailbox\.9\)/],
  ] as const) {
    for (const act of [planJoin, join]) await assert.rejects(act({ ...options, ...wrong }), { code, message });
  }
  const request = door.requests.at(-1) as JoinRequest;
  const member = { ...of, planOf, key: () => door.identity.key };
  for (const [meshProtocol, message] of [
    [[2, 3], /too new to communicate with n1/],
    [[0, 0], /too old to communicate with n1/],
    ['any', /Invalid join request/],
  ] as const) {
    await assert.rejects(answerJoin({ ...request, facts: { ...request.facts, meshProtocol } }, member), { message });
  }
  await join({ ...options, dataDirectory: of.place('with another key'), features: [...ownFeatures, 'notOnYet'] });
});

void test('a full disk is refused before anything is written or sent', async (t) => {
  const of = await identityWorld(t);
  const data = of.place('not/there/yet');
  const fullAtBytes = 2 * requireRoom(data, 0, 'full');
  assert.throws(() => requireRoom(data, fullAtBytes, 'full'), { code: 'diskFull', fix: /^free space/ });
  assert.ok(requireRoom(data, fullAtBytes, 'witness') > 0, 'a witness needs less');
  // No store.freeBytesMin makes a larger disk a full one.
  if (fullAtBytes > 2 ** 40) return;
  const door = await openDoor(t, of);
  const order: JoinOrder = {
    configSchema,
    ...door.options('n2', await door.token()),
    random: systemRandom,
    role: 'full',
    sources: { sets: [`data=${data}`, 'store.freeBytesMin=1024GiB'] },
  };
  for (const act of [planJoining, joinCluster]) await assert.rejects(act(order), { code: 'diskFull' });
  assert.deepEqual([door.requests, existsSync(data)], [[], false]);
});

void test('a dry run says the plan, and leaves no trace at either end', async (t) => {
  const of = await identityWorld(t);
  const door = await openDoor(t, of);
  await started(of, n1, ownFeatures);
  const [token, before] = [await door.token(), await of.map()];
  const words = ['join', door.address, '--token', token, '--data', of.place('n2'), '--node', 'n2', '--dry-run'];
  const { status, out, err } = await say(words, of);
  assert.match(err, /^n2 can join: 8 replicas to create \(about 1\d\d.*, 9\.2 s\), 4 leaders to move\.$/m);
  assert.deepEqual([status, out], [0, 'Nothing was changed.\n']);
  for (const empty of ['--witness', '--set=node.keepsMail=false']) {
    assert.equal((await say([...words, empty], of)).err, 'n2 can join.\n');
  }
  assert.deepEqual([await of.map(), door.news, existsSync(of.place('n2'))], [before, [], false]);
  await join(door.options('n3', token));
  assert.match((await say(words, of)).err, /\[tokenUsed\]/);
});

void test('copies that may not fit on the disk are warned of', async (t) => {
  const of = await identityWorld(t);
  const plan = { copies: 8, bytes: 2 ** 60, tookMs: 1, leaders: 0, warnings: [] };
  const door = await openDoor(t, of, { altered: () => ({ status: 200, body: { plan } }) });
  const words = ['join', door.address, '--token', await door.token(), '--data', of.place('n2'), '--node', 'n2'];
  assert.match((await say([...words, '--dry-run'], of)).err, /^! This disk has only .*Free some space/);
});

void test('a dry run after a join that was cut off asks with the key of that one', async (t) => {
  const of = await identityWorld(t);
  const door = await openDoor(t, of, { altered: (reply, number) => (number === 1 ? 'hang up' : reply) });
  const options = door.options('n2', await door.token());
  await assert.rejects(join(options), { code: 'memberUnreachable' });
  assert.equal((await planJoin(options)).copies, 8);
});

void test('an older member, which takes protocol 1 alone, refuses a dry run and lets a node in without a plan', async (t) => {
  const of = await identityWorld(t);
  const door = await openDoor(t, of, {
    altered({ status, body }) {
      const { protocol } = door.requests.at(-1) as JoinRequest;
      if (protocol !== 1) return { status: 400, body: badJoinRequest('this node joins by protocol 1').data };
      const { plan: _, ...known } = body as JoinAnswer;
      return { status, body: known };
    },
  });
  const options = door.options('n2', await door.token());
  await assert.rejects(planJoin(options), { code: 'noDryRun', message: /without --dry-run/ });
  assert.equal((await join(options)).plan, null);
});
