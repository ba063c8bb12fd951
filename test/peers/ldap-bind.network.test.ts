/** Logins of LDAP accounts over every protocol, on two nodes and a real OpenLDAP. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { accepted, browserAt, locked, protocols, refused } from '../support/logins.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';
import { personDn, personLdif, startSlapd } from '../../drill/harness/slapd.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const [bob, cy] = ['bob@example.org', 'cy@example.org'];
const temporary = /UNAVAILABLE|SYS\/TEMP|^454|TRYLATER|^503|directoryUnavailable/;

async function jmap(node: ClusterNode, user: string, password: string): Promise<string> {
  const authorization = `Basic ${btoa(`${user}:${password}`)}`;
  return String((await browserAt(node).get('/jmap/session', { authorization })).status);
}

void test('every protocol checks the password by a bind', requiresTool('slapd', 'ldapmodify'), async (t) => {
  const slapd = await startSlapd({});
  atEnd(t, () => slapd.close());
  await slapd.modify(['ann', 'bob', 'cy'].map((name) => personLdif(name)).join('\n'));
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
  for (const [key, value] of Object.entries({ 'ldap.syncInterval': '0', ...slapd.settings }))
    await n1.life.admin('settings-set', { key, value });
  await n1.ask(['directory', 'sync']);
  const all = [...protocols, jmap];
  const logIn = (user: string, password: (i: number) => string, ways = all): Promise<string[]> =>
    Promise.all([n1, n2].flatMap((node, n) => ways.map((way, i) => way(node, user, password(n * ways.length + i)))));
  async function expectAll(reply: RegExp, user: string, password: string, ways = all): Promise<void> {
    for (const each of await logIn(user, () => password, ways)) assert.match(each, reply);
  }

  await t.test('the password of the directory works, and a wrong one does not', async () => {
    await expectAll(accepted, ann, 'ann-password');
    await expectAll(refused, ann, 'old');
  });

  await t.test('a new person at the same DN does not get the mailbox', async () => {
    await slapd.modify(`dn: ${personDn('bob')}\nchangetype: delete\n`);
    await slapd.modify(personLdif('bob'));
    await expectAll(refused, bob, 'bob-password');
  });

  await t.test('three of many parallel guesses reach the directory', async () => {
    const replies = await logIn(cy, (i) => `guess-${i}`);
    assert.equal(replies.filter((reply) => !locked.test(reply)).length, 3, replies.join());
    await n1.ask(['account', 'unlock', cy]);
    await expectAll(accepted, cy, 'cy-password');
  });

  await t.test('an outage is a temporary error, and an app password works', async () => {
    const { password } = await n1.life.admin<any>('app-password-create', { address: ann, label: 'phone' });
    await slapd.stop();
    for (const each of await logIn(ann, (i) => `during-${i}`)) assert.match(each, temporary);
    await expectAll(accepted, ann, password, [...protocols.slice(0, 4), jmap]);
    await slapd.start();
    const works = async () => (await logIn(ann, () => 'ann-password')).every((reply) => accepted.test(reply));
    await until('logins work again', works, 30_000);
  });
});
