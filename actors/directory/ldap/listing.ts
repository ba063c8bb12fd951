/** Reads the people and groups of the directory. It holds one page of entries at a time, the names and ids of all, and the mapped groups. */
import { timeRangeOf } from '../../../runtime/base/clock.ts';
import { ldapIncomplete, printable } from './codes.ts';
import type { Entry, LdapConnection } from './connection.ts';
import {
  type Finding,
  groupAttributes,
  idOf,
  type ListedGroup,
  type ListedPerson,
  mapGroup,
  mapPerson,
  personAttributes,
  storedId,
  textsOf,
} from './mapping.ts';
import { ContactFinder, MemberIndex } from './members.ts';
import type { LdapConfig } from './settings.ts';

export type Listed = ListedPerson | ListedGroup;

/** A group can have many members, so its pages are shorter. */
const groupsPerPage = 50;

const expiryUnreadable: Finding = {
  code: 'expiryUnreadable',
  problem:
    'accountExpires is not readable for this person, and possibly for others. They stay enabled here when they expire.',
  fix: 'let ldap.bindDn read that attribute, and use port 636 of a domain controller: a global catalog does not have it.',
};

/**
 * Yields all people, then all groups. Nothing may be concluded from a missing entry until the iteration has ended.
 * LDAP has no snapshots: an entry that moves during the listing can be missed, so confirm a leaver with `findDn`.
 * @throws {OperationError} if the listing is incomplete
 */
export async function* listDirectory(
  connection: LdapConnection,
  config: LdapConfig,
): AsyncGenerator<Listed, void, undefined> {
  const { baseDn: base, userFilter, disabledFilter, groupFilter } = config;
  const onlyIds = { attributes: [config.idAttribute] };
  const disabled = new Set<string>();
  if (disabledFilter !== '') {
    const search = { base, filter: `(&${userFilter}${disabledFilter})`, ...onlyIds };
    for await (const entry of connection.search(search)) disabled.add(idOf(entry, config));
  }
  const { earliestMs } = timeRangeOf(connection.clock);
  const index = new MemberIndex(config);
  const people = new Set<string>();
  let checksExpiry = config.preset === 'active-directory';
  for await (const entry of connection.search({ base, filter: userFilter, attributes: personAttributes(config) })) {
    const id = newId(entry, config, people);
    if (groupFilter !== '') index.addPerson(entry, id);
    const listed = mapPerson(entry, config, { earliestMs, isFiltered: disabled.has(id) });
    if (checksExpiry && listed.kind === 'person' && textsOf(entry, 'accountExpires').length === 0) {
      checksExpiry = false;
      yield { ...listed, findings: [expiryUnreadable] };
    } else yield listed;
  }
  if (groupFilter === '') return;

  // A group can contain one that is listed later, so the ids come first.
  const search = { base: config.groupBaseDn, filter: groupFilter };
  for await (const entry of connection.search({ ...search, ...onlyIds })) index.addGroup(entry, idOf(entry, config));
  const groups = new Set<string>();
  const read = new Map<string, ReadGroup>();
  const pageSize = Math.min(config.pageSize, groupsPerPage);
  for await (const entry of connection.search({ ...search, attributes: groupAttributes(config), pageSize })) {
    const { unlisted, ...members } = index.membersOf(entry);
    read.set(newId(entry, config, groups), {
      listed: mapGroup(entry, config, members),
      groupIds: members.groupIds,
      unlisted,
    });
  }
  if (!index.groupIds().every((id) => groups.has(id))) throw ldapIncomplete('The groups changed during the listing.');
  yield* withContacts(read, new ContactFinder(connection, config));
}

interface ReadGroup {
  readonly listed: ListedGroup;
  readonly groupIds: readonly string[];
  readonly unlisted: readonly string[];
}

/** Looks only at the groups that get mail: those with an address, and those inside them. */
async function* withContacts(
  groups: ReadonlyMap<string, ReadGroup>,
  finder: ContactFinder,
): AsyncGenerator<ListedGroup> {
  const mailed = new Set<string>();
  for (const [id, { listed }] of groups) if (listed.kind === 'group' && listed.group.address !== null) mailed.add(id);
  // Iterating a Set also visits what is added meanwhile.
  for (const id of mailed) for (const inner of groups.get(id)!.groupIds) mailed.add(inner);

  for (const [id, { listed, unlisted }] of groups) {
    const { findings, ...found } = await finder.among(mailed.has(id) ? unlisted : []);
    if (listed.kind === 'group') yield { ...listed, group: { ...listed.group, ...found }, findings };
    else yield { ...listed, members: { ...listed.members!, ...found } };
  }
}

function newId(entry: Entry, config: LdapConfig, seen: Set<string>): string {
  const id = idOf(entry, config);
  if (seen.has(id)) {
    throw ldapIncomplete(
      `The listing has the id ${id} twice, the second time for ${printable(entry.dn)}.`,
      'try again. If it recurs, set ldap.idAttribute to an attribute that is unique.',
    );
  }
  seen.add(id);
  return id;
}

/** Returns the current DN of a person, or null if they are gone or no longer match `ldap.userFilter`. */
export async function findDn(connection: LdapConnection, config: LdapConfig, id: string): Promise<string | null> {
  const { baseDn: base, userFilter: filter, idAttribute: attribute } = config;
  const value = storedId(id, config);
  if (value === null) return null;
  const found = await connection.lookUp({ base, filter, anyOf: [{ attribute, value }], attributes: [attribute] });
  // The server may compare without case, and ids that differ in case are different people here.
  const [entry, second] = found.filter((each) => idOf(each, config) === id);
  if (second === undefined) return entry?.dn ?? null;
  throw ldapIncomplete(`Several entries have the id ${id}.`, 'set ldap.idAttribute to an attribute that is unique.');
}
