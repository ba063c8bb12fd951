/**
 * IMAP as text conversations: one file a topic in `imap/`, each conversation a test, on the real actors.
 *
 * The form is that of `smtp.test.ts`. Each has an account of its own, `$user` with the password `secret`, and begins logged in
 * with INBOX selected; `== (raw) title` begins at the first byte. `mail: Subject` delivers a mail to INBOX, as SMTP does.
 */
// Tier: heavy
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { ImapWorld } from '../../../support/imap-world.ts';
import { WireConversation } from '../../../support/wire-conversation.ts';
import { type Conversation, parseConversations } from '../../../support/wire-transcript.ts';

const folder = new URL('imap/', import.meta.url);

void suite('imap conversations', () => {
  let world: ImapWorld;
  before(async () => {
    world = await ImapWorld.start({ limits: { messageBytesMax: 100_000, uploadBytesMax: 1_000_000 } });
  });
  after(() => world.stop());

  for (const file of readdirSync(folder).sort()) {
    if (!file.endsWith('.txt')) continue;
    for (const conversation of parseConversations(readFileSync(new URL(file, folder), 'utf8'))) {
      void test(`${file.replace(/\.txt$/, '')}: ${conversation.title}`, () => hold(world, conversation));
    }
  }
});

async function hold(world: ImapWorld, { isRaw, steps }: Conversation): Promise<void> {
  const { address, mailboxId } = await world.newAccount();
  const named = (bytes: Buffer): Buffer => Buffer.from(bytes.toString('latin1').replaceAll('$user', address), 'latin1');
  const talk = WireConversation.open(world.port);
  if (!isRaw) await selectInbox(talk, address);
  for (const step of steps) {
    if (step.kind === 'client') talk.write(named(step.bytes));
    else if (step.kind === 'closed') await talk.ended(step.at);
    else if (step.kind === 'server') await talk.expect(step.pattern, step.text, step.at);
    else if (step.kind === 'mail') await world.deliver(mailboxId, step.subject);
    else throw new Error(`no step of IMAP: ${step.at}`);
  }
  talk.finish();
  assert.deepEqual(world.complaints.splice(0), []);
}

async function selectInbox(talk: WireConversation, address: string): Promise<void> {
  talk.write(Buffer.from(`0 LOGIN ${address} secret\r\n00 SELECT INBOX\r\n`));
  for (let line = await talk.line('log-in'); line !== null; line = await talk.line('log-in')) {
    if (line.startsWith('00 OK')) return;
  }
  assert.fail('the server hung up');
}
