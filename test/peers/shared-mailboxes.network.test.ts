/** Real clients use a shared mailbox on three nodes, while rights change and a node fails. */
// Tier: long
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ImapFlow } from 'imapflow';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { account, type ClientWorld, clientWorld, put, runClient, testPassword } from '../process/mail-clients/world.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const info = 'info@example.org';
const inbox = `Shared/${info}/INBOX`;
const count = 300;
const waitMsMax = 60_000;

void test('a shared mailbox on three nodes', requiresTool('mbsync', 'curl'), async (t) => {
  const world = await clientWorld(t);
  const [n1, n2, n3] = world.nodes;
  const [ann, bob] = [await account(world, 'ann', 0), await account(world, 'bob', 0)];
  const { mailboxId } = await n1.ask<{ mailboxId: string }>(['shared', 'create', info]);
  await put(world, info, 1, count);
  await n1.ask(['shared', 'grant', info, ann, 'write']);
  await n1.ask(['shared', 'grant', info, bob, 'read']);

  await t.test('mbsync and curl read it with the level read', async () => {
    const near = await syncDown(world, n2, bob);
    assert.equal(readdirSync(join(near, inbox, 'new')).length, count);
    const url = `imap://127.0.0.1:${n3.portOf('imap')}/${inbox};UID=7`;
    const fetched = await runClient('curl', ['-sS', '--noproxy', '*', '--user', `${bob}:${testPassword}`, url]);
    assert.match(expectDone(fetched, 'curl').toString(), /Subject: mail 7\r/);
  });

  await t.test('a revocation on one node closes an idle session on another', async () => {
    const client = await connect(world, n3, bob);
    assert.equal((await client.mailboxOpen(inbox)).readOnly, true);
    const idling = client.idle();
    await until('the client idles', () => client.idling, waitMsMax);
    await n1.ask(['shared', 'revoke', info, bob]);
    await until('the session is closed', () => !client.usable, waitMsMax);
    await Promise.allSettled([idling]);
  });

  await t.test('MOVE to the own mailbox loses nothing when the leader of the source is killed', async () => {
    const shard = shardOf('mailbox', mailboxId, 256);
    const leaderId = (await world.leaders()).find((row) => row.shard === shard)?.leader;
    const [leader, other] = [
      world.nodes.find(({ id }) => id === leaderId)!,
      world.nodes.find(({ id }) => id !== leaderId)!,
    ];
    const [mover, watcher] = [await connect(world, other, ann), await connect(world, other, ann)];
    await mover.mailboxOpen(inbox);
    const moving = mover.messageMove('1:*', 'Archive');
    const arrived = async (): Promise<number> => (await watcher.status('Archive', { messages: true })).messages ?? 0;
    let before = 0;
    await until('the first batch has arrived', async () => (before = await arrived()) > 0, waitMsMax, 1);
    await leader.kill();
    t.diagnostic(`killed the leader after ${before} of ${count} messages`);
    assert.ok(await moving);
    const subjects = (await listMailbox(other.life, ann)).map(({ subject }) => subject);
    assert.deepEqual([subjects.length, new Set(subjects).size], [count, count]);
    assert.deepEqual(await listMailbox(other.life, info), []);
    await Promise.all([mover.logout(), watcher.logout()]);
  });
});

async function connect({ certificatePath }: ClientWorld, node: ClusterNode, user: string): Promise<ImapFlow> {
  const client = new ImapFlow({
    host: 'localhost',
    port: node.portOf('imaps'),
    secure: true,
    logger: false,
    auth: { user, pass: testPassword },
    tls: { ca: readFileSync(certificatePath) },
  });
  await client.connect();
  return client;
}

/** Returns the directory of the Maildirs. */
async function syncDown({ directory, certificatePath }: ClientWorld, node: ClusterNode, user: string): Promise<string> {
  const [near, config] = [join(directory, 'near'), join(directory, 'mbsyncrc')];
  mkdirSync(near);
  const lines = [
    ...['FSync no', ''],
    ...['IMAPStore far', 'Host localhost', `Port ${node.portOf('imaps')}`, `User ${user}`, `Pass "${testPassword}"`],
    ...['SSLType IMAPS', `CertificateFile ${certificatePath}`, ''],
    ...['MaildirStore near', `Path ${near}/`, `Inbox ${near}/INBOX`, 'SubFolders Verbatim', ''],
    ...['Channel all', 'Far :far:', 'Near :near:', 'Patterns *', 'Create Near', 'SyncState *', ''],
  ];
  writeFileSync(config, lines.join('\n'));
  expectDone(await runClient('mbsync', ['-c', config, '-a']), 'mbsync');
  return near;
}
