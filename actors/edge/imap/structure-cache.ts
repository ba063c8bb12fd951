/**
 * Completes the structure of messages whose row has no usable one, or one without header fields.
 *
 * Results equal those from a row. They are cached, and also stored in the row, so that a body is normally read for this only once.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { readAll } from '../../mail/mime/open-message.ts';
import {
  isUsable,
  lacksListedFields,
  packedLengthMax,
  type PackedStructure,
  packStructure,
  unpackStructure,
} from '../../mail/mime/packed.ts';
import { structureOf } from '../../mail/mime/read-structure.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import type { MessageFacts, SelectedFolder } from './mirror/selected-folder.ts';

type Core = Pick<CoreApi, 'readBody' | 'ask'>;
type Folder = Pick<SelectedFolder, 'outlineOf' | 'remember' | 'mailboxId' | 'folderId'>;

const keptBytesMax = 12 * 1024 * 1024;
/** No client waits for these commands. Beyond this number, a later FETCH stores the structures. */
const savesMax = 16;
const principal = { kind: 'node', id: 'imap' } as const;

export class StructureCache {
  readonly #core: Core;
  /** By the hash of the body: its recipients share it. */
  readonly #kept = new LruCache<string, PackedStructure>(scaledToMemory(keptBytesMax), {
    weigh: ({ length }) => length + 200,
  });
  #saves = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Null: it has to be `read`. */
  known({ structure, body }: MessageFacts, withFields: boolean): PackedStructure | null {
    return usable(structure, withFields) ?? usable(this.#kept.get(body.hash), withFields);
  }

  /**
   * Takes the structure of a body in object storage from its outline, and computes that of any other.
   * @throws {OperationError} `bodyMissing`, `bodyDamaged`, or a transient error
   */
  async read(message: MessageFacts, withFields: boolean, folder: Folder, user: string): Promise<PackedStructure> {
    const known = this.known(message, false);
    const outlined = (await folder.outlineOf(message, known !== null))?.structure;
    const partial = known ?? usable(outlined, false);
    const packed = usable(outlined, withFields) ?? (await this.#compute(message, partial, user));
    this.#kept.set(message.body.hash, packed);
    return packed;
  }

  /** Stores what `read` has found for these messages. A full disk or an older leader refuses that, which is harmless. */
  save(folder: Folder, messages: readonly MessageFacts[]): void {
    const { mailboxId, folderId } = folder;
    const unsaved = messages.flatMap((message) => {
      const structure = this.#kept.peek(message.body.hash) ?? '';
      const isBetter = structure.length > (message.structure?.length ?? 0) && structure.length <= packedLengthMax;
      return isBetter ? [{ message, structure }] : [];
    });
    if (unsaved.length === 0 || this.#saves >= savesMax) return;

    const uids = unsaved.map(({ message }) => message.uid);
    const structures = unsaved.map(({ message, structure }) => [message.body.hash, structure] as const);
    const command = { kind: 'putStructures', folderId, uids, structures } as const;
    this.#saves++;
    void this.#core
      .ask(mailboxes.ref(mailboxId), command, { principal })
      .then(() => folder.remember(unsaved.map(({ message, structure }) => ({ ...message, structure }))))
      .catch((error: unknown) => {
        if (!(error instanceof OperationError)) throw error;
      })
      .finally(() => this.#saves--);
  }

  /** @param partial a structure without header fields, which makes the header the only part to read */
  async #compute({ body }: MessageFacts, partial: PackedStructure | null, user: string): Promise<PackedStructure> {
    const structure = partial === null ? null : unpackStructure(partial);
    const start = { hash: body.hash, sizeBytes: structure?.root.contentFrom ?? body.sizeBytes };
    const bytes = await readAll({ readBody: (hash, range) => this.#core.readBody(hash, range, user) }, start);
    return packStructure(structure ?? structureOf(bytes), bytes);
  }
}

const usable = (packed: PackedStructure | null | undefined, withFields: boolean): PackedStructure | null =>
  packed != null && isUsable(packed) && !(withFields && lacksListedFields(packed)) ? packed : null;
