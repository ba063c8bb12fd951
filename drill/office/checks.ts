/** Tracks which messages have arrived, and checks the whole cluster against the model. */
import { mapBounded } from '../../runtime/base/map-bounded.ts';
import { listQuarantine } from './admin.ts';
import {
  admit,
  checkBcc,
  checkFolders,
  checkHold,
  checkLeaver,
  nameOf,
  readLeaver,
  readNewMail,
} from './mailbox-checks.ts';
import { missingField, numberIn } from './mails.ts';
import { type Copy, facts, type Mail, mailboxOf, quarantined } from './model.ts';
import { remoteDomain } from './stage.ts';
import type { Mailbox, Workplace } from './workplace.ts';

const mailboxesAtOnceMax = 8;

/** A shared mailbox comes last, because it is read in the session of a person. */
async function visit(mailboxes: readonly Mailbox[], read: (mailbox: Mailbox) => Promise<void>): Promise<void> {
  const personal = mailboxes.filter(({ kind }) => kind !== 'shared');
  await mapBounded(personal, mailboxesAtOnceMax, read);
  for (const mailbox of mailboxes) if (mailbox.kind === 'shared') await read(mailbox);
}

export class Checks {
  readonly #place: Workplace;
  /** The messages that have not been seen wherever they must be. */
  readonly #awaited = new Set<Mail>();
  #knownMails = 0;
  #sinkRead = 0;
  /** The messages that each outside address got more than once. */
  readonly #repeats = new Map<string, number[]>();
  /** `NUMBER MAILBOX` of each entry at the last listing. */
  #quarantine = new Set<string>();

  constructor(place: Workplace) {
    this.#place = place;
  }

  /** Returns the slots that still lack a message, for the outcome that is closest to what has been seen. */
  #missing(mail: Mail): string[] {
    const { model } = this.#place;
    const has = (slot: string, folder: string): boolean =>
      model.copiesIn(slot).has(mail.number) ||
      (folder === quarantined && this.#quarantine.has(`${mail.number} ${slot}`));
    const lacks = model
      .outcomes(mail)
      .map((outcome) => [...outcome].filter((each) => !has(...each)).map(([slot]) => slot));
    return lacks.sort((a, b) => a.length - b.length)[0]!;
  }

  /** Notes which messages have arrived, so that later changes no longer widen their outcomes. Returns what is still missing. */
  noteArrivals(): Pick<Copy, 'mail' | 'slot'>[] {
    const { model } = this.#place;
    this.#readSink();
    for (; this.#knownMails < model.mails.length; this.#knownMails++) this.#awaited.add(model.mails[this.#knownMails]!);
    for (const mail of model.mails) if (mail.released.size > 0 && mail.arrivedMs === Infinity) this.#awaited.add(mail);
    return [...this.#awaited].flatMap((mail) => {
      const slots = this.#missing(mail);
      if (slots.length === 0 && mail.state !== 'sending') {
        mail.arrivedMs = model.nowMs();
        this.#awaited.delete(mail);
      }
      return slots.map((slot) => ({ mail, slot }));
    });
  }

  #readSink(): void {
    const place = this.#place;
    const { outbound } = place.stage;
    for (; this.#sinkRead < outbound.length; this.#sinkRead++) {
      const { to, header } = outbound[this.#sinkRead]!;
      const mail = place.model.mails[numberIn(header) ?? -1];
      if (mail === undefined) continue;
      for (const slot of to) {
        if (place.model.copiesIn(slot).has(mail.number))
          this.#repeats.set(slot, [...(this.#repeats.get(slot) ?? []), mail.number]);
        const copy = admit(place, mail, slot, 'INBOX', '');
        const field = missingField(mail, header);
        if (field !== undefined) place.report('lost', nameOf(copy), `lacks the field "${field}"`);
        checkBcc(place, copy, header);
      }
    }
  }

  /** Reads the new mail of the mailboxes that still lack some. */
  async fetchMissing(): Promise<void> {
    await this.#readQuarantine();
    await this.#fetchFrom(() => true);
  }

  /**
   * Reads what no user reads: the quarantine, the archive and the mailboxes of leavers. It may run while the users work. Otherwise a
   * message to one of them would count as on its way until the next check, and each change of a group would double its outcomes.
   */
  async fetchUnattended(): Promise<void> {
    const place = this.#place;
    this.#quarantine = new Set((await listQuarantine(place)).map(({ number, mailbox }) => `${number} ${mailbox}`));
    await this.#fetchFrom(({ kind, state, isBusy }) => kind === 'archive' || (state === 'left' && !isBusy));
  }

  async #fetchFrom(isWanted: (mailbox: Mailbox) => boolean): Promise<void> {
    const place = this.#place;
    const names = new Set(this.noteArrivals().map(({ slot }) => mailboxOf(slot)));
    await visit([...place.mailboxes.values()], async (mailbox) => {
      if (!names.has(mailbox.name) || !isWanted(mailbox)) return;
      if (mailbox.state === 'left') await readLeaver(place, mailbox);
      else await place.asOwner(mailbox, async (views) => readNewMail(place, mailbox, await views.imap()));
    });
  }

  async #readQuarantine(): Promise<void> {
    const place = this.#place;
    const entries = new Set<string>();
    for (const { number, mailbox: slot } of await listQuarantine(place)) {
      const mail = place.model.mails[number ?? -1];
      if (mail === undefined) continue;
      if (entries.has(`${number} ${slot}`))
        place.report('doubled', nameOf({ mail, slot }), 'is in the quarantine twice');
      else if (mail.released.has(slot))
        place.report('doubled', nameOf({ mail, slot }), 'is in the quarantine after its release');
      else if (!place.model.foldersFor(mail, slot).includes(quarantined))
        place.report('wrong', nameOf({ mail, slot }), 'is in the quarantine without a rule');
      entries.add(`${number} ${slot}`);
    }
    this.#quarantine = entries;
  }

  /** A remote server may get a message again for each attempt in the in-doubt ledger. */
  async checkRepeats(): Promise<void> {
    const place = this.#place;
    this.#readSink();
    const doubts: string[] = [];
    let after: unknown = null;
    do {
      const request = { domain: remoteDomain, after };
      const page: { rows: { recipients: string[] }[]; next: unknown } = await place.admin('queue-in-doubt', request);
      doubts.push(...page.rows.flatMap(({ recipients }) => recipients));
      after = page.next;
    } while (after !== null);
    for (const [address, numbers] of this.#repeats) {
      const allowed = doubts.filter((each) => each === address).length;
      if (numbers.length > allowed)
        place.report(
          'doubled',
          `Mail to ${address}`,
          `came again (${numbers.join(', ')}), with ${allowed} attempts in doubt`,
        );
    }
  }

  /** Call it when the in-doubt ledger has expired. */
  forgetRepeats(): void {
    this.#repeats.clear();
  }

  /** @param isThorough see `checkFolders`; it gets the position of the mailbox */
  async run(isThorough: (position: number) => boolean): Promise<void> {
    const place = this.#place;
    const mailboxes = [...place.mailboxes.values()];
    await visit(mailboxes, async (mailbox) => {
      if (mailbox.state === 'left') await readLeaver(place, mailbox);
      else
        await place.asOwner(mailbox, (views) =>
          checkFolders(place, mailbox, views, isThorough(mailboxes.indexOf(mailbox))),
        );
      if (place.model.latest(facts.hold(mailbox.name))) await checkHold(place, mailbox);
    });
    const leavers = [...place.mailboxes.values()].filter(({ state }) => state === 'left');
    for (const leaver of leavers.slice(-1))
      await Promise.all(place.stage.nodes().map((node) => checkLeaver(place, leaver, node)));
    await this.#readQuarantine();
    this.noteArrivals();
    for (const mail of place.model.mails)
      for (const slot of this.#missing(mail))
        place.report('lost', nameOf({ mail, slot }), 'was accepted, and is not there');
    this.#awaited.clear();
    await this.checkRepeats();
  }
}
