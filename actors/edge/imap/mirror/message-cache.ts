/**
 * Caches recently read messages without their bodies. Clients request the same ones repeatedly, and they never change.
 *
 * Memory is bounded. The least recently read folder is evicted first.
 */
import { LruCache } from '../../../../runtime/base/lru-cache.ts';
import type { FolderId, Uid } from '../../../user-data/mailbox/protocol.ts';
import type { MessageFacts } from './selected-folder.ts';

export interface KnownMessages {
  get(uid: Uid): MessageFacts | undefined;
  keep(messages: readonly MessageFacts[]): void;
}

interface FolderMemory {
  readonly messages: Map<Uid, MessageFacts>;
  bytes: number;
}

/** Of a message beside its own lines and its structure, about. */
const restBytes = 1_000;

const bytesOf = ({ prefix, structure }: MessageFacts): number => restBytes + prefix.length + (structure?.length ?? 0);

export class MessageCache {
  readonly #bytesMax: number;
  readonly #folders: LruCache<string, FolderMemory>;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#folders = new LruCache(bytesMax, { weigh: ({ bytes }) => bytes });
  }

  of(mailboxId: string, folderId: FolderId): KnownMessages {
    const name = `${mailboxId} ${folderId}`;
    return {
      get: (uid) => this.#folders.peek(name)?.messages.get(uid),
      keep: (messages) => this.#keep(name, messages),
    };
  }

  #keep(name: string, messages: readonly MessageFacts[]): void {
    const own = this.#folders.get(name) ?? { messages: new Map<Uid, MessageFacts>(), bytes: 0 };
    for (const message of messages) {
      const before = own.messages.get(message.uid);
      if (before !== undefined) {
        own.bytes -= bytesOf(before);
        own.messages.delete(message.uid);
      }

      const bytes = bytesOf(message);
      if (own.bytes + bytes > this.#bytesMax) continue;
      own.messages.set(message.uid, message);
      own.bytes += bytes;
    }
    if (own.bytes > 0) this.#folders.set(name, own);
  }
}
