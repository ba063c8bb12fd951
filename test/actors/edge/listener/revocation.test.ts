/** How long a session outlives its password or token. Time is the test's. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { watchAccounts } from '../../../../actors/edge/listener/revocation.ts';
import type { Account } from '../../../../actors/edge/smtp/dialogue.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { hashOfSecret } from '../../../support/smtp-edge-world.ts';
import { FakeCore } from '../../../support/smtp-fake-core.ts';
import { loopTurns } from '../../../support/smtp-until.ts';

let core: FakeCore;
let clock: FakeClock;
let ended: string[];
let endWatch: () => void;

beforeEach(() => {
  core = new FakeCore().account('ann@x', 'm1', hashOfSecret).account('bob@x', 'm2', hashOfSecret);
  clock = new FakeClock();
  ended = [];
  const sessions = new Set(['a-m1', 'a-m2'].map(sessionOf));
  endWatch = watchAccounts({ core, clock }, new Set([{ account: null }, ...sessions]), ({ account }) => {
    ended.push(account?.facts.accountId ?? '');
  });
});
afterEach(() => endWatch());

function sessionOf(accountId: string): { readonly account: Account } {
  const account = { principal: { kind: 'account', id: accountId }, facts: { accountId }, credential: { id: 'c' } };
  return { account: account as unknown as Account };
}

async function pass(seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    clock.advance(1_000);
    await loopTurns(3);
  }
}

void test('a password that is taken away ends its sessions within seconds, though the first look failed', async () => {
  await pass(1);
  core.queryFailures.push(tryLater('busy', 'no leader'));
  core.setCredentialGone('a-m1', true);
  await pass(1);
  assert.deepEqual(ended, []);
  await pass(6);
  assert.deepEqual(ended, ['a-m1']);
});

void test('what nobody told of, as that a token has expired, ends its sessions within a minute', async () => {
  core.setAccount('a-m2', { enabled: false }, false);
  await pass(62);
  assert.deepEqual(ended, ['a-m2']);
});

void test('a session is looked at once a minute when nothing happens', async () => {
  await pass(10 * 60);
  // The first looks are spread.
  const { length } = core.calls;
  assert.ok(length >= 2 * 9 && length <= 2 * 10, `${length} looks`);
});
