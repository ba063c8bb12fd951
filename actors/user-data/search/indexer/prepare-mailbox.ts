/**
 * Prepares one mailbox for JMAP and stores the summaries of its emails, in bounded steps.
 *
 * All progress is in the mailbox, so any node can continue after any command. An email whose body cannot be read gets no summary,
 * and JMAP then tries the body whenever it lists that email.
 */
import { errorData, OperationError } from '../../../../runtime/base/errors.ts';
import { InvariantError } from '../../../../runtime/base/invariant.ts';
import { openStored, usableStructure } from '../../../mail/mime/open-message.ts';
import { decodeOutline } from '../../../mail/mime/outline.ts';
import { readSummary, summaryOf } from '../../../mail/mime/summary.ts';
import { mailboxes, type Message, summariesPerCommandMax } from '../../mailbox/protocol.ts';
import type { IndexerCore, IndexOptions } from './index-rows.ts';

export interface PrepareOptions extends Pick<IndexOptions, 'pace' | 'mayRead'> {
  /** Each passes 100 to 200 messages. */
  readonly stepsMax: number;
  /** True treats a body that is unavailable for now, as in an outage of object storage, as unreadable. */
  readonly skipsUnavailable: boolean;
}

const asIndexer = { principal: { kind: 'node', id: 'indexer' } } as const;
/** Reads that start together share a round trip to the core. */
const groupMessagesMax = 16;
const groupBytesMax = 1024 * 1024;

/**
 * Returns true if nothing is left to do.
 * @throws {OperationError} any error of the core, or the transient one of a body after the other summaries of the step are stored
 */
export async function prepareMailbox(core: IndexerCore, mailboxId: string, options: PrepareOptions): Promise<boolean> {
  const ref = mailboxes.ref(mailboxId);
  const { emailBacklog } = await core.query(ref, { kind: 'indexState' }, asIndexer);
  if (emailBacklog === undefined) return true;
  let isReady = emailBacklog.unprepared === 0;
  const reader = new SummaryReader(core, mailboxId, options);
  for (let steps = 0; steps < options.stepsMax; steps++) {
    await options.pace?.();
    if (!isReady) {
      ({ isReady } = await core.ask(ref, { kind: 'prepareEmails' }, asIndexer));
      continue;
    }
    const { emails, upTo } = await core.query(
      ref,
      { kind: 'missingSummaries', limit: summariesPerCommandMax },
      asIndexer,
    );
    if (upTo === null) return true;
    const summaries = await reader.read(emails);
    const mustWait = reader.outage !== null && !options.skipsUnavailable;
    await core.ask(ref, { kind: 'putSummaries', summaries, upTo: mustWait ? 0 : upTo }, asIndexer);
    if (mustWait) throw reader.outage;
  }
  return false;
}

class SummaryReader {
  /** The first transient error. */
  outage: unknown = null;
  readonly #core: IndexerCore;
  readonly #mailboxId: string;
  readonly #options: PrepareOptions;

  constructor(core: IndexerCore, mailboxId: string, options: PrepareOptions) {
    this.#core = core;
    this.#mailboxId = mailboxId;
    this.#options = options;
  }

  async read(emails: readonly { readonly id: string; readonly message: Message }[]): Promise<[string, string][]> {
    const summaries: [id: string, summary: string][] = [];
    const groupMax = this.#options.mayRead ? 1 : groupMessagesMax;
    for (let at = 0; at < emails.length; ) {
      let bytes = 0;
      const group = emails
        .slice(at, at + groupMax)
        .filter(({ message }, index) => (bytes += message.sizeBytes) <= groupBytesMax || index === 0);
      at += group.length;
      await this.#options.pace?.();
      const texts = await Promise.all(group.map(({ message }) => this.#summaryOf(message)));
      for (const [index, text] of texts.entries()) if (text !== null) summaries.push([group[index]!.id, text]);
    }
    return summaries;
  }

  async #summaryOf(message: Message): Promise<string | null> {
    const { hash } = message.body;
    const needsOutline = this.outage !== null || usableStructure(message) === null;
    const outline = needsOutline
      ? await this.#core.query(mailboxes.ref(this.#mailboxId), { kind: 'bodyOutline', hash }, asIndexer)
      : null;
    // Each further read from the bucket could take a full timeout.
    if ((this.outage !== null && outline !== null) || (await this.#options.mayRead?.(hash)) === false) return null;
    const core: Pick<IndexerCore, 'readBody'> = {
      readBody: (body, range) => this.#core.readBody(body, range, 'background'),
    };
    try {
      if (outline === null) return await readSummary(core, message);
      // The summary must not rely on an envelope that the row lacks.
      return await summaryOf(await openStored(core, { ...message, structure: decodeOutline(outline).structure }), null);
    } catch (error) {
      const { code, transient } = errorData(error);
      if (error instanceof InvariantError || code === 'stopping') throw error;
      if (error instanceof OperationError && transient) this.outage ??= error;
      return null;
    }
  }
}
