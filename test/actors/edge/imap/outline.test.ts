/** Messages whose row has no structure and whose body is in object storage. `test/peers/s3/` has the same with a real server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headerFacts } from '../../../../actors/mail/header-facts.ts';
import { bodyOutline } from '../../../../actors/mail/mime/outline.ts';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { ImapWorld } from '../../../support/imap-world.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';

const bodies = [
  'From: eve@example.net\r\nMessage-ID: <1@x>\r\nSubject: question\r\nContent-Type: text/html\r\n\r\ntext\r\n',
  'From: bob@example.net\r\nIn-Reply-To: <1@x>\r\nSubject: answer\r\n\r\ntext\r\n',
].map((text) => Buffer.from(text));

/** Delivers as an early release did: without a structure and without references. */
async function oldMailbox(world: ImapWorld): Promise<string> {
  const { address, mailboxId } = await world.newAccount();
  for (const [index, bytes] of bodies.entries()) {
    const body = { hash: bodyHash(bytes), sizeBytes: bytes.length };
    const { referenceKeys: _, ...header } = headerFacts(bytes).facts;
    const message = { ...sampleMail(), body, header, structure: null };
    const recipient = sampleRecipient({ mailboxId, fingerprint: String(index) });
    await world.core.ask(mailboxes.ref(mailboxId), { kind: 'deliver', message, recipient } as const, {
      principal: { kind: 'operator', id: 'test' },
      bodies: [{ hash: body.hash, bytes: new Uint8Array(bytes) }],
    });
  }
  return address;
}

const commands = ['FETCH 1:2 (ENVELOPE BODYSTRUCTURE)', 'SEARCH FROM bob', 'THREAD REFERENCES UTF-8 ALL'];

async function answersOf(change: (core: CoreApi) => void): Promise<string[]> {
  const world = await ImapWorld.start();
  try {
    const client = await world.client(await oldMailbox(world));
    await client.ask('SELECT INBOX');
    change(world.admin.context.core);
    const answers: string[] = [];
    for (const command of commands) answers.push(await client.ask(command));
    client.hangUp();
    return answers;
  } finally {
    await world.stop();
  }
}

void test('old messages get the same answers from their outline, from their body, and from an older leader', async (t) => {
  const answerOutlines = (core: CoreApi, answer: (hash: string) => Promise<unknown>): void => {
    const query = core.query.bind(core);
    t.mock.method(core, 'query', (...args: Parameters<typeof query>) => {
      const asked = args[1] as { kind: string; hash: string };
      return asked.kind === 'bodyOutline' ? answer(asked.hash) : query(...args);
    });
  };
  const local = await answersOf(() => undefined);
  assert.match(local.join(''), /"question".*"html".*\* SEARCH 2\r\n.*\* THREAD \(1 2\)/is);
  const tiered = await answersOf((core) => {
    t.mock.method(core, 'readBody', () => Promise.reject(tryLater('objectStoreDown', 'It is down.')));
    answerOutlines(core, (hash) => Promise.resolve(bodyOutline(bodies.find((bytes) => bodyHash(bytes) === hash)!)));
  });
  assert.deepEqual(tiered, local);
  const older = await answersOf((core) =>
    answerOutlines(core, () => Promise.reject(refused('unknownCommand', 'Old.'))),
  );
  assert.deepEqual(older, local);
});
