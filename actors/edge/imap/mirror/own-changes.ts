/**
 * Sends the commands that change the selected folder, and updates the mirror from their answers, so that it need not read the feed.
 *
 * Each change takes one MODSEQ. If the mailbox has advanced by exactly the changes that the answer lists, nothing else has happened
 * since the mirror was read. In any other case, such as new mail, a retry or an older leader, the answer is not used.
 */
import type { AskOptions } from '../../../../runtime/actor/actor.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { combineFlags, normaliseFlags } from '../../../user-data/mailbox/flag-names.ts';
import { type MailboxAnswers, mailboxes, type MessageCommand, type Uid } from '../../../user-data/mailbox/protocol.ts';
import type { KnownChange, MailboxMirror } from '../../../user-data/mirror/mailbox-mirror.ts';

type Command<Kind> = MessageCommand & { readonly kind: Kind };
type Flags = readonly string[];

export class OwnChanges {
  /** True if the mirror has everything that was committed up to the last command. */
  isMirrored = false;
  readonly #mirror: MailboxMirror;
  readonly #core: Pick<CoreApi, 'ask'>;
  readonly #options: AskOptions;

  constructor(mirror: MailboxMirror, core: Pick<CoreApi, 'ask'>, options: AskOptions) {
    this.#mirror = mirror;
    this.#core = core;
    this.#options = options;
  }

  async setFlags(command: Command<'setFlags'>): Promise<MailboxAnswers['setFlags']> {
    const { mailboxId, modSeq } = this.#mirror;
    const answer = await this.#core.ask(mailboxes.ref(mailboxId), command, this.#options);

    this.isMirrored =
      command.rights === undefined && this.#mirror.canAdvance(modSeq, answer.changed.length, answer.modSeq);
    if (!this.isMirrored) return answer;

    const given = normaliseFlags(command.flags);
    // Most messages share a few lists of flags.
    const results = new Map<Flags, Flags>();
    const changes = answer.changed.map((uid): KnownChange => {
      const before = this.#flagsOf(command.folderId, uid);
      if (!results.has(before)) results.set(before, combineFlags(before, command.mode, given) ?? before);
      return [command.folderId, uid, results.get(before)!];
    });
    this.#mirror.advance(changes);
    return answer;
  }

  async transfer(command: Command<'copy' | 'move'>): Promise<MailboxAnswers['move']> {
    const { kind, folderId, toFolderId, rights } = command;
    const { mailboxId, modSeq } = this.#mirror;
    const answer = await this.#core.ask(mailboxes.ref(mailboxId), command, this.#options);

    const count = answer.pairs.length * (kind === 'move' ? 2 : 1);
    const isPlain = rights === undefined && folderId !== toFolderId;
    this.isMirrored = isPlain && this.#mirror.canAdvance(modSeq, count, answer.modSeq);
    if (!this.isMirrored) return answer;

    const changes: KnownChange[] = [];
    for (const [uid, newUid] of answer.pairs) {
      if (kind === 'move') changes.push([folderId, uid, null]);
      changes.push([toFolderId, newUid, this.#flagsOf(folderId, uid)]);
    }
    this.#mirror.advance(changes);
    return answer;
  }

  async expunge(command: Command<'expunge'>): Promise<void> {
    const { mailboxId, modSeq } = this.#mirror;
    const answer = await this.#core.ask(mailboxes.ref(mailboxId), command, this.#options);

    this.isMirrored = this.#mirror.canAdvance(modSeq, answer.removed.length, answer.modSeq);
    if (this.isMirrored) this.#mirror.advance(answer.removed.map((uid) => [command.folderId, uid, null]));
  }

  #flagsOf(folderId: number, uid: Uid): Flags {
    const { messages } = this.#mirror.folder(folderId);
    return messages.sets.at(messages.flags[messages.indexOf(uid)]!);
  }
}
