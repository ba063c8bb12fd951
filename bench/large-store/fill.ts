/**
 * Fills a store once, so that later runs can copy it.
 *
 * Mail is imported, which costs less than SMTP, and in such small batches that the mailboxes are interleaved in the file.
 * The same size always gives the same sequence of mailboxes and message sizes.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ImportHead, mailboxImport } from '../../actors/admin/mailboxes/mailbox/mailbox-transfer.ts';
import { encodeFrameHead } from '../../actors/mail/message-frames.ts';
import { allFinished, until } from '../../drill/harness/wait.ts';
import { errorData } from '../../runtime/base/errors.ts';
import { AdminClient } from '../../runtime/cli/admin-client.ts';
import { textPool } from '../load/realistic-mail.ts';
import { benchAddress, benchAddresses } from '../load/recipients.ts';
import { attachmentLinesOf, base64LineBytes, pickByWeight, spread, textBytesOf } from '../load/size-mix.ts';
import { addDomain, importAccounts, setPassword } from '../peers/ringpost-accounts.ts';
import { ringpostCli } from '../peers/ringpost-cli.ts';
import { type NodePlace, StoreNode } from './node.ts';

/** Mailbox n gets a share in proportion to 1/n, so the first has 28 % of the mail. */
export const mailboxCount = 20;
/** The first mailboxes have a password. */
export const readerCount = 5;
/** One message in 101 has this word in its text. */
export const rareWord = 'quarterlyforecast';

const batchesAtOnce = 16;
const head: ImportHead = { folder: 'INBOX', flags: [], dateMs: null, occurrence: 0 };

export type StoreSize =
  { readonly mix: 'mixed'; readonly bytes: number } | { readonly mix: 'small'; readonly messages: number };

export interface StoredMail {
  messages: number;
  bytes: number;
}

export const storeName = (size: StoreSize): string =>
  size.mix === 'small' ? `small-${size.messages}` : `mixed-${Math.round(size.bytes / 1e6)}MB`;

/** Fills node n1 in the folder, unless an earlier run has completed that. */
export async function fillOnce(
  place: NodePlace,
  size: StoreSize,
  progress: (text: string) => void,
): Promise<StoredMail> {
  const record = join(place.folder, 'filled.json');
  if (existsSync(record)) return JSON.parse(readFileSync(record, 'utf8')) as StoredMail;

  rmSync(place.folder, { recursive: true, force: true });
  mkdirSync(place.folder, { recursive: true });
  const node = await StoreNode.at(place, 'n1');
  await ringpostCli(['store', 'keygen', node.keyFile]);
  const withoutIndex = ['--set', 'search.index=off', '--set', 'jmap.enabled=false'];
  await node.create('init', '--set', 'mailbox.quotaBytes=0', ...(size.mix === 'small' ? withoutIndex : []));
  await node.start();
  let stored: StoredMail;
  try {
    stored = await fill(node, size, progress);
  } finally {
    await node.stop();
  }
  writeFileSync(record, JSON.stringify(stored));
  return stored;
}

async function fill(node: StoreNode, size: StoreSize, progress: (text: string) => void): Promise<StoredMail> {
  await addDomain(node.socketPath);
  await importAccounts(node.socketPath, 0, mailboxCount);
  for (const address of benchAddresses(readerCount)) await setPassword(node.socketPath, address);

  const mail = new MailSource(size);
  const client = new AdminClient(node.dataDir);
  const work = async (): Promise<void> => {
    while (!mail.isComplete) {
      const { address, frames } = mail.batch();
      await until('a batch is imported', () => importBatch(client, address, frames), 600_000, 1000);
    }
  };
  const { stored } = mail;
  const report = (): void => progress(`stored ${stored.messages} messages, ${Math.round(stored.bytes / 1e6)} MB`);
  const reporter = setInterval(report, 30_000);
  try {
    await allFinished(Array.from({ length: batchesAtOnce }, work));
  } finally {
    clearInterval(reporter);
    client.close();
  }

  if (size.mix === 'mixed') {
    progress('waiting for the search index');
    for (const address of benchAddresses(mailboxCount)) await node.run('mailbox', 'index', address, '--wait');
  }
  return stored;
}

/** Returns false after a transient error. Repeating the batch creates no duplicates. */
async function importBatch(client: AdminClient, address: string, frames: Buffer): Promise<boolean> {
  const { outcomes } = await client
    .upload(mailboxImport, { address }, frames)
    .catch((error: unknown) => ({ outcomes: [errorData(error)] }));
  const errors = outcomes.flatMap((outcome) => (typeof outcome === 'string' ? [] : [outcome]));
  const permanent = errors.find((error) => !error.transient);
  if (permanent !== undefined) throw new Error(`A message was not imported: ${permanent.text}`);
  return errors.length === 0;
}

const mailboxWeights = Array.from({ length: mailboxCount }, (_, index) => 1 / (index + 1));

class MailSource {
  readonly stored: StoredMail = { messages: 0, bytes: 0 };
  readonly #size: StoreSize;
  readonly #text = textPool(16 * 2 ** 20, 10_000);
  /** Far larger than the window of a compressor, so that attachments that are cut from it look unrelated. */
  readonly #base64 = Buffer.from(randomBytes(96e6).toString('base64').replace(/.{76}/g, '$&\r\n'), 'latin1');
  #batches = 0;

  constructor(size: StoreSize) {
    this.#size = size;
  }

  get isComplete(): boolean {
    const size = this.#size;
    return size.mix === 'small' ? this.stored.messages >= size.messages : this.stored.bytes >= size.bytes;
  }

  batch(): { address: string; frames: Buffer } {
    const address = benchAddress(pickByWeight(mailboxWeights, spread(this.#batches++, 2)));
    const frames: Uint8Array[] = [];
    for (let left = this.#size.mix === 'small' ? 16 : 1; left > 0 && !this.isComplete; left--) {
      const parts = this.#message(this.stored.messages++, address);
      const bytes = parts.reduce((sum, part) => sum + part.length, 0);
      frames.push(encodeFrameHead(head, bytes), ...parts);
      this.stored.bytes += bytes;
    }
    return { address, frames: Buffer.concat(frames) };
  }

  #message(number: number, address: string): Buffer[] {
    const isSmall = this.#size.mix === 'small';
    const textBytes = isSmall ? Math.round(500 * 6 ** spread(number, 3)) : textBytesOf(number);
    const start = randomInt(this.#text.length - textBytes);
    const words = this.#text.slice(start, start + textBytes).trim();
    const header =
      `Message-ID: <${number}.${start}@load.example>\r\nFrom: <sender${number % 500}@load.example>\r\nTo: <${address}>\r\n` +
      `Subject: ${words.slice(0, 40).replace(/\s+/g, ' ')}\r\nDate: Thu, 1 Jan 2026 12:00:00 +0000\r\nMIME-Version: 1.0\r\n`;
    const text = `Content-Type: text/plain\r\n\r\n${words} ${number % 101 === 0 ? rareWord : ''}\r\n`;
    const lines = attachmentLinesOf(number);
    if (isSmall || lines === 0) return [Buffer.from(header + text, 'latin1')];

    const firstLine = randomInt(Math.floor(this.#base64.length / base64LineBytes) - lines);
    const opening =
      `${header}Content-Type: multipart/mixed; boundary="=_part"\r\n\r\n--=_part\r\n${text}` +
      '--=_part\r\nContent-Type: image/jpeg\r\nContent-Transfer-Encoding: base64\r\n\r\n';
    return [
      Buffer.from(opening, 'latin1'),
      this.#base64.subarray(firstLine * base64LineBytes, (firstLine + lines) * base64LineBytes),
      Buffer.from('--=_part--\r\n'),
    ];
  }
}
