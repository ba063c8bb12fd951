/** One step's access to the office: the clock, a user's page and clients, and the mail. */
import { Dice } from '../../../../../library/simulator/random.ts';
import { refused } from '../../../../../runtime/base/errors.ts';
import { sleep } from '../../../../../runtime/base/waiting.ts';
import type { JmapUser } from '../../../../support/jmap-user.ts';
import type { Office } from '../../office.ts';
import { isUncertain, type Step } from '../../scenario.ts';
import { CalDav, type Copy } from './caldav.ts';
import { type Client, type ClientName, clients } from './clients.ts';
import { type Component, type Occurrence, occurrencesOf, uidOf } from './icalendar.ts';
import type { Letter } from './itip.ts';
import { type Mail, readMailbox } from './post.ts';
import type { Family, State } from './state.ts';

/** What each step draws. The choices that depend on the meeting's state come from `luck`. */
export interface Choice {
  /** The step that has created the meeting. */
  readonly meeting: number;
  readonly via: 'page' | ClientName;
  /** It does not wait for the meeting's earlier steps. */
  readonly isRacing: boolean;
  /** The client does not sync first. */
  readonly isStale: boolean;
  readonly luck: number;
}

export const notPossible = (why: string): Error => refused('notPossible', why);

export class Turn {
  readonly office: Office;
  readonly state: State;
  readonly family: Family;
  readonly number: number;
  readonly dice: Dice;
  readonly uid: string;
  /** Undefined on the page. */
  readonly client: Client | undefined;
  readonly #step: Step<Choice>;

  private constructor(office: Office, step: Step<Choice>, state: State, family: Family) {
    const { via, luck } = step.args;
    this.office = office;
    this.state = state;
    this.family = family;
    this.number = step.number;
    this.dice = new Dice(`luck ${luck}`);
    this.uid = this.dice.pick(family.uids);
    this.client = via === 'page' ? undefined : clients[via];
    this.#step = step;
  }

  static run(office: Office, step: Step<Choice>, state: State, work: (turn: Turn) => Promise<unknown>) {
    const family = state.families.get(step.args.meeting);
    if (family === undefined) return Promise.reject(notPossible('The meeting was never created.'));

    family.numbers.push(step.number);
    const earlier = step.args.isRacing ? Promise.resolve() : family.latest;
    const ended = earlier.then(() => work(new Turn(office, step, state, family)));
    family.latest = Promise.allSettled([family.latest, ended]);
    return ended;
  }

  /** For the record of what the step does. */
  get act() {
    return { number: this.number, uid: this.uid, atMs: this.office.world.nowMs };
  }

  /** A client tries the next node. */
  get #node(): string | undefined {
    return this.office.world.nodes.has(this.#step.node) ? this.#step.node : undefined;
  }

  /** Returns the time after the seconds that a user needs. Only the clocks move, because virtual seconds cost CPU time. */
  think(): number {
    const { office, state } = this;
    state.aheadMs += 2_000;
    for (const { id, life } of office.world.machines) {
      office.setClockAhead(state.aheadMs, id);
      // A cluster would keep its confirmed time for a while.
      const clock = office.world.machines.length > 1 ? life?.clock : undefined;
      clock?.setConfirmed?.(clock.machineMs!() - clock.monotonicMs(), true);
    }
    return office.clock.nowMs() + state.aheadMs;
  }

  onPage<Value>(address: string, work: (user: JmapUser) => Promise<Value>): Promise<Value> {
    this.think();
    return this.office.jmap(address, work, this.#node);
  }

  dav<Value>(address: string, work: (dav: CalDav) => Promise<Value>): Promise<Value> {
    const user = this.state.users.get(address)!;
    return this.office.on(this.#node, (context) => work(new CalDav(context, user, this.client)));
  }

  mailbox(address: string): Promise<Mail[]> {
    return this.office.on(this.#node, (context) => readMailbox(context, this.state.users.get(address)!));
  }

  /** Returns a copy that has dates. It waits a moment for an invitation that is on its way. */
  async read(address: string): Promise<Copy> {
    const known = this.#step.args.isStale && this.client ? this.state.synced.get(`${address} ${this.uid}`) : undefined;
    const copy = known ?? (await this.#sync(address)) ?? (await this.pause().then(() => this.#sync(address)));
    if (copy === null || occurrencesOf(copy.calendar).length === 0)
      throw notPossible(`${address} has no such meeting.`);
    return copy;
  }

  pause(): Promise<void> {
    return sleep(this.office.clock, 100);
  }

  /** Returns any date of a series, or null for a meeting that does not repeat. */
  drawDate(calendar: Component): Occurrence | null {
    const date = this.dice.pick(occurrencesOf(calendar).slice(0, 6));
    return date.key === null ? null : date;
  }

  /** Uploads a version, and then mails what the client has taken upon itself. */
  async upload(address: string, write: (dav: CalDav) => Promise<void>, letters: readonly Letter[]): Promise<void> {
    if (letters.length > 0) this.family.hasClientMail = true;
    try {
      await this.dav(address, write);
    } catch (error) {
      if (letters.length > 0 && isUncertain(error)) this.family.lacksClientMail = true;
      throw error;
    }

    await this.state.post.send(letters, this.dice);
    await this.#sync(address).catch((error: unknown) => {
      if (!isUncertain(error)) throw error;
    });
  }

  async #sync(address: string): Promise<Copy | null> {
    const copy = await this.dav(address, (dav) => dav.find(this.uid));
    if (copy !== null) this.state.synced.set(`${address} ${uidOf(copy.calendar)}`, copy);
    return copy;
  }
}
