/** A sync of 600 people converges on three encrypted nodes after kill -9, and on a node that is restored from a backup. */
// Tier: long
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { AuthClient } from '../support/auth-client.ts';
import { filesWith } from '../support/directory-content.ts';
import { atEnd, fewShards, ownedBy, tempDir } from '../support/process-place.ts';
import { openLdapCompany } from './directory-openldap.ts';
import {
  accountsOf,
  addressOf,
  assertSubjects,
  connectTo,
  crowd,
  firstPassword,
  receive,
  run,
  say,
} from './directory-scenario.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const ids = ['n1', 'n2', 'n3'];
const waitMs = 180_000;

const logIn = ({ httpPort }: RingpostNode, name: string): Promise<string> =>
  new AuthClient(`http://localhost:${httpPort}`, 'account').outcome('password', {
    name: addressOf(name),
    password: firstPassword,
  });

/** Syncs, checks who has an account, and checks that another sync finds nothing to do. */
async function assertConverges(node: RingpostNode, enabled: readonly string[], disabled: readonly string[]) {
  assert.deepEqual((await run(node, 'directory sync')).problems, []);
  const found = (await accountsOf(node)).map((account) => `${account.address} ${account.state}`);
  const expected = [...enabled, ...disabled].map(
    (name) => `${addressOf(name)} ${enabled.includes(name) ? 'active' : 'disabled'}`,
  );
  assert.deepEqual(found.sort(), expected.sort());
  const { changes, problems } = await run(node, 'directory sync');
  assert.deepEqual([changes, problems], [[], []]);
}

void test('a sync converges after a failure', requiresTool('slapd', 'ldapmodify'), async (t) => {
  const company = await openLdapCompany(t, 'size.soft=500 size.hard=500 size.prtotal=unlimited');
  const directory = tempDir(t);
  const keyOf = (id: string): string => join(directory, `${id}.key`);
  for (const id of ids) await say(['store', 'keygen', keyOf(id)]);
  const setsOf = Object.fromEntries(ids.map((id) => [id, [`store.keyFile=${keyOf(id)}`]]));
  const cluster = await startCluster({ nodes: 3, shards: fewShards, directory, proxies: false, setsOf });
  atEnd(t, () => cluster.close());
  let node = cluster.node('n1').life;
  await run(node, 'domain add example.org');
  await connectTo(node, company);
  for (const name of ['bob', 'cy', 'dee']) await company.hire(name, firstPassword);
  await company.addGroup('staff', { people: ['bob', 'cy', 'dee'] });
  await assertConverges(node, ['bob', 'cy', 'dee'], []);
  for (const { life } of cluster.nodes) assert.equal(await logIn(life, 'cy'), 'ok');
  await receive(node, 'bob', 'early');
  const backup = join(directory, 'backup');
  await run(node, `backup create --to ${backup}`);

  await company.rename('bob', 'robert');
  await company.setEnabled('cy', false);
  await company.hireMany(crowd);
  const enabled = ['robert', 'dee', ...crowd];

  await t.test('the syncing node is killed while it creates accounts', async () => {
    await node.admin('directory-sync');
    await until('the first accounts exist', async () => (await accountsOf(node)).length > 3, waitMs, 50);
    const { running } = await run(node, 'directory status');
    const victim = cluster.node(running.node);
    await victim.kill();
    node = cluster.nodes.find((each) => each !== victim)!.life;
    await cluster.waitFailedOver();
    const { length } = await accountsOf(node);
    t.diagnostic(`${length} accounts existed after the failover`);
    assert.ok(length < enabled.length, 'the sync was interrupted');
    await assertConverges(node, enabled, ['cy']);
    assert.deepEqual([await logIn(node, 'robert'), await logIn(node, 'cy')], ['ok', 'signInFailed']);
    // A message needs the address, the account and the mailbox.
    await company.addGroup('everyone', { people: crowd });
    await run(node, 'directory sync');
    await run(node, 'group set everyone@example.org --posting anyone');
    await receive(node, 'everyone', 'news');
    for (const name of crowd) await assertSubjects(node, name, ['news']);
    await receive(node, 'bob', 'late');
    await assertSubjects(node, 'robert', ['early', 'late']);
  });

  await cluster.close();
  await t.test('no password and no DN is readable on disk', () => {
    for (const { dir } of cluster.nodes) {
      for (const text of [firstPassword, company.settings['ldap.bindPassword']!, 'uid=robert'])
        assert.deepEqual(filesWith(dir, text), [], text);
    }
  });

  await t.test('a backup from before these changes catches up', async () => {
    const dataDir = join(directory, 'restored');
    const { status, err } = await say(['restore', '--from', backup, '--data', dataDir]);
    assert.equal(status, 0, err);
    const restored = ownedBy(t, await RingpostNode.start({ dataDir }));
    await assertConverges(restored, enabled, ['cy']);
    assert.deepEqual([await logIn(restored, 'robert'), await logIn(restored, 'cy')], ['ok', 'signInFailed']);
    await assertSubjects(restored, 'robert', ['early']);
  });
});
