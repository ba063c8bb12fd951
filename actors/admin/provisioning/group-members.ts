/**
 * Brings the members of a group in line with a directory.
 *
 * Nested groups are flattened into accounts. So a post does not depend on the posting rule of an inner group, which need not have an
 * address, and a nested member can read the shared mailbox.
 */
import { refused } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import {
  type Group,
  groups,
  type Member,
  membersAtOnce,
  membersMax,
  type NewMember,
} from '../../directory/group/protocol.ts';
import type { DirectoryGroup, ExternalId } from '../../directory/provisioned/protocol.ts';
import { seesAddress } from '../access/scope.ts';
import { addressesAtOnceMax } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import { ask, query } from '../directory.ts';
import { isSubscribed } from '../group/lookup.ts';
import { memberRows } from '../group/members.ts';
import { readFacts, readLink } from './links.ts';

type Listed = Pick<DirectoryGroup, 'personIds' | 'groupIds'>;

/** Returns the direct members of another group of the same source, or null if there is no such group. */
export type Nested = (id: string) => Promise<Listed | null> | Listed | null;

export interface MemberChange {
  readonly add: readonly NewMember[];
  readonly remove: readonly string[];
}

interface Candidate {
  readonly address: string;
  readonly account: NonNullable<Member['account']>;
  /** `blocked`: disabled here only. It stays a member after a break-in, and does not join again after an offboarding. */
  readonly state: 'enabled' | 'blocked' | 'left';
}

/** Returns the people of a group and of all groups inside it. */
export async function flatten(group: DirectoryGroup, nested: Nested): Promise<Set<string>> {
  const people = new Set<string>();
  const ids = new Set([group.id]);
  // Iterating a Set also visits what is added meanwhile, each id once.
  for (const id of ids) {
    const listed = id === group.id ? group : await nested(id);
    for (const personId of listed?.personIds ?? []) people.add(personId);
    for (const groupId of listed?.groupIds ?? []) ids.add(groupId);
  }
  return people;
}

/** Compares groups with the people that they should have. It looks up each person once. */
export class MemberPlanner {
  readonly #context: AdminContext;
  readonly #known = new Map<string, Candidate | null>();

  constructor(context: AdminContext) {
    this.#context = context;
  }

  /**
   * @param group null for one that does not exist yet
   * @param only compares these people, and leaves all other members alone
   */
  async plan(
    group: Group | null,
    source: ExternalId['source'],
    people: ReadonlySet<string>,
    only?: readonly string[],
  ): Promise<MemberChange> {
    const context = this.#context;
    const ids = [...(only === undefined ? people : new Set(only))];
    const found = await mapBounded(ids, addressesAtOnceMax, (id) => this.#candidate({ source, id }));
    const missing = new Map<string, Candidate>();
    for (const [at, one] of found.entries())
      if (one !== null && one.state !== 'left' && people.has(ids[at]!)) missing.set(one.address, one);
    if (missing.size > membersMax) {
      throw refused('tooManyMembers', {
        problem: `The group has ${missing.size} members in the directory, and can have ${membersMax} here.`,
        fix: 'split it into several groups, and make those the members of a local group.',
      });
    }
    const remove: string[] = [];
    const rows = group === null ? [] : only === undefined ? memberRows(context, group.id) : this.#rowsOf(group, found);
    for await (const row of rows) {
      const wanted = missing.get(row.address);
      const isShared = row.account !== undefined && row.account.mailboxId === group?.sharedMailboxId;
      if (wanted !== undefined && wanted.account.accountId === row.account?.accountId) missing.delete(row.address);
      // The row of a person who has unsubscribed keeps them from being subscribed again.
      else if (!isShared && isSubscribed(row) && wanted?.state !== 'enabled') remove.push(row.address);
    }
    const add = [...missing.values()].filter(({ state }) => state === 'enabled');
    return { add: add.map(({ address, account }) => ({ address, account })), remove };
  }

  async *#rowsOf({ id }: Group, candidates: readonly (Candidate | null)[]): AsyncGenerator<Member> {
    for (const { address, account } of candidates.filter((one) => one !== null))
      yield* await query(this.#context, groups.ref(id), {
        kind: 'find',
        addresses: [address],
        accountId: account.accountId,
      });
  }

  async #candidate(person: ExternalId): Promise<Candidate | null> {
    const key = `${person.source} ${person.id}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const link = await readLink(this.#context, 'person', person);
    const facts = link && (await readFacts(this.#context, link.localId));
    let candidate: Candidate | null = null;
    if (link !== null && facts !== null && seesAddress(this.#context.caller, facts.address)) {
      const hasLeft = link.state === 'disabled' || link.state === 'gone';
      const account = { accountId: facts.accountId, mailboxId: facts.mailboxId };
      candidate = { address: facts.address, account, state: hasLeft ? 'left' : facts.enabled ? 'enabled' : 'blocked' };
    }
    this.#known.set(key, candidate);
    return candidate;
  }
}

/** Removes first, so that a full group has space. A member who stays is not touched, and gets every post meanwhile. */
export async function applyMembers(
  context: AdminContext,
  groupId: string,
  { add, remove }: MemberChange,
): Promise<void> {
  const ref = groups.ref(groupId);
  for (let at = 0; at < remove.length; at += membersAtOnce)
    await ask(context, ref, { kind: 'changeMembers', add: [], remove: remove.slice(at, at + membersAtOnce) });
  for (let at = 0; at < add.length; at += membersAtOnce)
    await ask(context, ref, { kind: 'changeMembers', add: add.slice(at, at + membersAtOnce), remove: [] });
}
