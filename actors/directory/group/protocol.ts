/**
 * The protocol of the group actor: the settings and members of one group or mailing list. Its key is the group's id, which the
 * address names (`AddressTarget`). All of it needs the release level 0.2.0.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';
import type { Managed } from '../provisioned/protocol.ts';

export const postingRules = ['anyone', 'internal', 'members', 'owners'] as const;
export const otherPosts = ['reject', 'moderate'] as const;
export const joiningRules = ['closed', 'confirm'] as const;
export const replyTargets = ['author', 'list'] as const;

export interface ListSettings {
  /** Without brackets; '' for none. */
  readonly subjectTag: string;
  /** Plain text; '' for none. */
  readonly footer: string;
  readonly replyTo: (typeof replyTargets)[number];
  /** With `confirm`, anyone can join by confirming a message to their address. */
  readonly joining: (typeof joiningRules)[number];
  /** The shared mailbox that keeps each post. */
  readonly archiveMailboxId: string | null;
}

export interface GroupSettings {
  readonly name: string;
  readonly description: string;
  readonly posting: (typeof postingRules)[number];
  /** What happens to a post from any other sender. */
  readonly others: (typeof otherPosts)[number];
  /** Account ids. An owner need not be a member. */
  readonly owners: readonly string[];
  /** Null for a plain group, whose mail is passed on unchanged. */
  readonly list: ListSettings | null;
  /** A shared mailbox that gets the mail as a member. It cannot leave while it is set here. */
  readonly sharedMailboxId?: string | null;
}

export const defaultGroupSettings: GroupSettings = {
  name: '',
  description: '',
  posting: 'internal',
  others: 'reject',
  owners: [],
  list: null,
};

export const defaultListSettings: ListSettings = {
  subjectTag: '',
  footer: '',
  replyTo: 'author',
  joining: 'closed',
  archiveMailboxId: null,
};

/** The mark of a group from a directory. It has no `fields` once the directory no longer lists the group. */
export interface ManagedGroup extends Managed {
  readonly aliases: readonly string[];
  /** They stay as aliases after a rename, until an operator removes them. */
  readonly formerAddresses: readonly string[];
}

export interface Group extends GroupSettings {
  readonly id: string;
  /** Normalised. */
  readonly address: string;
  /** Without those who have unsubscribed. */
  readonly memberCount: number;
  readonly createdMs: number;
  readonly managed?: ManagedGroup;
}

export interface Member {
  /**
   * A normalised address, or `@domain` for the enabled personal accounts of a hosted domain. A hosted address is resolved for each
   * post, so it can be an account, an alias or another group.
   */
  readonly address: string;
  /** The form for RCPT TO, if it differs. */
  readonly given?: string;
  readonly name?: string;
  /** The account whose primary address this is, with or without a detail. It may read the shared mailbox and the archive. */
  readonly account?: { readonly accountId: string; readonly mailboxId: string };
  readonly addedMs: number;
  /** The number of recent days with a bounce. */
  readonly bounces?: number;
  /** A suspended member gets no posts. `unsubscribed` also stands for a person whom a nested group, an alias or a domain would include. */
  readonly suspended?: 'bounces' | 'unsubscribed';
}

export type NewMember = Pick<Member, 'address' | 'given' | 'name' | 'account' | 'suspended'>;

/** The most members in one command or answer. */
export const membersAtOnce = 500;
export const membersMax = 200_000;
export const ownersMax = 50;
export const memberCharactersMax = 320;

export type GroupCommand =
  /** Repeating it changes nothing. */
  | {
      readonly kind: 'create';
      readonly address: string;
      readonly settings: GroupSettings;
      readonly managed?: ManagedGroup;
    }
  /** Stores what a directory says. It also closes a list, because the directory would remove those who join. */
  | ({ readonly kind: 'provision' } & Required<Pick<Group, 'address' | 'name' | 'description' | 'managed'>>)
  | {
      readonly kind: 'set';
      readonly settings: Partial<Omit<GroupSettings, 'list'>>;
      readonly list?: Partial<ListSettings> | null;
      readonly addOwners?: readonly string[];
      readonly removeOwners?: readonly string[];
    }
  /** `resumes` also ends the suspension of the added members. An import leaves it out, so that it subscribes nobody again. */
  | {
      readonly kind: 'changeMembers';
      readonly add: readonly NewMember[];
      readonly remove: readonly string[];
      readonly resumes?: boolean;
      /** The accounts among those that leave whose rights wait for their return. Needs the level 0.3.0. */
      readonly suspendedIds?: readonly string[];
    }
  /** Gives a member another address, and keeps its state. */
  | { readonly kind: 'renameMember'; readonly from: string; readonly to: string }
  /** Drops references to an account or an address. It also runs on a full disk. */
  | {
      readonly kind: 'forget';
      readonly members?: readonly string[];
      readonly ownerId?: string;
      readonly mailboxId?: string;
    }
  | { readonly kind: 'unsubscribe'; readonly address: string }
  /** A post has bounced for this member. Enough of them suspend it. */
  | { readonly kind: 'noteBounce'; readonly address: string; readonly isHard: boolean }
  | { readonly kind: 'remove' };

export type GroupQuery =
  | { readonly kind: 'facts' }
  /** By address. */
  | { readonly kind: 'members'; readonly after: string | null; readonly limit: number }
  /** The rows of these addresses, as far as they exist, and those of the account. */
  | { readonly kind: 'find'; readonly addresses: readonly string[]; readonly accountId?: string };

export interface GroupAnswers {
  create: { readonly created: boolean };
  provision: Record<string, never>;
  set: Group;
  changeMembers: { readonly added: number; readonly removed: number };
  renameMember: Record<string, never>;
  forget: Record<string, never>;
  unsubscribe: { readonly changed: boolean };
  noteBounce: { readonly isSuspended: boolean };
  remove: { readonly removed: boolean };
  /** Null if the group does not exist. */
  facts: Group | null;
  members: { readonly members: readonly Member[]; readonly next: string | null };
  find: readonly Member[];
}

export interface GroupProtocol {
  command: GroupCommand;
  query: GroupQuery;
  notice: Extract<GroupCommand, { kind: 'noteBounce' }>;
  answers: GroupAnswers;
}

export const groups = defineActor<GroupProtocol>('group');
