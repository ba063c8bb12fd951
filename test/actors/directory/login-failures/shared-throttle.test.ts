import assert from 'node:assert/strict';
import { test } from 'node:test';
import { throttleLimits } from '../../../../actors/directory/account/login-throttle.ts';
import { sharedThrottleOf } from '../../../../actors/directory/account/shared-throttle.ts';
import { BenchCore } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const { clientFailuresMax, accountFailuresMax } = throttleLimits;
const [office, stranger] = ['192.0.2.1', '198.51.100.1'];

function throttle() {
  const core = new BenchCore();
  const shared = sharedThrottleOf(core, new FakeClock());
  return {
    core,
    isLocked: async (client: string, account: string) => (await shared.begin(client, account)).waitMs > 0,
    succeed: async (client: string, account: string) => (await shared.begin(client, account)).succeeded(),
    async fail(times: number, attempt: (i: number) => [client: string, account: string]) {
      for (let i = 0; i < times; i++) await (await shared.begin(...attempt(i))).failed();
    },
  };
}

void test('a client that guesses is locked out, except from accounts that have logged in from it', async () => {
  const { isLocked, succeed, fail } = throttle();
  await succeed(office, 'ann');
  await fail(clientFailuresMax - 1, (i) => [office, `user${i}`]);
  assert.equal(await isLocked(office, 'bob'), false);
  await fail(1, () => [office, 'last']);
  const locked = [await isLocked(office, 'bob'), await isLocked(office, 'ann'), await isLocked(stranger, 'bob')];
  assert.deepEqual(locked, [true, false, false]);
});

void test('an account that many clients guess at is locked for new clients, until its owner logs in', async () => {
  const { isLocked, succeed, fail } = throttle();
  await succeed(office, 'ann');
  await fail(accountFailuresMax, (i) => [`203.0.113.${i}`, 'ann']);
  assert.deepEqual([await isLocked(stranger, 'ann'), await isLocked(office, 'ann')], [true, false]);
  await succeed(office, 'ann');
  assert.equal(await isLocked(stranger, 'ann'), false);
});

void test('a device with an old password locks out only its own account at its own address', async () => {
  const { isLocked, succeed, fail } = throttle();
  await succeed(office, 'ann');
  await fail(clientFailuresMax, () => [office, 'ann']);
  const locked = [await isLocked(office, 'ann'), await isLocked(office, 'bob'), await isLocked(stranger, 'ann')];
  assert.deepEqual(locked, [true, false, false]);
});

void test('unavailable counts block no login', async () => {
  const { core, isLocked, succeed, fail } = throttle();
  core.isDown = true;
  await fail(1, () => [office, 'ann']);
  await succeed(office, 'ann');
  assert.equal(await isLocked(office, 'ann'), false);
});
