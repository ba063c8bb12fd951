/** The IMAP commands of a user's day. Each step is timed, and its result is checked afterwards. */
import { randomBytes } from 'node:crypto';
import type { ImapClient } from '../../drill/harness/imap-client.ts';

export const stepGroups = ['read', 'bulk', 'save'] as const;
/** The size of the SpamAssassin corpus. With fewer messages, every step shrinks in proportion. */
export const fullMessages = 6_046;

const headerFields = 'From To Cc Subject Date Message-ID References Content-Type Reply-To X-Priority';
const pieceBytes = 64 * 1024;
const fetched = /^\* \d+ FETCH /gm;
const expunged = /^\* \d+ EXPUNGE\r/gm;

type Command = string | readonly [command: string, literal: Buffer];

const numbersBelow = (length: number): number[] => Array.from({ length }, (_, at) => at);

export class Day {
  /** By the name of the step. */
  readonly timesMs = new Map<string, number>();
  readonly #client: ImapClient;
  readonly #messages: number;
  readonly #round: number;

  /** @param messages the size of INBOX, in which all mail has been read */
  constructor(client: ImapClient, messages: number, round: number) {
    this.#client = client;
    this.#messages = messages;
    this.#round = round;
  }

  async read(): Promise<void> {
    const folders = numbersBelow(this.#scaled(100));
    if (this.#round === 0) for (const at of folders) await this.#client.run(`CREATE f${at}`);
    const statuses = folders.map((at) => `STATUS f${at} (MESSAGES UNSEEN UIDNEXT)`);
    await this.#time(`STATUS of ${folders.length} folders`, statuses, /^\* STATUS /gm);

    await this.#client.run('SELECT INBOX');
    for (const [name, items] of Object.entries({
      headers: `(FLAGS RFC822.SIZE BODY.PEEK[HEADER.FIELDS (${headerFields})])`,
      structures: '(ENVELOPE BODYSTRUCTURE)',
      bodies: 'BODY.PEEK[]',
    }))
      await this.#time(`all ${name}`, [`UID FETCH 1:* ${items}`], fetched, this.#messages);

    const spread = (count: number): number[] =>
      numbersBelow(this.#scaled(count)).map((at) => ((at * 17 + this.#round) % this.#messages) + 1);
    const opens = spread(300).map((number) => `FETCH ${number} BODY.PEEK[]`);
    await this.#time(`open ${opens.length}`, opens, fetched);
    const stores = spread(200).map((number) => `STORE ${number} +FLAGS (\\Flagged)`);
    await this.#time(`flag ${stores.length}`, stores);
  }

  async bulk(): Promise<void> {
    const count = this.#scaled(3_000);
    const copies = `copies${this.#round}`;
    const moved = `moved${this.#round}`;
    for (const command of [`CREATE ${copies}`, `CREATE ${moved}`, 'SELECT INBOX']) await this.#client.run(command);
    await this.#time(`copy ${count}`, [`COPY 1:${count} ${copies}`]);

    await this.#client.run(`SELECT ${copies}`);
    await this.#time(`mark ${count}`, ['STORE 1:* -FLAGS.SILENT (\\Seen)']);
    await this.#time(`move ${count}`, [`MOVE 1:* ${moved}`], expunged, count);

    await this.#client.run(`SELECT ${moved}`);
    await this.#time(`delete ${count}`, ['STORE 1:* +FLAGS.SILENT (\\Deleted)', 'EXPUNGE'], expunged, count);
  }

  async save(): Promise<void> {
    const folder = `saved${this.#round}`;
    await this.#client.run(`CREATE ${folder}`);
    const small = numbersBelow(this.#scaled(100)).map((): Command => [`APPEND ${folder}`, withPhoto(50_000)]);
    await this.#time(`save ${small.length} of 70 KB`, small);

    const megabytes = this.#scaled(20);
    await this.#time(`save ${megabytes} MB`, [[`APPEND ${folder}`, withPhoto(0.75 * megabytes * 2 ** 20)]]);

    await this.#client.run(`SELECT ${folder}`);
    const fetch = `FETCH ${small.length + 1} BODY.PEEK`;
    await this.#time(`fetch ${megabytes} MB`, [`${fetch}[]`], /^--b--/gm);
    const pieces = numbersBelow(16 * megabytes).map((at) => `${fetch}[2]<${at * pieceBytes}.${pieceBytes}>`);
    await this.#time(`${megabytes} MB in 64 KB pieces`, pieces, /\{65536\}/g);
  }

  #scaled(count: number): number {
    return Math.ceil(count * Math.min(1, this.#messages / fullMessages));
  }

  /** @throws {Error} if the responses do not have `expected` matches of the pattern */
  async #time(name: string, commands: readonly Command[], pattern?: RegExp, expected = commands.length): Promise<void> {
    const answers = [];
    for (const command of commands)
      answers.push(await (typeof command === 'string' ? this.#client.run(command) : this.#client.run(...command)));
    const totalMs = answers.reduce((sum, { ms }) => sum + ms, 0);
    this.timesMs.set(name, totalMs);

    if (pattern === undefined) return;
    const found = answers.flatMap((answer) => answer.text().match(pattern) ?? []).length;
    if (found !== expected) throw new Error(`The step "${name}" got ${found} of ${expected} responses.`);
  }
}

function withPhoto(photoBytes: number): Buffer {
  const lines = [
    'From: sender@load.example',
    'Subject: Photo',
    'MIME-Version: 1.0',
    'Content-Type: multipart/mixed; boundary=b\r\n',
    '--b\r\n\r\nSee the photo.',
    '--b\r\nContent-Type: image/jpeg\r\nContent-Transfer-Encoding: base64\r\n',
    randomBytes(photoBytes)
      .toString('base64')
      .match(/.{1,76}/g)!
      .join('\r\n'),
    '--b--\r\n',
  ];
  return Buffer.from(lines.join('\r\n'));
}
