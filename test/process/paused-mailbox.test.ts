/** What senders and readers see of a paused mailbox on a real node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { ImapClient } from '../support/imap-client.ts';
import { atEnd, nodeFor } from '../support/process-place.ts';

const bob = 'bob@example.org';

void test('a paused mailbox defers new mail, and its mail can be fetched', async (t) => {
  const port = await steadyPort();
  const node = await nodeFor(t, { sets: [`imap.listen=127.0.0.1:${port}`, 'imap.allowClearAuth=true'] });
  await addAccount(node, bob);
  const smtp = new SmtpClient({ port: node.smtpPort });
  atEnd(t, () => smtp.hangUp());
  await smtp.hello();
  const send = async (subject: string): Promise<string> =>
    JSON.stringify((await deliver(smtp, { from: '', to: [bob] }, Buffer.from(`Subject: ${subject}\r\n\r\n`))).answer);
  assert.match(await send('before'), /"code":250/);

  const { keys } = (await node.admin('actor-list', { kind: 'mailbox' })) as { keys: string[] };
  for (const key of keys) await node.admin('actor-pause', { kind: 'mailbox', key });
  assert.match(await send('during'), /"code":451.*Temporary local problem/);
  assert.match(JSON.stringify(await node.admin('status', {})), /"code":"actorPaused"/);

  const imap = new ImapClient(port);
  atEnd(t, () => imap.hangUp());
  await imap.until(/\* OK/);
  for (const command of [`LOGIN ${bob} "${testPassword}"`, 'SELECT INBOX'])
    assert.match(await imap.ask(command), /^t OK/m);
  assert.match(await imap.ask('FETCH 1 BODY[]'), /Subject: before.*^t OK/ms);
  assert.match(await imap.ask('STORE 1 +FLAGS (\\Flagged)'), /^t NO \[UNAVAILABLE]/m);

  for (const key of keys) await node.admin('actor-resume', { kind: 'mailbox', key });
  assert.match(await send('during'), /"code":250/);
});
