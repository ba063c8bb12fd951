/** Sending limits and failed logins are counted across nodes and protocols. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTransport } from 'nodemailer';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';

const bob = 'bob@example.org';
const tls = { rejectUnauthorized: false };

const smtp = (node: ClusterNode, user: string, pass: string, localAddress = '127.0.0.1') =>
  createTransport({ host: '127.0.0.1', port: node.submissionPort, tls, localAddress, auth: { user, pass } });

const post = (node: ClusterNode, user: string, pass: string, to: readonly string[]) =>
  fetch(`http://127.0.0.1:${node.httpPort}/v1/messages`, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${user}:${pass}`)}`, 'content-type': 'application/json' },
    body: JSON.stringify({ from: user, to, subject: 'hello', text: 'hello' }),
  });

void test('account limits', async (t) => {
  const cluster = await ProcessCluster.lay({ nodes: 2, shards: fewShards, directory: tempDir(t), proxies: false });
  atEnd(t, () => cluster.close());
  const [n1, n2] = cluster.nodes as [ClusterNode, ClusterNode];
  await cluster.form(2);
  const run = async (line: string) => expectDone(await n1.cli(line.split(' ')), line).toString();
  await run('domain add example.org');
  await run('set sending.recipientsPerHourMax 3');
  await Promise.all([ann, bob].map((address) => addAccount(n1.life, address)));
  const outside = (count: number) => Array.from({ length: count }, (_, i) => `r${i}@unreachable.invalid`);
  const send = (to: string[]) => smtp(n1, ann, testPassword).sendMail({ from: ann, to, text: 'hello' });

  await t.test('SMTP on one node and HTTP on another share the sending limit', async () => {
    await assert.rejects(send(outside(4)), /550 5\.7\.1 .* 3 per hour/);
    await send(outside(2));
    assert.equal((await post(n2, ann, testPassword, outside(2))).status, 429);
    assert.equal((await post(n2, ann, testPassword, outside(1))).status, 202);
    await assert.rejects(send(outside(1)), /451 4\.7\.1 .*limit of 3/);
    await send([bob]);
    assert.match(await run(`account limit ${ann}`), /last hour: 3 of 3 \(cluster setting\)/);
  });

  await t.test('a limit of the account replaces that of the cluster', async () => {
    await run(`account limit ${ann} --per-hour 4`);
    await send(outside(1));
    await assert.rejects(send(outside(1)), /451 4\.7\.1 .*limit of 4/);
    await run(`account limit ${ann} --per-hour default --reset`);
    await send(outside(3));
  });

  await t.test('20 failures over two nodes and protocols lock out a client, except for its own account', async () => {
    await Promise.all(
      Array.from({ length: 4 }, async (_, i) => {
        await assert.rejects(smtp(n1, `x${i}@example.org`, 'wrong').verify(), /535/);
        await assert.rejects(smtp(n2, `y${i}@example.org`, 'wrong').verify(), /535/);
      }).concat(
        Array.from({ length: 12 }, async (_, i) => {
          assert.equal((await post(i % 2 === 0 ? n1 : n2, `z${i}@example.org`, 'wrong', [ann])).status, 401);
        }),
      ),
    );
    await assert.rejects(smtp(n2, bob, testPassword).verify(), /421/);
    assert.equal((await post(n1, bob, testPassword, [ann])).status, 429);
    await smtp(n2, ann, testPassword).verify();
    await smtp(n2, bob, testPassword, '127.0.0.2').verify();
  });
});
