/**
 * People join, leave and return, and their addresses pass to others. Each provider has a team, which repeats every quarter:
 *
 * 1. A person joins, and another is renamed. The leavers of the last quarter are removed first, and the joiner gets a freed address.
 * 2. One person goes on leave, and two are deleted.
 * 3. The first returns. A successor gets the address of a leaver whose mailbox still exists.
 */
import { allFinished, pause } from '../../harness/wait.ts';
import { SeededRandom } from '../../seeded-random.ts';
import { everyone, secondDomain } from '../admin.ts';
import { JmapView } from '../clients.ts';
import { checkLeaver, readNewMail } from '../mailbox-checks.ts';
import { facts, sharedMailbox, spreadMs } from '../model.ts';
import { domain } from '../stage.ts';
import type { Mailbox } from '../workplace.ts';
import type { Activity, Year } from './activity.ts';
import { ldapProvider, type Provider, scimProvider } from './providers.ts';

const counted = ['joined', 'renamed', 'left', 'returned', 'addresses reused'] as const;

export function staff(year: Year): Activity {
  const teams: Team[] = [];
  return {
    async setUp() {
      // The first person of the directory keeps its group from being empty.
      const synced = year.place
        .people()
        .filter(({ kind }) => kind === 'directory')
        .slice(1);
      const provisioned = new Team(year, await scimProvider(year), [], new SeededRandom(year.stage.seed + 4));
      teams.push(new Team(year, ldapProvider(year), synced, new SeededRandom(year.stage.seed + 5)), provisioned);
      await allFinished([provisioned.hire(), provisioned.hire()]);
    },
    async begin() {
      await allFinished(teams.map((team) => team.change()));
      await pause(spreadMs);
    },
    async check() {
      await allFinished(teams.map((team) => team.checkLockOuts()));
    },
    counts: () => Object.fromEntries(teams.flatMap((team) => team.counts())),
  };
}

class Team {
  readonly #year: Year;
  readonly #provider: Provider;
  readonly #random: SeededRandom;
  /** All who have ever been in the team. */
  readonly #people: Mailbox[];
  readonly #events: (typeof counted)[number][] = [];
  #onLeave: { readonly person: Mailbox; readonly paused: readonly string[] } | null = null;
  #leavers: Mailbox[] = [];
  /** Logins that have ended this month, with the address that they had. */
  #ended: Mailbox[] = [];

  constructor(year: Year, provider: Provider, people: Mailbox[], random: SeededRandom) {
    this.#year = year;
    this.#provider = provider;
    this.#people = people;
    this.#random = random;
  }

  async change(): Promise<void> {
    const active = this.#people.filter(({ state }) => state === 'active');
    const [first, ...others] = this.#random.pickSome(active, 3) as [Mailbox, ...Mailbox[]];
    this.#ended = [];

    if (this.#year.month % 3 === 1) {
      for (const leaver of this.#leavers) await this.#remove(leaver);
      await this.#join(this.#leavers[1]);
      await this.#rename(first);
    } else if (this.#year.month % 3 === 2) {
      this.#onLeave = { person: first, paused: this.#year.admin.pausedBySuspension(first) };
      await this.#suspend(first, () => this.#provider.setActive(first, false));
      this.#leavers = others;
      for (const leaver of others) await this.#suspend(leaver, () => this.#provider.delete(leaver));
    } else {
      await this.#return();
      await this.#join(this.#leavers[0]);
    }
  }

  async hire(address?: string): Promise<Mailbox> {
    const { admin } = this.#year;
    const name = `${this.#provider.name.toLowerCase()}${this.#people.length + 1}`;
    const person = admin.newMailbox(name, domain, 'directory', address);
    this.#people.push(person);

    await this.#provider.add(person);
    await admin.equip(person, person);
    // SCIM sets no password.
    if (this.#provider.name === 'SCIM') person.password = person.token;
    return person;
  }

  async checkLockOuts(): Promise<void> {
    const { place } = this.#year;
    // LDAP itself rejects the password of a person on leave. Only a token shows whether the cluster has suspended them.
    const isOnLeave = (login: Mailbox): boolean => login === this.#onLeave?.person;
    await Promise.all(this.#ended.map((login) => checkLeaver(place, login, place.anyNode(), isOnLeave(login))));
  }

  counts(): (readonly [string, number])[] {
    return counted.map((event) => [
      `${event} by ${this.#provider.name}`,
      this.#events.filter((each) => each === event).length,
    ]);
  }

  async #join(former: Mailbox | undefined): Promise<void> {
    const { place } = this.#year;
    const formerId = former && (await this.#accounts()).find(({ address }) => address === former.address)?.accountId;
    const person = await this.hire(former?.address);
    place.stage.note(`${person.name} has joined as ${person.address}`);
    this.#events.push('joined');

    if (former !== undefined) {
      this.#ended.push({ ...former });
      former.address =
        (await this.#accounts()).find(({ accountId }) => accountId === formerId)?.address ?? former.address;
      await place.retry(`checking ${person.name}`, () => this.#checkSuccessor(person, former));
      this.#events.push('addresses reused');
    }
  }

  /** The monthly comparison also finds any mail of the former owner, or of their groups, in the new mailbox. */
  async #checkSuccessor(person: Mailbox, former: Mailbox): Promise<void> {
    const { place } = this.#year;
    for (const other of [former, place.mailboxes.get(sharedMailbox)!]) {
      const [result] = await new JmapView(place.anyNode(), person.token, other.accountId).ask('Email/query', {
        limit: 1,
      });
      if (result!.ids !== undefined)
        place.report(
          'leaked',
          `The mailbox ${other.name}`,
          `is open to ${person.name}, the next owner of ${person.address}`,
        );
    }
  }

  async #rename(person: Mailbox): Promise<void> {
    const address = `${person.name}.${this.#year.month}@${this.#random.pick([domain, secondDomain])}`;
    this.#year.stage.note(`${person.address} is renamed to ${address}`);
    await this.#provider.setAddress(person, address);

    this.#year.place.model.assign(address, person.name);
    person.address = address;
    this.#events.push('renamed');
  }

  /** The person first gets a group and a share, which must come back on a return, and must not pass to a successor. */
  async #suspend(person: Mailbox, act: () => Promise<unknown>): Promise<void> {
    const { place, admin } = this.#year;
    if (!place.model.latest(facts.member(everyone, person.name))) await admin.toggleMember(everyone, person);
    if (!place.model.latest(facts.reader(person.name))) await admin.toggleReader(person);

    place.logOut(person);
    await act();
    for (const fact of admin.pausedBySuspension(person)) place.model.beginChange(fact, false)();
    place.stage.note(`${person.name} is suspended`);
    person.state = 'left';
    this.#ended.push(person);
    this.#events.push('left');
  }

  async #return(): Promise<void> {
    const { place, admin } = this.#year;
    const { person, paused } = this.#onLeave!;
    await admin.change(paused, true, () => this.#provider.setActive(person, true));

    const isBack = await place.expectSoon(`The returner ${person.name}`, async () => {
      const { status, text } = await new JmapView(place.anyNode(), person.token, '').request('/.well-known/jmap');
      const hasBoth = [person, place.mailboxes.get(sharedMailbox)!].every(({ accountId }) => text.includes(accountId));
      return hasBoth ? null : `lacks their token, mailbox or share (HTTP ${status})`;
    });
    if (!isBack) return;

    await place.asOwner(person, async (views) => readNewMail(place, person, await views.imap()));
    person.state = 'active';
    this.#events.push('returned');
  }

  async #remove(person: Mailbox): Promise<void> {
    const { place, admin } = this.#year;
    const { name, address } = person;
    if (place.model.latest(facts.hold(name))) await admin.toggleHold(person);

    const memberships = [...place.model.groups.keys()].map((group) => facts.member(group, name));
    await admin.change(memberships, false, () => place.admin('account-remove', { address }, /noSuchAccount/));
    place.mailboxes.delete(name);
  }

  async #accounts(): Promise<readonly Pick<Mailbox, 'address' | 'accountId'>[]> {
    const request = { domain: null, after: null, limit: 1_000 };
    return (await this.#year.place.admin<{ accounts: Mailbox[] }>('account-list', request)).accounts;
  }
}
