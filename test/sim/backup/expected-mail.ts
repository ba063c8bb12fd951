/**
 * What the mailboxes of a restored backup must contain, according to the replies that clients got.
 *
 * The cut lies somewhere between the start of the backup and the return of `begin`. Each state that a message had in that window is
 * allowed. A mailbox has one client, so its window closes when the command that was running at the end has been answered.
 */
import type { Folder, Message } from '../../../actors/user-data/mailbox/protocol.ts';
import type { SentMail } from '../oracle/mail-ledger.ts';
import { flagText, type Place } from '../oracle/mailbox-ledger.ts';
import type { SimWorld } from '../world/sim-world.ts';

interface Allowed {
  readonly mail: SentMail;
  /** Null if no client knew its UID when the backup began, or if a move had no answer. */
  places: Set<string> | null;
  readonly flags: Set<string>;
  mayBeGone: boolean;
}

const placeName = ({ folderId, uid }: Place): string => `${folderId}:${uid}`;

export class ExpectedMail {
  readonly #world: SimWorld;
  /** By mailbox, the messages that were accepted before the backup began. */
  readonly #allowed = new Map<string, Allowed[]>();
  readonly #closed = new Set<string>();
  #isCutMade = false;

  constructor(world: SimWorld) {
    this.#world = world;
    for (const mail of world.oracle.mails.all) {
      if (mail.outcome !== 'accepted') continue;
      for (const mailboxId of mail.mailboxIds) {
        const places = world.oracle.box(mailboxId).copyOf(mail).at === null ? null : new Set<string>();
        const allowed = this.#allowed.get(mailboxId) ?? [];
        allowed.push({ mail, places, flags: new Set(), mayBeGone: false });
        this.#allowed.set(mailboxId, allowed);
      }
    }
    for (const mailboxId of this.#allowed.keys()) this.#sample(mailboxId);
    world.mailboxWatchers.push((mailboxId) => this.#sample(mailboxId));
  }

  cutIsMade(): void {
    this.#isCutMade = true;
  }

  /** Returns the first thing that is wrong with a restored mailbox, or null. */
  whatIsWrong(mailboxId: string, folders: readonly Folder[], messages: readonly Message[]): string | null {
    const byHash = Map.groupBy(messages, ({ body }) => body.hash);
    for (const [hash, copies] of byHash) {
      const mail = this.#world.oracle.mails.of(hash);
      if (mail?.mailboxIds.includes(mailboxId) !== true) return 'it has a message that was not sent to it';
      if (copies.length > 1) return `mail ${mail.number} is restored ${copies.length} times`;
    }
    for (const { mail, places, flags, mayBeGone } of this.#allowed.get(mailboxId) ?? []) {
      const [message] = byHash.get(mail.body.hash) ?? [];
      if (message === undefined) {
        if (mayBeGone) continue;
        return `mail ${mail.number} was accepted before the backup and is not restored`;
      }
      if (places?.has(placeName(message)) === false) {
        return `mail ${mail.number} is restored at ${placeName(message)}, not at ${[...places].join(' or ')}`;
      }
      if (!flags.has(flagText(message.flags))) {
        return `mail ${mail.number} is restored with the flags (${flagText(message.flags)})`;
      }
      this.#world.count('messages compared');
    }
    return wrongCounter(folders, messages);
  }

  #sample(mailboxId: string): void {
    if (this.#closed.has(mailboxId)) return;
    if (this.#isCutMade) this.#closed.add(mailboxId);
    const ledger = this.#world.oracle.box(mailboxId);
    for (const allowed of this.#allowed.get(mailboxId) ?? []) {
      const { at, state, flags } = ledger.copyOf(allowed.mail);
      if (state === 'moving' || state === 'going') allowed.places = null;
      if (state === 'going' || state === 'gone') allowed.mayBeGone = true;
      if (at !== null) allowed.places?.add(placeName(at));
      for (const each of flags) allowed.flags.add(each);
    }
  }
}

function wrongCounter(folders: readonly Folder[], messages: readonly Message[]): string | null {
  for (const folder of folders) {
    const own = messages.filter(({ folderId }) => folderId === folder.folderId);
    const recount = {
      messages: own.length,
      unseen: own.filter(({ flags }) => !flags.includes('\\Seen')).length,
      sizeBytes: own.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    };
    for (const name of ['messages', 'unseen', 'sizeBytes'] as const) {
      if (folder[name] !== recount[name]) {
        return `the counter ${name} of ${folder.name} is ${folder[name]}, and a recount gives ${recount[name]}`;
      }
    }
    if (own.some(({ uid }) => uid >= folder.uidNext)) return `a UID of ${folder.name} is not below UIDNEXT`;
  }
  return null;
}
