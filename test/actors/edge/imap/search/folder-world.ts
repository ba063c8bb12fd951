/** A selected INBOX with given messages, for tests that ask one question after another. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { ImapWorld } from '../../../../support/imap-world.ts';

export interface TestFolder {
  readonly world: ImapWorld;
  readonly mailboxId: string;
  /** The responses without the tagged OK and the last line end. Commands and responses have one character per byte. */
  readonly ask: (command: string) => Promise<string>;
  /** @param message one character per byte, with LF line ends */
  readonly append: (message: string, arrival?: string) => Promise<void>;
}

export const utf8 = (text: string): string => Buffer.from(text).toString('latin1');
export const literal = (bytes: string): string => `{${bytes.length}+}\r\n${bytes}`;

export async function folderWith(t: TestContext, messages: readonly string[]): Promise<TestFolder> {
  const world = await ImapWorld.start();
  const { address, mailboxId } = await world.newAccount();
  const client = await world.client(address);
  t.after(async () => {
    client.hangUp();
    await world.stop();
    assert.deepEqual(world.complaints, []);
  });
  const ask = async (command: string): Promise<string> => {
    client.write(Buffer.from(`t ${command}\r\n`, 'latin1'));
    return (await client.until(/t (?:OK|NO|BAD)/)).replace(/^t OK.*\r\n/m, '').trimEnd();
  };
  const append = async (message: string, arrival?: string): Promise<void> => {
    const date = arrival === undefined ? '' : `"${arrival}" `;
    assert.doesNotMatch(await ask(`APPEND INBOX ${date}${literal(message.replaceAll('\n', '\r\n'))}`), /^t /m);
  };
  for (const message of messages) await append(message);
  await ask('SELECT INBOX');
  return { world, mailboxId, ask, append };
}
