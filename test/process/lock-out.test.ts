/** Lock-outs over every protocol, on two nodes, and across a restart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { accepted, browserAt, locked, protocols, refused } from '../support/logins.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';

const bob = 'bob@example.org';

void test('lock-outs are the same on all protocols and nodes', onlyInLongRun, async (t) => {
  const listeners = ['imaps', 'pop3s', 'submissions', 'managesieve'];
  const cluster = await ProcessCluster.lay({
    nodes: 2,
    shards: fewShards,
    directory: tempDir(t),
    proxies: false,
    listeners,
  });
  atEnd(t, () => cluster.close());
  const [n1, n2] = cluster.nodes as [ClusterNode, ClusterNode];
  await cluster.form(2);
  await n1.ask(['domain', 'add', 'example.org']);
  for (const address of [ann, bob]) await addAccount(n1.life, address);
  /** Twelve logins cover each protocol on each node. */
  async function expectAll(reply: RegExp, user: string, password: (i: number) => string, count = 12): Promise<void> {
    const logins = Array.from({ length: count }, (_, i) => protocols[i % 6]!(i % 12 < 6 ? n1 : n2, user, password(i)));
    for (const each of await Promise.all(logins)) assert.match(each, reply);
  }
  const right = (): string => testPassword;
  const guess = (user: string, count = 20) => expectAll(refused, user, (i) => `guess-${i}`, count);

  await t.test('an old password counts once, and the count and the known client survive a restart', async () => {
    await expectAll(accepted, ann, right, 1);
    await expectAll(refused, bob, () => 'old', 24);
    await guess(bob, 19);
    await Promise.all([n1.kill(), n2.kill()]);
    await Promise.all([n1.start(), n2.start()]);
    assert.match(JSON.stringify(await n1.ask(['account', 'show', bob])), /Logins from 127\.0\.0\.1/);
    await expectAll(locked, bob, right);
    await expectAll(accepted, ann, right);
  });

  await t.test('account unlock lifts the lock-out', async () => {
    const said = expectDone(await n2.cli(['account', 'unlock', bob]), 'unlock').toString();
    assert.match(said, /Lifted: Logins from 127\.0\.0\.1/);
    await expectAll(accepted, bob, right);
  });

  await t.test('account secure lifts it', async () => {
    await guess(bob);
    await expectAll(locked, bob, right);
    expectDone(await n1.cli(['account', 'secure', bob, '--yes', '--password-stdin'], 'a-new-password'), 'secure');
    await expectAll(accepted, bob, () => 'a-new-password');
  });

  await t.test('mail clients learn that a password must be changed, and are not locked out for it', async () => {
    expectDone(await n1.cli(['account', 'passwd', bob, '--must-change', '--password-stdin'], 'temporary'), 'passwd');
    for (let round = 0; round < 5; round++) await expectAll(/must be changed|^403/, bob, () => 'temporary', 5);
  });

  await t.test('a password that the user changes resets the count', async () => {
    const browser = browserAt(n1);
    await browser.ok('password', { name: ann, password: testPassword });
    await guess(ann, 19);
    await browser.ok('/account/api/password-change', { current: testPassword, password: 'several-unrelated-words' });
    await guess(ann, 2);
    await expectAll(accepted, ann, () => 'several-unrelated-words');
  });
});
