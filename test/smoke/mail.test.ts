/** Mail from SMTP to IMAP through real processes. Both tests are in one file, so that they never run at the same time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type ProcessCluster, startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { addAccount, testPassword, untilListed } from '../../drill/harness/process-mailboxes.ts';
import { formatAnswer } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { ImapClient } from '../support/imap-client.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';

const messageOf = (subject: string): string => `Subject: ${subject}\r\n\r\n.A line with a dot, ${subject}\r\n`;

async function clusterWithAccount(t: TestContext, nodes: number): Promise<ProcessCluster> {
  const cluster = await startCluster({ nodes, directory: tempDir(t), proxies: false, listeners: ['imap'] });
  atEnd(t, () => cluster.close());
  await cluster.node('n1').ask(['domain', 'add', 'example.org']);
  await addAccount(cluster.node('n1').life, ann);
  return cluster;
}

/** Returns the final reply. */
async function send(node: ClusterNode, subject: string): Promise<string> {
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello();
  const { answer } = await deliver(client, { from: '', to: [ann] }, Buffer.from(messageOf(subject)));
  client.hangUp();
  return formatAnswer(answer);
}

async function assertInbox(node: ClusterNode, subjects: readonly string[]): Promise<void> {
  await untilListed(node.life, ann, subjects.length);
  const client = new ImapClient(node.portOf('imap'));
  try {
    await client.until(/\* OK/);
    await client.startTls();
    assert.match(await client.ask(`LOGIN ${ann} "${testPassword}"`), /^t OK/m);
    assert.match(await client.ask('SELECT INBOX'), new RegExp(`^\\* ${subjects.length} EXISTS`, 'm'));
    const fetched = await client.ask('FETCH 1:* BODY.PEEK[]');
    for (const subject of subjects) assert.ok(fetched.includes(messageOf(subject)), fetched);
  } finally {
    client.hangUp();
  }
}

void test('one node accepts a message by SMTP and serves it over IMAP', async (t) => {
  const node = (await clusterWithAccount(t, 1)).node('n1');
  assert.match(await send(node, 'first'), /^250 .*copies=1\/1/);
  await assertInbox(node, ['first']);
});

void test('three nodes keep a message when the node that accepted it is killed, and accept more', async (t) => {
  const cluster = await clusterWithAccount(t, 3);
  const [n1, n2, n3] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  assert.match(await send(n1, 'before'), /^250 .*copies=[23]\/3/);
  await n1.kill();
  await cluster.waitFailedOver();
  assert.match(await send(n2, 'after'), /^250 .*copies=2\/3/);
  await assertInbox(n3, ['before', 'after']);
  await n1.start();
  await cluster.waitSettled();
  await assertInbox(n1, ['before', 'after']);
});
