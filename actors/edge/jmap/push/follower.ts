/**
 * Follows the states that users can see, for all listeners of one thread.
 *
 * Each user costs one subscription per mailbox, and at most one query at a time. A notification is only a hint: the states are read
 * from the leader with the user's rights, and a failed read is repeated. So a failover delays a change and never loses it.
 */
import type { AskOptions } from '../../../../runtime/actor/actor.ts';
import { OperationError } from '../../../../runtime/base/errors.ts';
import { backoffMs, waitAtMost } from '../../../../runtime/base/waiting.ts';
import { FairPermits } from '../../../../runtime/threads/fair-permits.ts';
import type { AccountFacts } from '../../../directory/account/protocol.ts';
import { type EmailState, mailboxes, updatesTopicOf } from '../../../user-data/mailbox/protocol.ts';
import { accountIdOf, prepare } from '../accounts.ts';
import type { JmapServices } from '../call.ts';
import { sendingStates } from '../sending/states.ts';
import { changesBetween, pushedTypes, type States, type TypeStates } from './states.ts';

export type FollowerOptions = Pick<JmapServices, 'core' | 'clock' | 'bug'>;
type User = Pick<AccountFacts, 'accountId' | 'mailboxId'>;
type Listener = (states: States) => void;

interface Shared extends FollowerOptions {
  readonly permits: FairPermits;
}

/** All clients of a failed node reconnect at once, and their queries must leave room for the other calls of the thread. */
const readsMax = 64;
const readMsMax = 10_000;
const retryMs = { first: 500, max: 10_000 } as const;
/** For a mailbox beyond the thread's limit on subscriptions. */
const pollMs = 30_000;
/** A larger mailbox reports its email states later, as a change. */
const prepareMsMax = 5_000;

export class StateFollower {
  readonly #shared: Shared;
  readonly #users = new Map<string, FollowedUser>();

  constructor({ core, clock, bug }: FollowerOptions) {
    this.#shared = { core, clock, bug, permits: new FairPermits(readsMax, Infinity) };
  }

  /**
   * Calls `listener` once the states are known, and after each change, but never within this call.
   * @param unreachable called if this node has been unable to follow the user's own mailbox for some seconds
   * @returns the function that ends it
   */
  follow(user: User, listener: Listener, unreachable?: () => void): () => void {
    const key = `${user.accountId} ${user.mailboxId}`;
    const followed = this.#users.get(key) ?? new FollowedUser(this.#shared, user);
    this.#users.set(key, followed);
    followed.listeners.set(listener, unreachable);
    if (followed.states !== null) {
      this.#shared.clock.soon(() => {
        if (followed.listeners.has(listener)) listener(followed.states!);
      });
    }
    return () => {
      if (!followed.listeners.delete(listener) || followed.listeners.size > 0) return;
      this.#users.delete(key);
      followed.stop();
    };
  }
}

class FollowedUser {
  readonly shared: Shared;
  readonly user: User;
  /** Each with its `unreachable` function. */
  readonly listeners = new Map<Listener, (() => void) | undefined>();
  states: States | null = null;
  readonly #own: FollowedMailbox;
  #shares: readonly FollowedMailbox[] = [];

  constructor(shared: Shared, { accountId, mailboxId }: User) {
    this.shared = shared;
    this.user = { accountId, mailboxId };
    this.#own = new FollowedMailbox(this, mailboxId);
  }

  stop(): void {
    for (const mailbox of [this.#own, ...this.#shares]) mailbox.stop();
  }

  setShares(mailboxIds: readonly string[]): void {
    const before = new Map(this.#shares.map((share) => [share.mailboxId, share]));
    this.#shares = mailboxIds.map((id) => before.get(id) ?? new FollowedMailbox(this, id));
    for (const id of mailboxIds) before.delete(id);
    for (const share of before.values()) share.stop();
  }

  publish(): void {
    // A shared mailbox that is unavailable must not hold back the others.
    if (this.states === null && (this.#own.types === undefined || this.#shares.some(({ isNew }) => isNew))) return;
    const states = Object.fromEntries(
      [this.#own, ...this.#shares].flatMap(({ mailboxId, types }) => (types ? [[accountIdOf(mailboxId), types]] : [])),
    );
    const before = this.states;
    this.states = states;
    if (before !== null && changesBetween(before, states, pushedTypes) === null) return;
    for (const listener of [...this.listeners.keys()]) listener(states);
  }

  /** An unreachable share ends nothing, because the user would lose the updates of the other mailboxes with it. */
  reportUnreachable(mailboxId: string): void {
    if (mailboxId === this.user.mailboxId) for (const unreachable of [...this.listeners.values()]) unreachable?.();
  }
}

class FollowedMailbox {
  readonly mailboxId: string;
  /** Undefined until a read has succeeded. Null if the user has no access. */
  types: TypeStates | null | undefined;
  readonly #followed: FollowedUser;
  #unsubscribe: (() => void) | null = null;
  #cancelTimer: (() => void) | null = null;
  #failures = 0;
  #isReading = false;
  #isStale = false;
  #isStopped = false;

  constructor(followed: FollowedUser, mailboxId: string) {
    this.#followed = followed;
    this.mailboxId = mailboxId;
    this.#refresh();
  }

  get isNew(): boolean {
    return this.types === undefined && this.#failures === 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe?.();
    this.#cancelTimer?.();
  }

  #refresh(): void {
    this.#isStale = true;
    if (this.#isReading || this.#isStopped) return;
    this.#isReading = true;
    this.#cancelTimer?.();
    const { shared, user } = this.#followed;
    shared.permits.request(user.accountId, (release) => {
      if (this.#isStopped) release!();
      else this.#update(release!).catch((error: unknown) => shared.bug('JMAP push', error));
    });
  }

  async #update(release: () => void): Promise<void> {
    const { core, clock, bug } = this.#followed.shared;
    this.#subscribe();
    this.#isStale = false;
    try {
      let state = await this.#read().finally(release);
      if (state?.mayRead === true && !state.isReady) {
        if (this.types === undefined) await waitAtMost(clock, prepareMsMax, prepare(core, this.mailboxId).done);
        else prepare(core, this.mailboxId);
        state = await this.#read();
      }
      if (this.#isStopped) return;
      this.#failures = 0;
      this.types = state?.mayRead === true ? typeStatesOf(state) : null;
      if (this.mailboxId === this.#followed.user.mailboxId) this.#followed.setShares(state?.own?.shares ?? []);
    } catch (error) {
      if (!(error instanceof OperationError)) bug('JMAP push', error);
      this.#failures++;
    }
    this.#finishRead();
  }

  #finishRead(): void {
    if (this.#isStopped) return;
    const { clock } = this.#followed.shared;
    this.#isReading = false;
    if (this.#failures > 0)
      this.#cancelTimer = clock.after(backoffMs(retryMs.first, this.#failures - 1, retryMs.max), () => this.#refresh());
    else if (this.#isStale) this.#refresh();
    else if (this.#unsubscribe === null) this.#cancelTimer = clock.after(pollMs, () => this.#refresh());
    this.#followed.publish();
  }

  #subscribe(): void {
    try {
      this.#unsubscribe ??= this.#followed.shared.core.subscribe(updatesTopicOf(this.mailboxId), (isReachable) => {
        if (isReachable === false) this.#followed.reportUnreachable(this.mailboxId);
        else this.#refresh();
      });
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
    }
  }

  #read(): Promise<EmailState | null> {
    const { shared, user } = this.#followed;
    const isOwn = this.mailboxId === user.mailboxId;
    const options: AskOptions = { principal: { kind: 'account', id: user.accountId }, timeoutMs: readMsMax };
    const query = { kind: 'emailState', viewer: isOwn ? null : user.accountId, withShares: isOwn } as const;
    return shared.core.query(mailboxes.ref(this.mailboxId), query, options);
  }
}

function typeStatesOf({ isReady, folders, emails, deliveries, own }: EmailState): TypeStates {
  return {
    ...(isReady && { Mailbox: folders, Email: emails, Thread: emails, EmailDelivery: deliveries }),
    ...(own !== null && sendingStates(own)),
  };
}
