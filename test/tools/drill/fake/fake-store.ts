/**
 * Where the stand-ins keep addresses and mails: a directory that several processes may write at once.
 *
 * Promises: a kill at any instant leaves a mail there or not, and a resend mends the latter. For that, one append is all that
 * makes a mail known, and resends are told by who reads: a mark "seen" beside it would outlive a mail that was never written.
 * Leaves to others: power loss, which no drill brings about.
 */
import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface FakeMail {
  readonly boxes: readonly string[];
  readonly messageId: string;
  readonly bytes: Buffer;
}

interface Kept {
  readonly boxes: readonly string[];
  readonly messageId: string;
  readonly file: string;
}

/** Ends a whole line. JSON has no raw tab. */
const lineEnd = '\t';

export class FakeStore {
  readonly directory: string;
  readonly #keepsResends: boolean;

  /** @param keepsResends wrong on purpose: a mail is there as often as it came */
  constructor(directory: string, { keepsResends = false } = {}) {
    this.directory = directory;
    this.#keepsResends = keepsResends;
    mkdirSync(directory, { recursive: true });
  }

  addAddress(address: string, box: string): void {
    this.append('book', [address, box]);
  }

  boxOf(address: string): string | undefined {
    return new Map(this.lines<[string, string]>('book')).get(address);
  }

  keep({ boxes, messageId, bytes }: FakeMail): void {
    // A file of its own each time: a resend that is cut off must not spoil the body of the first.
    const file = randomUUID();
    writeFileSync(join(this.directory, file), bytes);
    this.append('mails', { boxes, messageId, file } satisfies Kept);
  }

  list(box: string): { uid: number; messageId: string }[] {
    return this.#mailsOf(box).map(({ messageId }, i) => ({ uid: i + 1, messageId }));
  }

  /** @throws {Error} when there is no such mail */
  body(box: string, uid: number): Buffer {
    const kept = this.#mailsOf(box)[uid - 1];
    if (kept === undefined) throw new Error(`${box} has no mail ${uid}`);
    return readFileSync(join(this.directory, kept.file));
  }

  /** The line break goes first, so that what a kill left of the line before does not take this one along. */
  append(name: string, value: unknown): void {
    appendFileSync(join(this.directory, name), `\n${JSON.stringify(value)}${lineEnd}`);
  }

  lines<T>(name: string): T[] {
    const path = join(this.directory, name);
    const all = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
    return all.filter((line) => line.endsWith(lineEnd)).map((line) => JSON.parse(line) as T);
  }

  #mailsOf(box: string): Kept[] {
    const all = this.lines<Kept>('mails').filter(({ boxes }) => boxes.includes(box));
    if (this.#keepsResends) return all;
    return [...Map.groupBy(all, ({ messageId }) => messageId).values()].map(([first]) => first!);
  }
}
