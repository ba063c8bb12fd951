/** A mailbox on a bench, with its indexer and with faults to turn on. */
import { type MailboxCommand, mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { textsPrefix } from '../../../../actors/user-data/mailbox/rows.ts';
import { indexMailbox, type IndexOptions } from '../../../../actors/user-data/search/indexer/index-mailbox.ts';
import { decodeText } from '../../../../actors/user-data/search/message-text.ts';
import { Dice } from '../../../../library/simulator/random.ts';
import type { ActorRef } from '../../../../runtime/actor/actor.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { BenchCore } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { appendCommand, plainSegment } from '../../../support/indexed-mail.ts';

export class IndexedMailbox extends BenchCore {
  readonly box = this.bench(mailboxes.ref('box'));
  readonly clock = new FakeClock();
  readonly random = new Dice('indexer');
  /** Bodies in a bucket that does not answer. */
  readonly unreachable = new Set<string>();
  /** The commands and the reads of the last call. */
  commands: MailboxCommand[] = [];
  bodyReads = 0;
  isFull = false;
  commandsMax = Infinity;

  constructor(count: number) {
    super();
    this.box.ask({ kind: 'create', accountId: 'ann', quotaBytes: 0 });
    for (let left = count; left > 0; left--) this.append();
  }

  /** By default, the message with UID 7 has the word `word7x`. */
  append(source = `Subject: hello\r\n\r\nword${this.bodies.size + 1}x\r\n`): string {
    const command = appendCommand(Buffer.from(source), 'INBOX', 5_000);
    this.bodies.set(command.message.body.hash, Buffer.from(source));
    this.box.ask(command);
    return command.message.body.hash;
  }

  expunge(...uids: number[]): void {
    this.box.nowMs = this.clock.nowMs();
    this.box.ask({ kind: 'expunge', folderId: 1, uids });
  }

  index(options: Partial<IndexOptions> = {}) {
    this.commands = [];
    this.bodyReads = 0;
    this.calls.length = 0;
    return indexMailbox(this, 'box', { clock: this.clock, random: this.random, keepTextBytesMin: 0, ...options });
  }

  /** Returns the numbers of the words in all rows of segments and kept text. */
  storedWords(): number[] {
    const chunks = Map.groupBy(this.box.rows<Uint8Array>('x', 's'), ({ key }) => key[2]);
    const segments = [...chunks.values()].map((rows) => plainSegment(Buffer.concat(rows.map(({ value }) => value))));
    const words = JSON.stringify([segments, this.texts()]).match(/(?<=word)\d+(?=x)/g);
    return [...new Set(words)].map(Number).sort((a, b) => a - b);
  }

  texts() {
    return this.box.rows<Uint8Array>(...textsPrefix).map(({ value }) => decodeText(value)!);
  }

  override async ask(ref: ActorRef, command: { readonly kind: string }): Promise<never> {
    if (this.isFull && ['stageSegment', 'commitIndex'].includes(command.kind)) throw tryLater('storageFull', 'Full.');
    if (this.commands.push(command as MailboxCommand) > this.commandsMax) throw tryLater('stopping', 'Stopped.');
    return await super.ask(ref, command);
  }

  override async query(ref: ActorRef, query: { readonly kind: string; readonly hash?: string }): Promise<never> {
    return this.unreachable.has(query.hash ?? '') ? (new Uint8Array(1) as never) : await super.query(ref, query);
  }

  override async readBody(hash: string, { offset, length } = { offset: 0, length: Infinity }): Promise<Uint8Array> {
    this.bodyReads++;
    if (this.unreachable.has(hash)) throw tryLater('objectStoreDown', 'No answer.');
    return (await super.readBody(hash)).subarray(offset, offset + length);
  }
}
