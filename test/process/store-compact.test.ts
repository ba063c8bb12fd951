/** `ringpost store compact` on a real node: while mail arrives, with kill -9 at each step, and on a stopped node. */
// Tier: long
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nodeProgram } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { programPath, type RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { findTool, requiresTool } from '../../drill/harness/tools.ts';
import { ImapClient } from '../support/imap-client.ts';
import { ann, nodeFor, ownedBy } from '../support/process-place.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';

const bob = 'bob@example.org';
const [sent, expunged] = [40, 36];
const mailOf = (n: number): Buffer =>
  Buffer.from(`Subject: ${n}\r\n\r\n${`${n} `.padEnd(98, 'x').concat('\r\n').repeat(5_000)}`);
const storeOf = (node: RingpostNode): string => join(node.spec.dataDir, 'store.lmdb');
const leftovers = (node: RingpostNode): string[] =>
  readdirSync(node.spec.dataDir).filter((name) => name.includes('compacting'));

async function inbox(port: number): Promise<ImapClient> {
  const imap = new ImapClient(port);
  await imap.until(/\* OK/);
  await imap.startTls();
  for (const command of [`LOGIN ${bob} "${testPassword}"`, 'SELECT INBOX']) match(await imap.ask(command), /^t OK/m);
  return imap;
}

async function mostlyExpunged(t: TestContext): Promise<{ node: RingpostNode; imapPort: number }> {
  const imapPort = await steadyPort();
  const node = await nodeFor(t, { environment: { RINGPOST_IMAP_LISTEN: `127.0.0.1:${imapPort}` } });
  await addAccount(node, bob);
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello();
  for (let n = 1; n <= sent; n++)
    equal((await deliver(client, { from: '', to: [bob] }, mailOf(n))).outcome, 'accepted');
  client.hangUp();
  const imap = await inbox(imapPort);
  for (const command of [`STORE 1:${expunged} +FLAGS.SILENT (\\Deleted)`, 'EXPUNGE'])
    match(await imap.ask(command), /^t OK/m);
  imap.hangUp();
  expectDone(await node.cli(['mailbox', 'purge-deleted', bob]), 'purge-deleted');
  return { node, imapPort };
}

async function expectMail(node: RingpostNode, imapPort: number, accepted: readonly string[]): Promise<void> {
  const imap = await inbox(imapPort);
  for (let n = expunged + 1; n <= sent; n++) {
    ok((await imap.ask(`UID FETCH ${n} BODY.PEEK[]`)).includes(mailOf(n).toString()), `message ${n} is intact`);
  }
  imap.hangUp();
  deepEqual((await listMailbox(node, ann)).map(({ subject }) => subject).toSorted(), accepted.toSorted());
}

void test('store compact: the file shrinks while mail arrives, and a stopped node is compacted too', async (t) => {
  const { node, imapPort } = await mostlyExpunged(t);
  let isSending = true;
  const sending = sendUntilAccepted(
    t,
    [node.smtpPort],
    names('during', () => isSending),
  );
  expectDone(await node.cli(['store', 'compact']), 'store compact');
  isSending = false;
  const accepted = await sending;
  const mailBytes = (sent - expunged) * mailOf(1).length;
  ok(statSync(storeOf(node)).size < 2 * mailBytes, `${statSync(storeOf(node)).size} bytes for ${mailBytes} of mail`);
  await expectMail(node, imapPort, accepted);

  await node.kill();
  const { ino } = statSync(storeOf(node));
  expectDone(await node.cli(['store', 'compact', '--dry-run']), 'a dry run');
  equal(statSync(storeOf(node)).ino, ino);
  expectDone(await node.cli(['store', 'compact']), 'store compact on a stopped node');
  ok(statSync(storeOf(node)).ino !== ino);
  await expectMail(ownedBy(t, await node.restart()), imapPort, accepted);
});

/** strace kills the command on entering the first such system call on the file. A running node would be slow to start under it. */
const killPoints = [
  { step: 'while copying', calls: 'fdatasync', file: 'store.lmdb.compacting' },
  { step: 'before the rename', calls: '/^rename', file: 'store.lmdb.compacting' },
  { step: 'after the rename', calls: '/^rename', file: 'store.lmdb.compacting-lock' },
];

void test(
  'store compact: kill -9 at each step loses nothing, and the next start removes the copy',
  requiresTool('strace'),
  async (t) => {
    const { node, imapPort } = await mostlyExpunged(t);
    const accepted = await sendUntilAccepted(
      t,
      [node.smtpPort],
      names('in-the-journal', (count) => count < 3),
    );
    await node.kill();
    const { dataDir } = node.spec;
    for (const { step, calls, file } of killPoints) {
      const filter = ['-P', join(dataDir, file), '-e', `trace=${calls}`, '-e', `inject=${calls}:signal=KILL`];
      const command = [nodeProgram(), programPath, 'store', 'compact', '--data', dataDir];
      const { status } = await runCommand(findTool('strace')!, ['-f', '-qq', '-o', '/dev/null', ...filter, ...command]);
      ok(status !== 0, step);
      ok(leftovers(node).includes(file), step);
    }
    const restarted = ownedBy(t, await node.restart());
    deepEqual(leftovers(restarted), []);
    await expectMail(restarted, imapPort, accepted);
  },
);
