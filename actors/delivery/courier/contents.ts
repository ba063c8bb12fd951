/**
 * Reads ahead the contents of the messages that a dialogue holds.
 *
 * Small bodies are fetched together, because each request to the core costs a round trip between threads.
 */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Job } from '../delivery-domain/protocol.ts';
import { type MailContent, openAsciiContent, openContent } from './mail-content.ts';

interface Entry {
  readonly whole: Promise<MailContent | null>;
  /** Once it is here. */
  content: MailContent | null;
}

export class Contents {
  readonly #core: CoreApi;
  readonly #pieceBytes: number;
  readonly #unreadable: (job: Job, error: unknown) => void;
  readonly #entries = new Map<string, Entry>();

  constructor(core: CoreApi, pieceBytes: number, unreadable: (job: Job, error: unknown) => void) {
    this.#core = core;
    this.#pieceBytes = pieceBytes;
    this.#unreadable = unreadable;
  }

  /** Begins to read it. */
  load(job: Job): Promise<MailContent | null> {
    const known = this.#entries.get(job.attemptId);
    if (known !== undefined) return known.whole;
    // Whatever the reason: the attempt's result says that the stored mail could not be read, and it is tried again.
    const whole = openContent(this.#core, job, this.#pieceBytes).catch((error: unknown) => {
      this.#unreadable(job, error);
      return null;
    });
    const entry: Entry = { whole, content: null };
    this.#entries.set(job.attemptId, entry);
    void whole.then((content) => {
      entry.content = content;
    });
    return whole;
  }

  /** Reads the next of these mails where that is not begun, and with it as many behind it as are small together. */
  loadAhead(jobs: readonly Job[]): void {
    const [next] = jobs;
    if (next === undefined || this.#entries.has(next.attemptId)) return;
    let bytes = 0;
    for (const job of jobs) {
      bytes += job.body.sizeBytes;
      if (job !== next && bytes > this.#pieceBytes) return;
      void this.load(job).then((content) => {
        // Not yet its turn: what could not be read now may be there then.
        if (content === null) this.drop(job);
      });
    }
  }

  /** For a server without SMTPUTF8: the message with an ASCII header if it has one. Null when it cannot be read. */
  async inAscii(job: Job, content: MailContent, nowMs: number): Promise<MailContent | null> {
    try {
      return (await openAsciiContent(this.#core, job, this.#pieceBytes, nowMs)) ?? content;
    } catch (error) {
      this.#unreadable(job, error);
      return null;
    }
  }

  /** If it is here already. */
  ready(job: Job): MailContent | null {
    return this.#entries.get(job.attemptId)?.content ?? null;
  }

  drop(job: Job): void {
    this.#entries.delete(job.attemptId);
  }
}
