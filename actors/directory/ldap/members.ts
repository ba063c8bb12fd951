/** Resolves the members of groups: people and groups from the listing, and all others by asking the directory. */
import { fallback } from '../../../runtime/base/errors.ts';
import type { DirectoryMembers } from '../provisioned/protocol.ts';
import { printable } from './codes.ts';
import type { Entry, LdapConnection, Search } from './connection.ts';
import { normalDn } from './dn.ts';
import { contactAddressOf, type Finding, isSharedMailbox, textsOf } from './mapping.ts';
import { type LdapConfig, wordsOf } from './settings.ts';

/** Resolves the ways in which a group names its members. */
export class MemberIndex {
  readonly #config: LdapConfig;
  readonly #people = new Map<string, string>();
  readonly #shared = new Set<string>();
  readonly #groups = new Map<string, string>();
  /** Null for a name that two people have: neither may get the other's mail. */
  readonly #logins = new Map<string, string | null>();
  /** By the SID of the group. Active Directory leaves a person out of `member` in their primary group. */
  readonly #primary = new Map<string, string[]>();

  constructor(config: LdapConfig) {
    this.#config = config;
  }

  addPerson(entry: Entry, id: string): void {
    this.#people.set(normalDn(entry.dn) ?? entry.dn, id);
    if (isSharedMailbox(entry)) this.#shared.add(id);
    for (const login of textsOf(entry, this.#config.loginAttribute)) {
      this.#logins.set(login, this.#logins.has(login) ? null : id);
    }
    const [rid] = textsOf(entry, 'primaryGroupID');
    const sid = sidOf(entry);
    if (rid === undefined || sid === null) return;
    const key = `${sid.domain}-${rid}`;
    const members = this.#primary.get(key) ?? [];
    members.push(id);
    this.#primary.set(key, members);
  }

  addGroup(entry: Entry, id: string): void {
    this.#groups.set(normalDn(entry.dn) ?? entry.dn, id);
  }

  groupIds(): string[] {
    return [...this.#groups.values()];
  }

  /** `unlisted` are the names of the members outside the bases and filters. */
  membersOf(entry: Entry): DirectoryMembers & { readonly unlisted: readonly string[] } {
    const sid = sidOf(entry);
    const personIds = new Set(sid === null ? [] : this.#primary.get(`${sid.domain}-${sid.rid}`));
    const groupIds = new Set<string>();
    const unlisted = new Set<string>();
    for (const value of textsOf(entry, this.#config.memberAttribute)) {
      // uniqueMember may end with a bit string (RFC 4517 §3.3.21).
      const name = value.replace(/#'[01]*'B$/, '');
      const dn = normalDn(name);
      const personId = dn === null ? this.#logins.get(value) : this.#people.get(dn);
      const groupId = dn === null ? undefined : this.#groups.get(dn);
      if (typeof personId === 'string') personIds.add(personId);
      else if (groupId !== undefined) groupIds.add(groupId);
      else if (name !== '') unlisted.add(name);
    }
    const sharedIds = [...personIds].filter((id) => this.#shared.has(id));
    return {
      personIds: [...personIds].sort(),
      groupIds: [...groupIds].sort(),
      ...(sharedIds.length > 0 && { sharedIds }),
      unlisted: [...unlisted],
    };
  }
}

/** The last four bytes of a SID number the entry within its domain (MS-DTYP §2.4.2). */
function sidOf(entry: Entry): { domain: string; rid: number } | null {
  const sid = entry.values.get('objectsid')?.[0];
  if (sid === undefined || sid.length < 12) return null;
  return { domain: sid.subarray(0, -4).toString('hex'), rid: sid.readUInt32LE(sid.length - 4) };
}

const namedMax = 3;

/** `mailless` is an entry without an address or members, such as a computer. It misses nothing. */
type Unlisted = { readonly address: string } | 'leftOut' | 'mailless' | 'unread';

/** Looks up each unlisted member once, by its name, because contacts often lie outside the bases. */
export class ContactFinder {
  readonly #connection: LdapConnection;
  readonly #config: LdapConfig;
  readonly #known = new Map<string, Unlisted>();

  constructor(connection: LdapConnection, config: LdapConfig) {
    this.#connection = connection;
    this.#config = config;
  }

  /** @param names the unlisted members of one group */
  async among(names: readonly string[]): Promise<{ contacts: string[]; unreadNames?: string[]; findings: Finding[] }> {
    const contacts = new Set<string>();
    const leftOut: string[] = [];
    const unreadNames: string[] = [];
    // A failed lookup must not fail the run, which also locks leavers out.
    const ifFailed = fallback(this.#config.contactFilter === '' ? 'leftOut' : 'unread');
    for (const name of names.toSorted()) {
      const found = this.#known.get(name) ?? (await this.#find(name).catch(ifFailed));
      this.#known.set(name, found);
      if (found === 'leftOut') leftOut.push(printable(name));
      else if (found === 'unread') unreadNames.push(name);
      else if (found !== 'mailless') contacts.add(found.address);
    }

    const more = leftOut.length > namedMax ? `; and ${leftOut.length - namedMax} more` : '';
    const finding = {
      code: 'membersLeftOut',
      problem: `These members are left out, and get no mail of the group: ${leftOut.slice(0, namedMax).join('; ')}${more}.`,
      fix: 'remove them from the group, or check that ldap.bindDn can read them and that ldap.userFilter, ldap.groupFilter or ldap.contactFilter matches them.',
    };
    const findings: Finding[] = leftOut.length === 0 ? [] : [finding];
    if (unreadNames.length === 0) return { contacts: [...contacts], findings };

    findings.push({
      code: 'membersLeftOut',
      problem: `The lookup of the member ${printable(unreadNames[0]!)} has failed, so no contact is removed from the group.`,
      fix: 'if the next sync reports this too, check that entry and the log of the directory server.',
    });
    return { contacts: [...contacts], unreadNames, findings };
  }

  async #find(name: string): Promise<Unlisted> {
    const { baseDn, loginAttribute, addressAttribute, memberAttribute, contactFilter } = this.#config;
    const isDn = normalDn(name) !== null;
    if (!isDn && loginAttribute === '') return 'leftOut';
    const attributes = `targetAddress ${addressAttribute} ${memberAttribute}`;
    const search: Search = {
      ...(isDn ? { base: name, scope: 'base' } : { base: baseDn, anyOf: [{ attribute: loginAttribute, value: name }] }),
      attributes: wordsOf(attributes),
    };
    const [entry, second] = await this.#connection
      .lookUp(search)
      .catch(fallback([], 'ldapNoSuchBase', 'ldapSearchRefused'));
    if (entry === undefined || second !== undefined) return 'leftOut';
    if (textsOf(entry, attributes).length === 0) return 'mailless';

    const address = contactAddressOf(entry, this.#config);
    if (address === null || contactFilter === '') return 'leftOut';
    return (await this.#connection.lookUp({ ...search, filter: contactFilter })).length === 0 ? 'leftOut' : { address };
  }
}
