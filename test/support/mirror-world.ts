/** A mailbox on a bench with a worker's mirror in front of it, and clients that believe only what they are told. */
import assert from 'node:assert/strict';
import { Mirrors } from '../../actors/edge/imap/mirror/mirrors.ts';
import type { SelectedFolder } from '../../actors/edge/imap/mirror/selected-folder.ts';
import type { MailboxQuery, ModSeq, Uid } from '../../actors/user-data/mailbox/protocol.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { FakeClock } from './fake-clock.ts';
import { MailboxBench } from './mailbox-bench.ts';

export interface KnownMessage {
  readonly uid: Uid;
  flags: string;
}

export class MirrorWorld {
  readonly box: MailboxBench;
  readonly clock = new FakeClock();
  readonly core: Pick<CoreApi, 'query' | 'subscribe'>;
  /** Changes that one page of the feed has at most. */
  pageMax = 1_000;
  queries = 0;
  /** Runs before each query is answered: what happens meanwhile. */
  beforeQuery: (query: MailboxQuery) => void = () => undefined;
  readonly #listeners = new Map<string, (value: unknown) => void>();

  constructor(box = new MailboxBench()) {
    this.box = box;
    const query = async (_ref: unknown, asked: MailboxQuery): Promise<unknown> => {
      await Promise.resolve();
      this.queries++;
      this.beforeQuery(asked);
      return this.box.query(asked.kind === 'feed' ? { ...asked, limit: this.pageMax } : asked);
    };
    this.core = {
      query: query as CoreApi['query'],
      subscribe: (topic, listener) => {
        this.#listeners.set(topic, listener);
        return () => void this.#listeners.delete(topic);
      },
    };
  }

  openMirrors(): Mirrors {
    return new Mirrors(this);
  }

  /** Topics that somebody follows. */
  get followed(): readonly string[] {
    return [...this.#listeners.keys()];
  }

  publishNews(): void {
    for (const listener of this.#listeners.values()) listener(true);
  }

  /** What is there, read anew. */
  truth(folderName: string): readonly KnownMessage[] {
    const { folderId } = this.box.folder(folderName);
    return this.box.messages(folderId).map(({ uid, flags }) => ({ uid, flags: flags.join(' ') }));
  }
}

/** A mail client: it keeps the list of RFC 9051 §7.5.1 by the untagged answers alone. */
export class ToldClient {
  readonly folder: SelectedFolder;
  readonly messages: KnownMessage[] = [];

  constructor(folder: SelectedFolder) {
    this.folder = folder;
    for (let number = 1; number <= folder.messages; number++) this.messages.push(this.#fetch(number));
  }

  refresh(mayExpunge: boolean): void {
    const before = this.messages.length;
    const { expunged, vanished, exists, flags } = this.folder.refresh({ mayExpunge });
    if (!mayExpunge) assert.deepEqual(expunged, []);
    const gone = expunged.map((number) => this.messages.splice(number - 1, 1)[0]!.uid);
    assert.deepEqual(gone.reverse(), vanished);
    assert.equal(before - expunged.length, this.messages.length);
    for (const number of flags) assert.ok(number <= this.messages.length, 'flags are told of known messages');
    while (this.messages.length < (exists ?? 0)) {
      this.messages.push(this.#fetch(this.messages.length + 1));
    }
    for (const number of flags) this.messages[number - 1] = this.#fetch(number);
    assert.equal(this.messages.length, this.folder.messages);
  }

  /** QRESYNC: what it knew, brought up to date by VANISHED (EARLIER) and the changes since. */
  async resume(known: readonly KnownMessage[], modSeq: ModSeq): Promise<readonly KnownMessage[]> {
    const { folder } = this;
    const vanished = await folder.vanishedSince(modSeq, null);
    const kept = known.filter(({ uid }) => !vanished.some(([from, to]) => from <= uid && uid <= to));
    const byUid = new Map(kept.map((message) => [message.uid, message]));
    for (const number of folder.changedSince(modSeq)) byUid.set(folder.uidAt(number), this.#fetch(number));
    return [...byUid.values()].sort((a, b) => a.uid - b.uid);
  }

  #fetch(number: number): KnownMessage {
    return { uid: this.folder.uidAt(number), flags: this.folder.flagsAt(number).join(' ') };
  }
}
