/** The actor of the push subscriptions. Leaves to others: checking URLs and credentials, expiry, and sending (`actors/edge/jmap/push/`). */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { isExpired, newLease, renewedLease, type StoredLease } from '../../../runtime/actor/lease.ts';
import { refused } from '../../../runtime/base/errors.ts';
import {
  leaseMs,
  type PushAnswers,
  type PushCommand,
  type PushProtocol,
  type PushQuery,
  pushSubscriptions,
  type Registry,
  type Subscription,
  type SubscriptionName,
  subscriptionsPerAccountMax,
} from './protocol.ts';

/** A sender that is further behind reads all subscriptions again. */
const changedAccountsMax = 100;

const [registryKey, leaseKey, vapidKey] = [['r'], ['l'], ['k']];
const subscriptionKey = ({ accountId, id }: SubscriptionName): string[] => ['s', accountId, id];

const registryOf = (view: View): Registry =>
  view.get<Registry>(registryKey) ?? { count: 0, revision: 0, changedAccounts: [] };

const subscriptionsOf = (view: View, accountId: string): Subscription[] =>
  view.range<Subscription>({ prefix: ['s', accountId], limit: subscriptionsPerAccountMax }).map(({ value }) => value);

function noteChange(turn: Turn, accountId: string, added: number): void {
  const { count, revision, changedAccounts } = registryOf(turn);
  turn.put(registryKey, {
    count: count + added,
    revision: revision + 1,
    changedAccounts: [...changedAccounts, accountId].slice(-changedAccountsMax),
  } satisfies Registry);
}

/** Returns false if the subscription does not exist. */
function write(turn: Turn, name: SubscriptionName, fields: Partial<Subscription>): boolean {
  const stored = turn.get<Subscription>(subscriptionKey(name));
  if (stored !== undefined) turn.put(subscriptionKey(name), { ...stored, ...fields });
  return stored !== undefined;
}

function remove(turn: Turn, name: SubscriptionName): boolean {
  if (turn.get(subscriptionKey(name)) === undefined) return false;
  turn.delete(subscriptionKey(name));
  noteChange(turn, name.accountId, -1);
  return true;
}

const commands: CommandTable<Turn, PushCommand, PushAnswers> = {
  add(turn, { subscription }) {
    const others = subscriptionsOf(turn, subscription.accountId);
    if (others.length >= subscriptionsPerAccountMax) {
      const unverified = others.find(({ isVerified }) => !isVerified);
      if (unverified === undefined) {
        throw refused('tooManyRecords', {
          problem: `An account can have at most ${subscriptionsPerAccountMax} push subscriptions.`,
          fix: 'destroy one first, or revoke the password of a device that is no longer used.',
        });
      }
      remove(turn, unverified);
    }
    const id = `P${turn.newId()}`;
    const row: Subscription = { ...subscription, id, createdMs: turn.nowMs, isVerified: false, pushState: null };
    turn.put(subscriptionKey(row), row);
    noteChange(turn, row.accountId, 1);
    return { id };
  },

  update(turn, command) {
    if (!write(turn, command, command.change)) return false;
    noteChange(turn, command.accountId, 0);
    return true;
  },

  remove,

  beginVerification: (turn, command) =>
    turn.get<Subscription>(subscriptionKey(command))?.pushState === null &&
    write(turn, command, { pushState: command.pushState }),

  ensureKey(turn, { key }) {
    const stored = turn.get<string>(vapidKey);
    if (stored === undefined) turn.put(vapidKey, key);
    return stored ?? key;
  },

  claim(turn, { node }) {
    const held = turn.get<StoredLease>(leaseKey);
    if (held !== undefined && held.node !== node && !isExpired(held, turn.nowMs)) return null;
    const lease = newLease(turn, node, leaseMs);
    turn.put(leaseKey, lease);
    return lease;
  },

  report(turn, { lease, progress, isLast }) {
    const held = turn.get<StoredLease>(leaseKey);
    if (held?.id !== lease) return false;
    for (const each of progress) write(turn, each, { pushState: each.pushState });
    if (isLast) turn.delete(leaseKey);
    else turn.put(leaseKey, renewedLease(held, turn.nowMs, leaseMs));
    return true;
  },
};

const queries: CommandTable<View, PushQuery, PushAnswers> = {
  registry: registryOf,
  ofAccount: (view, { accountId }) => subscriptionsOf(view, accountId),
  page: (view, { after, limit }) =>
    view
      .range<Subscription>({ prefix: ['s'], ...(after !== null && { from: subscriptionKey(after) }), limit })
      .map(({ value }) => value),
  key: (view) => view.get<string>(vapidKey) ?? null,
  lease: (view) => view.get<StoredLease>(leaseKey) ?? null,
};

export const pushSubscriptionsKind: ActorKind<PushProtocol> = {
  kind: pushSubscriptions.kind,
  rowVersion: 1,
  // The session object needs the key, and a client needs that object to delete mail.
  runsOnFullDisk: (command) => command !== 'add',
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
};
