/** Browser sign-in against three real nodes, with codes from oathtool: concurrency, failover, the commands and a restore. */
// Tier: long
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { AuthClient, tokenOfLink } from '../support/auth-client.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const originOf = (node: ClusterNode): string => `http://localhost:${node.httpPort}`;
const totp = (secret: string, when: string): string =>
  execFileSync('oathtool', ['--totp', '--base32', '--now', when, secret], { encoding: 'utf8' }).trim();

async function withPassword(node: ClusterNode): Promise<AuthClient> {
  const browser = new AuthClient(originOf(node), 'account');
  await browser.ok('password', { name: ann, password: testPassword });
  return browser;
}

void test('sign-in on three nodes', requiresTool('oathtool'), async (t) => {
  const directory = tempDir(t);
  const cluster = await ProcessCluster.lay({ nodes: 4, shards: fewShards, directory, proxies: false });
  atEnd(t, () => cluster.close());
  const [n1, n2, n3, spare] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode, ClusterNode];
  await cluster.form(3);
  const run = async (line: string) => expectDone(await n2.cli(line.split(' ')), line).toString();
  await run('domain add example.org');
  await addAccount(n1.life, ann);
  const owner = await withPassword(n1);
  const { secret } = await owner.ok('totp/begin');
  await owner.ok('totp/confirm', { code: totp(secret, 'now') });
  const code = totp(secret, 'now + 30 seconds');
  const operator = new AuthClient(originOf(n1), 'operator');
  await operator.ok('link', { token: tokenOfLink(await n3.ask(['sign-in-link'])) });

  await t.test('of three nodes that get the same code at once, one accepts it', async () => {
    const browsers = await Promise.all([n1, n2, n3].map(withPassword));
    const outcomes = await Promise.all(browsers.map((browser) => browser.outcome('code', { code })));
    assert.deepEqual(outcomes.sort(), ['ok', 'wrongCode', 'wrongCode']);
  });

  await t.test('sessions and used codes survive the loss of a node', async () => {
    await n1.kill();
    await cluster.waitFailedOver();
    [owner.origin, operator.origin] = [originOf(n2), originOf(n3)];
    assert.equal(await owner.stage(), 'complete');
    assert.equal((await operator.ok('/admin/v1/whoami')).name, 'local');
    assert.equal(await (await withPassword(n3)).outcome('code', { code }), 'wrongCode');
  });

  await t.test('a restore keeps the second factor and revives no session', async () => {
    const target = join(directory, 'backup');
    await run(`backup create --to ${target}`);
    await spare.make(['restore', '--from', target]);
    await spare.start();
    await cluster.waitServed({ through: [spare] });
    owner.origin = originOf(spare);
    assert.equal(await owner.stage(), 'signedOut');
    assert.equal(await (await withPassword(spare)).stage(), 'secondFactor');
  });

  await t.test('the commands end sessions on every node, and a reset notifies the user', async () => {
    owner.origin = originOf(n3);
    assert.match(await run(`session list --account ${ann}`), /password\+totp/);
    await run('session revoke --operator local');
    assert.equal(await operator.outcome('/admin/v1/whoami'), 'notSignedIn');
    const notices = async () => (await run(`mailbox list ${ann}`)).split('Security notice').length - 1;
    const before = await notices();
    await run(`second-factor reset --account ${ann}`);
    assert.equal(await owner.stage(), 'signedOut');
    assert.equal(await notices(), before + 1);
  });
});
