/**
 * Provides the facts for SORT and THREAD, and caches them per worker.
 *
 * The cache is bounded. Large requests run one at a time, because each holds the facts of all its messages.
 */
import { headerFacts } from '../../../../mail/header-facts.ts';
import { headerBytesMax } from '../../../../mail/header-fields.ts';
import type { Uid } from '../../../../user-data/mailbox/protocol.ts';
import { Refusal } from '../../dialogue.ts';
import type { MessageFacts } from '../../mirror/selected-folder.ts';
import { BlockCache, blockOf, type FolderContext, messagesAtOnce, unlessDamaged } from '../block-cache.ts';
import { OrderBlock, type OrderFacts } from '../../../../user-data/search/order-facts.ts';
import { runSteps, type Steps } from './steps.ts';

/** Messages in one request: their facts and the thread tree fit in half of the worker's heap. */
const messagesMax = 300_000;

export class OrderCache {
  readonly #blocks: BlockCache<OrderBlock>;
  /** Settles when the last large request in the queue has ended. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(bytesMax: number) {
    this.#blocks = new BlockCache(bytesMax, () => new OrderBlock(), withReferences);
  }

  /**
   * Runs `arrange` on the facts of these messages. Messages that were expunged meanwhile may be missing.
   * @param uids ascending
   * @throws {Refusal} `LIMIT`
   */
  async arrange<Result>(
    context: FolderContext,
    uids: readonly Uid[],
    arrange: (messages: readonly OrderFacts[]) => Steps<Result>,
  ): Promise<Result> {
    if (uids.length > messagesMax) {
      const problem = `Cannot sort or thread ${uids.length} messages: the limit is ${messagesMax}.`;
      throw new Refusal('LIMIT', `${problem} Narrow the search, or move older messages to another folder`);
    }
    const run = async (): Promise<Result> =>
      await runSteps(arrange(await this.#factsOf(context, uids)), () => context.rest());
    if (uids.length <= messagesAtOnce) return await run();
    const result = this.#queue.then(run);
    // The caller receives the failure; the queue keeps neither it nor the result.
    this.#queue = Promise.allSettled([result]).then(() => undefined);
    return await result;
  }

  async #factsOf(context: FolderContext, uids: readonly Uid[]): Promise<readonly OrderFacts[]> {
    const request = this.#blocks.begin();
    const messages: OrderFacts[] = [];
    for (let from = 0; from < uids.length; from += messagesAtOnce) {
      const some = uids.slice(from, from + messagesAtOnce);
      const numbers = some.map((uid) => context.folder.sequenceOf(uid));
      try {
        const blocks = await this.#blocks.open(context, request, numbers);
        for (const uid of some) {
          const facts = blocks.get(blockOf(uid))?.facts.get(uid);
          if (facts !== undefined) messages.push(facts);
        }
      } finally {
        this.#blocks.tidy();
      }
      await context.rest();
    }
    return messages;
  }
}

/** Rows written by earlier releases have no references: they come from the outline of the body, or from its header. */
function withReferences({ core, folder }: FolderContext, message: MessageFacts): Promise<MessageFacts> | null {
  if (message.header.referenceKeys !== undefined || message.body.sizeBytes === 0) return null;
  const read = async (bytesMax: number): Promise<MessageFacts> => {
    const length = Math.min(message.body.sizeBytes, bytesMax);
    const { facts, hasHeaderEnd } = headerFacts(await core.readBody(message.body.hash, { offset: 0, length }));
    const isComplete = hasHeaderEnd || length < bytesMax || bytesMax === headerBytesMax;
    return isComplete ? { ...message, header: facts } : await read(headerBytesMax);
  };
  return unlessDamaged(async () => {
    const referenceKeys = (await folder.outlineOf(message))?.referenceKeys;
    if (referenceKeys === undefined) return await read(usualHeaderBytes);
    return { ...message, header: { ...message.header, referenceKeys } };
  }, message);
}

const usualHeaderBytes = 16 * 1024;
