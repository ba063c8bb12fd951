/** Compares the calendars and the mail of all participants at rest. It reads them with the scenario's own parser. */
import assert from 'node:assert/strict';
import type { Operation } from '../../scenario.ts';
import { accounts, dee, isOutside, members, outsideGuest, rooms, team } from './cast.ts';
import {
  answerIn,
  attendeeOf,
  type Component,
  keyOf,
  type Occurrence,
  occurrencesOf,
  partsOf,
  uidOf,
  unanswered,
  utcText,
  valueOf,
} from './icalendar.ts';
import { answerFrom } from './itip.ts';
import { type Family, type GuestAct, type OrganiserAct, privateText, type State } from './state.ts';

/** What one participant has at rest. */
export interface Holding {
  readonly meetings: readonly Component[];
  /** The scheduling messages in their mail. */
  readonly messages: readonly Component[];
  /** All their calendars and mail. */
  readonly text: string;
}

const describe = ({ startMs, endMs, part }: Occurrence): string =>
  [utcText(startMs), utcText(endMs).slice(9), valueOf(part, 'SUMMARY'), valueOf(part, 'DESCRIPTION')]
    .join(' ')
    .replaceAll(/ +private-\S+/g, '')
    .trim();

const isSameTime = (a: Occurrence, b: Occurrence): boolean => a.startMs === b.startMs && a.endMs === b.endMs;

/** Mail that a client or an outside organiser sends to the group reaches all members, which the server cannot prevent. */
const isMailedToGroup = ({ hasGroup, hasClientMail, organiser }: Family): boolean =>
  hasGroup && (hasClientMail || isOutside(organiser));

export class Check {
  readonly #holdings: ReadonlyMap<string, Holding>;
  readonly #operations: ReadonlyMap<number, Operation>;
  readonly #state: State;

  constructor(holdings: ReadonlyMap<string, Holding>, history: readonly Operation[], state: State) {
    this.#holdings = holdings;
    this.#operations = new Map(history.map((each) => [each.number, each]));
    this.#state = state;
  }

  run(): void {
    this.#checkPrivateText();
    for (const room of rooms) this.#checkSingleBookings(room);
    for (const [number, family] of this.#state.families) {
      this.#checkNotLost(number, family);
      // A restore takes back no mail that has left, and sends none that was waiting.
      const isRestored = family.numbers.some((each) => this.#operations.get(each)!.isBeforeRestore);
      if (family.lacksClientMail || (isRestored && (family.hasClientMail || isOutside(family.organiser)))) continue;

      const isStillMailed = (guest: string): boolean =>
        members.includes(guest) && isMailedToGroup(family) && this.#wasRemoved(family, guest);
      const compared = isRestored ? accounts.filter((each) => each !== dee) : [...accounts, outsideGuest];
      const guests = compared.filter((each) => each !== family.organiser && !isStillMailed(each));
      for (const uid of this.#uidsOf(family)) {
        for (const room of rooms) this.#checkRoom(family, uid, room);
        for (const guest of guests) this.#checkDates(family, uid, guest);
        for (const guest of guests) this.#checkAnswers(family, uid, guest, isRestored);
        if (!isRestored) for (const guest of guests) this.#checkRemoved(uid, guest);
      }
    }
  }

  #uidsOf({ place }: Family): Set<string> {
    const all = [...this.#holdings.values()].flatMap(({ meetings }) => meetings);
    return new Set(all.filter((each) => partsOf(each).some((part) => valueOf(part, 'LOCATION') === place)).map(uidOf));
  }

  #datesOf(address: string, uid: string): Occurrence[] {
    const copies = this.#holdings
      .get(address)!
      .meetings.filter((each) => partsOf(each).length > 0 && uidOf(each) === uid);
    assert.ok(copies.length < 2, `A meeting is in a calendar twice: ${address} has ${uid}.`);
    return occurrencesOf(copies[0] ?? null);
  }

  /** A refused step can have made its first write. */
  #changesOf(uid: string): OrganiserAct[] {
    return this.#state.organiserActs.filter((act) => act.uid === uid);
  }

  #isCertain({ number }: { number: number }): boolean {
    return this.#operations.get(number)!.effect === 'certain';
  }

  #endOf({ number }: { number: number }): number {
    return this.#operations.get(number)!.endedMs;
  }

  #checkPrivateText(): void {
    for (const [address, { text }] of this.#holdings) {
      const own = privateText(address, 0).replace('0-end', '');
      const foreign = text.match(/private-\w+-\d+/g)?.find((each) => !each.startsWith(own));
      assert.ok(foreign === undefined, `Private text has reached another person: ${address} has "${foreign}".`);
    }
  }

  /** Two dates of one meeting may overlap. */
  #checkSingleBookings(room: string): void {
    const { meetings } = this.#holdings.get(room)!;
    const booked = meetings.flatMap((meeting) => occurrencesOf(meeting).map((date) => ({ ...date, meeting })));
    for (const one of booked) {
      const other = booked.find(
        (each) => each.meeting !== one.meeting && each.startMs < one.endMs && one.startMs < each.endMs,
      );
      if (other) assert.fail(`A room is booked twice: ${room} has ${describe(one)} and ${describe(other)}.`);
    }
  }

  #checkNotLost(number: number, { organiser, uids: [uid] }: Family): void {
    const mayBeGone = this.#changesOf(uid!).some(({ change }) =>
      /cancel|putAgain|deleteDate|end|split/.test(change.kind),
    );
    if (this.#isCertain({ number }) && !mayBeGone)
      assert.ok(this.#datesOf(organiser, uid!).length > 0, `The organiser has lost a meeting: ${uid}.`);
  }

  #checkRoom({ organiser }: Family, uid: string, room: string): void {
    const asked = this.#datesOf(organiser, uid).filter(({ part }) => attendeeOf(part, room));
    const accepted = asked.filter(({ part }) => answerIn(part, room) === 'ACCEPTED');
    const booked = this.#datesOf(room, uid);
    const report = (problem: string, date: Occurrence | undefined): void =>
      date && assert.fail(`${problem}: ${room} for ${uid} at ${describe(date)}.`);

    report(
      'A room is shown as accepted, but is not booked',
      accepted.find((date) => !booked.some((each) => isSameTime(each, date))),
    );
    report(
      'A room is booked, but not shown as accepted',
      booked.find((date) => !accepted.some((each) => isSameTime(each, date))),
    );
    report(
      'A room has not answered',
      asked.find(({ part }) => answerIn(part, room) === unanswered),
    );
  }

  #wasRemoved({ numbers }: Family, address: string): boolean {
    return this.#state.organiserActs.some(
      ({ number, change }) => numbers.includes(number) && change.kind === 'uninvite' && change.address === address,
    );
  }

  /** Null for a member of the group whom a removal may or may not have reached. */
  #isInvited(family: Family, { part }: Occurrence, guest: string): boolean | null {
    const isListed = attendeeOf(part, guest) !== undefined;
    if (!members.includes(guest) || !(isListed || attendeeOf(part, team))) return isListed;

    // A member who is invited to single dates by name gets only those.
    if (!isListed && this.#datesOf(family.organiser, valueOf(part, 'UID')).some((each) => attendeeOf(each.part, guest)))
      return null;

    // A cancellation that others mail to the group also reaches a member who stays invited by name.
    return (isListed ? isMailedToGroup(family) && this.#wasRemoved(family, team) : this.#wasRemoved(family, guest))
      ? null
      : true;
  }

  #actsOf(uid: string, guest: string): GuestAct[] {
    const mayHaveHappened = ({ number }: GuestAct): boolean => this.#operations.get(number)!.effect !== 'none';
    return this.#state.guestActs.filter((act) => act.uid === uid && act.guest === guest && mayHaveHappened(act));
  }

  #checkDates(family: Family, uid: string, guest: string): void {
    const planned = this.#datesOf(family.organiser, uid);
    const shown = this.#datesOf(guest, uid).map(describe);
    const hasDeleted = this.#actsOf(uid, guest).some(({ answer }) => answer === 'deleted');
    const problem = `A guest sees other meetings than the organiser: in ${uid}, ${guest}`;

    for (const date of planned) {
      const isInvited = this.#isInvited(family, date, guest);
      const at = isInvited === false ? -1 : shown.indexOf(describe(date));
      if (at >= 0) shown.splice(at, 1);
      else if (isInvited && !(hasDeleted && this.#mayBeDeleted(uid, guest, date)))
        assert.fail(`${problem} lacks ${describe(date)}, and has [${shown.slice(0, 3).join('; ')}].`);
    }
    assert.ok(shown.length === 0, `${problem} also has ${shown[0]}.`);
  }

  /** The page deletes the date that the guest has clicked even if it has just moved. */
  #mayBeDeleted(uid: string, guest: string, { key, startMs }: Occurrence): boolean {
    const isRacing = (act: GuestAct): boolean =>
      this.#operations.get(act.number)!.args.via === 'page' &&
      this.#changesOf(uid).some(({ change }) => change.kind === 'move');
    return this.#actsOf(uid, guest).some(
      (act) =>
        act.answer === 'deleted' &&
        ([...act.starts].some((each) => each[0] === key || each[1] === startMs) || isRacing(act)),
    );
  }

  /** True if the organiser may have withdrawn the invitation to that date, or reset the date. */
  #isDisturbed(uid: string, guest: string, { key }: Occurrence): boolean {
    return this.#changesOf(uid).some(({ change }) => {
      if (change.kind === 'uninvite') return [guest, team].includes(change.address) && [key, null].includes(change.key);
      if (change.kind === 'end' || change.kind === 'split') return key! >= change.key;
      if (change.kind === 'deleteDate' || change.kind === 'resetDate') return key === change.key;
      return change.kind === 'putAgain';
    });
  }

  /** Returns the guest's last act for a date, if it certainly happened, and the date has had its time ever since. */
  #standingAct(uid: string, guest: string, date: Occurrence, hasOverride: boolean): GuestAct | undefined {
    const acts = this.#actsOf(uid, guest);
    const last = acts.findLast(({ starts }) => starts.has(date.key));
    if (last === undefined || !this.#isCertain(last) || last.starts.get(date.key) !== date.startMs) return undefined;
    if (last.isFromMail && last.key === null && hasOverride) return undefined;

    const mayReplace = (act: GuestAct): boolean =>
      act.atMs > last.atMs
        ? act.atMs < this.#endOf(last) || (act.key === null && (last.answer !== 'deleted' || act.isFromMail))
        : act !== last && (this.#endOf(act) > last.atMs || !this.#isCertain(act));
    return acts.some(mayReplace) || this.#isDisturbed(uid, guest, date) ? undefined : last;
  }

  #checkAnswers(family: Family, uid: string, guest: string, isRestored: boolean): void {
    const { organiser } = family;
    const own = this.#datesOf(guest, uid);
    const versions = (this.#state.outsideVersions.get(uid) ?? []).filter((each) => each !== null);
    const replies = this.#holdings.get(organiser)!.messages.filter((each) => uidOf(each) === uid);

    for (const date of this.#datesOf(organiser, uid).filter((each) => this.#isInvited(family, each, guest))) {
      const where = `${guest} in ${uid} at ${describe(date)}`;
      const copy = own.find((each) => each.key === date.key && isSameTime(each, date));
      const given = copy === undefined ? 'DECLINED' : answerIn(copy.part, guest);
      const recorded = isOutside(organiser) ? answerFrom(replies, versions, guest, date) : answerIn(date.part, guest);

      const hasOverride = [date, copy].some((each) => each === undefined || keyOf(each.part) !== null);
      const act = isRestored ? undefined : this.#standingAct(uid, guest, date, hasOverride);
      if (act?.answer === 'deleted') assert.ok(copy === undefined, `A deleted date has come back: for ${where}.`);
      if (act !== undefined)
        assert.ok(
          recorded === act.answer.replace('deleted', 'DECLINED'),
          `An answer no longer stands: the organiser has ${recorded} for ${where}, after step ${act.number}.`,
        );

      // An outside guest keeps no answers here. An outside organiser forgets none, not even for a date that the guest has lost.
      const isKept = isOutside(organiser) && (given === unanswered || this.#isDisturbed(uid, guest, date));
      if (isOutside(guest) || isKept) continue;
      assert.ok(
        recorded === given,
        `The organiser has another answer than the guest: ${recorded}, not ${given}, for ${where}.`,
      );
    }
  }

  #checkRemoved(uid: string, guest: string): void {
    const changes = this.#changesOf(uid);
    const removal = changes.findLast(
      (act) =>
        act.change.kind === 'uninvite' &&
        act.change.address === guest &&
        act.change.key === null &&
        this.#isCertain(act),
    );
    if (removal === undefined) return;

    const isBack = ({ change, ...act }: OrganiserAct): boolean =>
      change.kind === 'invite' && [guest, team].includes(change.address) && this.#endOf(act) > removal.atMs;
    if (changes.some(isBack)) return;

    for (const { change, atMs } of changes) {
      if (change.kind !== 'write' || atMs < this.#endOf(removal)) continue;
      assert.ok(
        !this.#holdings.get(guest)!.text.includes(change.text),
        `A removed guest has got later text: ${guest} has "${change.text}" of ${uid}.`,
      );
    }
  }
}
