/** Fills a node with mail that compresses like real mail, and saves the same mail as files. */
import { randomBytes, randomInt } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeFrameHead } from '../../actors/admin/mailbox/message-frames.ts';
import { type ImportHead, mailboxImport } from '../../actors/admin/mailbox/mailbox-transfer.ts';
import { AdminClient } from '../../runtime/cli/admin-client.ts';
import { textPool } from './realistic-mail.ts';
import { benchAddress } from './recipients.ts';

const batchBytes = 2 * 1024 * 1024;
const batchesAtOnce = 3;
/** Far larger than the window of a compressor, so that messages rarely share text within it. */
const textPoolBytes = 16 * 1024 * 1024;
const head: ImportHead = { folder: 'INBOX', flags: [], dateMs: null, occurrence: 0 };

export class MailCorpus {
  readonly #directory: string;
  readonly #accounts: number;
  readonly #text = textPool(textPoolBytes, 10_000);
  #batches = 0;
  messages = 0;
  sizeBytes = 0;

  /** @param directory receives a folder for each account, with a file for each message */
  constructor(directory: string, accounts: number) {
    this.#directory = directory;
    this.#accounts = accounts;
  }

  /** Adds at least `bytes` of mail. @throws {Error} when the node does not import a message */
  async add(nodeDirectory: string, bytes: number): Promise<void> {
    const node = new AdminClient(nodeDirectory);
    const untilBytes = this.sizeBytes + bytes;
    const work = async (): Promise<void> => {
      while (this.sizeBytes < untilBytes) {
        const address = benchAddress(this.#batches++ % this.#accounts);
        const frames = this.#batch(address, Math.min(untilBytes, this.sizeBytes + batchBytes));
        const { outcomes } = await node.upload(mailboxImport, { address }, frames);
        const failed = outcomes.find((outcome) => outcome !== 'imported');
        if (failed !== undefined) throw new Error(`A message was not imported: ${JSON.stringify(failed)}`);
      }
    };
    await Promise.all(Array.from({ length: batchesAtOnce }, work)).finally(() => node.close());
  }

  #batch(address: string, untilBytes: number): Buffer {
    const folder = join(this.#directory, address);
    mkdirSync(folder, { recursive: true });
    const frames: Uint8Array[] = [];
    while (this.sizeBytes < untilBytes) {
      const message = this.#message(++this.messages, address);
      writeFileSync(join(folder, String(this.messages)), message);
      frames.push(encodeFrameHead(head, message.length), message);
      this.sizeBytes += message.length;
    }
    return Buffer.concat(frames);
  }

  #message(number: number, address: string): Buffer {
    const textBytes = randomInt(2_000, 20_000);
    const start = randomInt(this.#text.length - textBytes);
    const lines = [
      `Message-ID: <${randomBytes(12).toString('hex')}@load.example>`,
      `From: <sender${number % 500}@load.example>`,
      `To: <${address}>`,
      `Subject: Message ${number}`,
      'Date: Thu, 1 Jan 2026 12:00:00 +0000',
      'MIME-Version: 1.0',
      'Content-Type: multipart/mixed; boundary="=_part"',
      '',
      '--=_part',
      'Content-Type: text/plain',
      '',
      this.#text.slice(start, start + textBytes).trim(),
    ];
    if (number % 5 === 0) {
      lines.push('--=_part', 'Content-Type: application/octet-stream', 'Content-Transfer-Encoding: base64', '');
      const encoded = randomBytes(randomInt(10_000, 300_000)).toString('base64');
      for (let at = 0; at < encoded.length; at += 76) lines.push(encoded.slice(at, at + 76));
    }
    return Buffer.from([...lines, '--=_part--', ''].join('\r\n'), 'latin1');
  }
}
