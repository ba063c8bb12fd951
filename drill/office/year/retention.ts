/** Mail gets old: policies delete it, deleted mail and the quarantine expire, and legal holds preserve it for a while. */
import { dayMs } from '../../../runtime/base/durations.ts';
import { listQuarantine } from '../admin.ts';
import { discover } from '../mailbox-checks.ts';
import { type Copy, facts } from '../model.ts';
import type { Mailbox, Workplace } from '../workplace.ts';
import { type Activity, mailKeptMs, monthMs, type Year } from './activity.ts';

const trashKeptMs = 20 * dayMs;
const holdsMax = 2;
/** An eDiscovery search is expensive, so only these are searched for deleted mail. */
const watchedMailboxesMax = 2;

/** A month is longer than `heldMail.retention`, so this applies with or without a policy. */
export async function expireQuarantine(place: Workplace): Promise<void> {
  place.model.expiredBelow = place.model.mails.length;
  await place.expectSoon('The quarantine', async () => {
    const { length } = await listQuarantine(place);
    return length === 0 ? null : `still has ${length} messages after a month`;
  });
}

export class Retention implements Activity {
  readonly #year: Year;
  /** The month in which each copy entered its folder. */
  readonly #entries = new Map<Copy, { readonly month: number; readonly folder: string; readonly moves: number }>();
  readonly #counts = { 'messages deleted by age': 0, 'deleted messages erased': 0, 'expired in the quarantine': 0 };
  /** What the last check saw, and the next month must erase. */
  #due = { deleted: 0, quarantined: 0 };
  #watched: readonly Mailbox[] = [];
  /** The oldest hold is first. */
  #held: Mailbox[] = [];

  constructor(year: Year) {
    this.#year = year;
  }

  async setUp(): Promise<void> {
    const { place } = this.#year;
    await place.admin('retention-set', { use: 'all', deleteAfterMs: mailKeptMs });
    await place.admin('retention-set', { use: 'trash', deleteAfterMs: trashKeptMs });
    this.#held = place.people().filter(({ name }) => place.model.latest(facts.hold(name)));
  }

  async begin(): Promise<void> {
    const { place, month } = this.#year;
    const isErased = await place.expectSoon('Deleted mail', async () => {
      const kept = await this.#countDeleted();
      return kept === 0 ? null : `is still kept after a month: ${kept} messages`;
    });
    if (isErased) this.#counts['deleted messages erased'] += this.#due.deleted;
    this.#counts['expired in the quarantine'] += this.#due.quarantined;

    this.#deleteOldInModel();
    // Deletion pauses after a step of the clock, until an admin has looked at it.
    await place.admin('retention-resume', {});
    await place.expectSoon(`The retention sweep of month ${month}`, async () => {
      const { sweptMs } = await place.admin<{ sweptMs: number | null }>('retention-list', {});
      return sweptMs !== null && sweptMs > this.#year.nowMs() - dayMs ? null : 'has not ended';
    });
  }

  /**
   * A hold lasts two months, so that it meets deletions by age. A joiner has no old mail to preserve, so each quarter holds the same
   * kinds of people: two who stay all year, then one from a directory.
   */
  async work(): Promise<void> {
    const { place, admin, month } = this.#year;
    const kind = month % 3 === 0 ? 'directory' : 'local';
    const next = place.random.pick(place.people().filter((each) => each.kind === kind && !this.#held.includes(each)));
    this.#held.push(next);
    const ended = this.#held
      .splice(0, this.#held.length - holdsMax)
      .filter(({ name }) => place.model.latest(facts.hold(name)));
    await Promise.all([next, ...ended].map((person) => admin.toggleHold(person)));
  }

  async check(): Promise<void> {
    const { place, month } = this.#year;
    for (const copy of this.#liveCopies()) {
      const now = { month, folder: copy.folders[0]!, moves: copy.moves };
      const before = this.#entries.get(copy);
      if (before?.folder !== now.folder || before.moves !== now.moves) this.#entries.set(copy, now);
    }

    const lastDeletionMs = ({ name }: Mailbox): number =>
      Math.max(0, ...place.model.copiesOf(name).map(({ deletedMs }) => deletedMs ?? 0));
    const unheld = place.people().filter((person) => !this.#held.includes(person));
    this.#watched = unheld.sort((a, b) => lastDeletionMs(b) - lastDeletionMs(a)).slice(0, watchedMailboxesMax);
    this.#due = { deleted: await this.#countDeleted(), quarantined: (await listQuarantine(place)).length };
  }

  counts(): Readonly<Record<string, number>> {
    return this.#counts;
  }

  /** The next comparison finds each message that the cluster has deleted too early, or not at all. */
  #deleteOldInModel(): void {
    const { place, month } = this.#year;
    for (const copy of this.#liveCopies()) {
      const entry = this.#entries.get(copy);
      if (entry === undefined) continue;
      if ((month - entry.month) * monthMs < (entry.folder === 'Trash' ? trashKeptMs : mailKeptMs)) continue;

      copy.folders = [null];
      copy.deletedMs = place.model.nowMs();
      this.#counts['messages deleted by age']++;
    }
  }

  #liveCopies(): Copy[] {
    const { model, mailboxes } = this.#year.place;
    return [...mailboxes.keys()].flatMap((name) => model.copiesOf(name)).filter(({ folders }) => folders[0] !== null);
  }

  async #countDeleted(): Promise<number> {
    const { place } = this.#year;
    const hits = await Promise.all(this.#watched.map((mailbox) => discover(place, mailbox)));
    return hits.flat().filter(({ state }) => state === 'deleted').length;
  }
}
