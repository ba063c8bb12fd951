/** Generates a mailbox of conversations that overlap in time. Threads have 1 to 8 messages of about 3 KB. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { benchAddress } from '../load/recipients.ts';
import { textPool } from '../load/realistic-mail.ts';
import type { RunningServer } from '../peers/server.ts';
import { runOn } from '../search/indexing.ts';
import type { Store } from '../search/mailboxes.ts';
import { Webmail } from './webmail.ts';

const threadSizes = [1, 5, 1, 2, 8, 1, 3, 1, 2, 6];
const openThreads = 20;
const firstMs = Date.UTC(2020, 0, 1);
const everyMs = 600_000;

/** It appears in no preview, and a search for the number does not find it. */
export const lastLineOf = (topic: number): string => `End of ${topic.toString(36)}.`;

/** Yields the messages in the order of their arrival. The structure is the same in every run. */
export function* threadedMail(count: number): Generator<{ receivedAt: Date; topic: number; text: string }> {
  const lines = textPool(1024 * 1024, 1_500).split('\r\n');
  let threads = 0;
  const newThread = () => ({ number: threads++, ids: [] as string[] });
  const open = Array.from({ length: openThreads }, newThread);
  for (let at = 0; at < count; at++) {
    const { number, ids } = open[at % openThreads]!;
    const [id, receivedAt] = [`<${at}@threads.example>`, new Date(firstMs + at * everyMs)];
    const firstLine = (at * 37) % (lines.length - 50);
    const header = [
      `Message-ID: ${id}`,
      `Date: ${receivedAt.toUTCString().replace('GMT', '+0000')}`,
      `From: "Sender ${at % 500}" <s${at % 500}@threads.example>`,
      `To: ${benchAddress(0)}`,
      `Subject: ${ids.length === 0 ? '' : 'Re: '}Topic ${number}`,
      ...(ids.length === 0 ? [] : [`In-Reply-To: ${ids.at(-1)}`, `References: ${ids.join('\r\n ')}`]),
      'Content-Type: text/plain; charset=UTF-8',
    ];
    const body = [...lines.slice(firstLine, firstLine + 45), lastLineOf(number)];
    yield { receivedAt, topic: number, text: [...header, '', ...body, ''].join('\r\n') };
    if (ids.push(id) === threadSizes[number % threadSizes.length]) open[at % openThreads] = newThread();
  }
}

/** Returns the path of a new mbox file. */
export function writeThreads({ root, messages }: Store): string {
  const mbox = join(root, 'threads.mbox');
  writeFileSync(mbox, '');
  for (const { receivedAt, text } of threadedMail(messages)) {
    const [weekday, day, month, year, time] = receivedAt.toUTCString().split(/,? /);
    writeFileSync(mbox, `From a@threads.example ${weekday} ${month} ${day} ${time} ${year}\r\n${text}\r\n`, {
      flag: 'a',
    });
  }
  return mbox;
}

/** Imports the file and removes it. Returns the id of the inbox, once all background work is done. */
export async function importThreads(server: RunningServer, mbox: string): Promise<string> {
  await runOn(server, 'mailbox', 'import', benchAddress(0), mbox, '--folder', 'INBOX', '--no-train');
  rmSync(mbox);
  await runOn(server, 'mailbox', 'index', benchAddress(0), '--wait');
  // A small mailbox is prepared only at its first use.
  const inboxId = await (await Webmail.signIn(server.httpPort!, benchAddress(0))).inboxId();
  await runOn(server, 'mailbox', 'index', benchAddress(0), '--wait');
  return inboxId;
}
