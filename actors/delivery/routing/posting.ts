/**
 * Decides who may post to a group. The edges ask before they accept a message, and the fan-out asks for all that they have not admitted.
 *
 *     anyone    every sender
 *     internal  a program in a trusted network or on this machine, an account of the group's organisation, or the account of a member
 *     members   a member, also of a nested group or by `@domain`, with any address of the member's account
 *     owners    the account of an owner. Owners also pass the other rules.
 *
 * An account or an address counts only with `Poster.address`, which nobody gets by merely writing it into From.
 */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type AccountFacts, accounts } from '../../directory/account/protocol.ts';
import { type Group, groups } from '../../directory/group/protocol.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { parseSender } from '../../mail/address.ts';
import type { Authors } from '../../mail/authors.ts';
import { type Poster, type PostTarget, unknownPoster } from '../../mail/post.ts';
import { isHeldMailFull } from './held-bounds.ts';
import type { RoutedRecipient } from './copies.ts';
import { AddressLookup } from './lookup.ts';
import { MemberWalk } from './member-walk.ts';
import { foreignAddress } from './own-address.ts';
import { type Destinations, RecipientRouter, routeLimits } from './recipient-router.ts';

export type Admission = 'admit' | 'notAllowed' | 'unverified';

interface Asker {
  readonly core: CoreApi;
  readonly options: AskOptions;
}

/** Of one message. Each costs queries before the commit. */
const groupsMax = 100;

const domainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1);

/** @throws {OperationError} transient if the directory cannot be read */
export async function admissionOf(
  core: CoreApi,
  options: AskOptions,
  group: Group,
  poster: Poster,
): Promise<Admission> {
  return (await decide({ core, options }, new MemberWalk(core, options), group, poster)) ?? 'notAllowed';
}

/** Returns null if the group is too large to search. Such a post is held, and never refused. */
async function decide(asker: Asker, walk: MemberWalk, group: Group, poster: Poster): Promise<Admission | null> {
  const { posting } = group;
  const { address, accountId, isInternal } = poster;
  if (posting === 'anyone' || (posting === 'internal' && isInternal && accountId === null)) return 'admit';
  if (address === null) return 'unverified';
  if (posting === 'internal' && !isInternal) return 'notAllowed';
  const own = await accountsOf(asker, address, accountId);
  if (own.some((account) => group.owners.includes(account.accountId))) return 'admit';
  if (posting === 'owners') return 'notAllowed';
  if (posting === 'internal') {
    for (const account of own)
      if (await isSameOrganisation(asker, domainOf(account.address), domainOf(group.address))) return 'admit';
  }
  const end = await walk.visit(group.id, {
    enter: (groupId) => isListed(asker, groupId, address, own),
    page: (_outside, behindAliases) =>
      behindAliases.some(
        ({ mailboxIds, remote }) =>
          own.some(({ mailboxId }) => mailboxIds.includes(mailboxId)) ||
          remote.some(({ normalised }) => normalised === address),
      ),
  });
  if (end === 'tooLarge') return null;
  return end === 'stopped' ? 'admit' : 'notAllowed';
}

/** Returns the enabled ones of the account that was logged in and the account whose address is in From. */
async function accountsOf({ core, options }: Asker, address: string, loggedIn: string | null): Promise<AccountFacts[]> {
  const found = await new AddressLookup(core, options, null).find(parseSender(address));
  const named = found.kind === 'target' && found.target.type === 'mailbox' ? found.target.accountId : null;
  const ids = [...new Set([loggedIn, named])].filter((id) => id !== null);
  const facts = await Promise.all(ids.map((id) => core.query(accounts.ref(id), { kind: 'facts' } as const, options)));
  return facts.filter(({ exists, enabled }) => exists && enabled);
}

/** A person who has unsubscribed is no member, even if a nested group or a domain includes them. */
async function isListed(
  { core, options }: Asker,
  groupId: string,
  address: string,
  own: readonly AccountFacts[],
): Promise<boolean | 'skip'> {
  const addresses = [address, ...own.flatMap((account) => [account.address, `@${domainOf(account.address)}`])];
  const query = { kind: 'find', addresses, ...(own[0] && { accountId: own[0].accountId }) } as const;
  const rows = await core.query(groups.ref(groupId), query, options);
  const personal = rows.filter((row) => !row.address.startsWith('@'));
  if (personal.length === 0) return rows.some(({ suspended }) => suspended !== 'unsubscribed');
  return personal.some(({ suspended }) => suspended !== 'unsubscribed') || 'skip';
}

/** Hosted domains can belong to unrelated customers. They count as one only as aliases, in one tenant, or for a subdomain's group. */
export async function isSameOrganisation(
  { core, options }: Asker,
  ofAccount: string,
  ofGroup: string,
): Promise<boolean> {
  if (ofGroup === ofAccount) return true;
  const policyOf = async (domain: string) =>
    (await core.query(localDomains.ref(domain), { kind: 'policy' } as const, options)).policy;
  const [account, group] = await Promise.all([policyOf(ofAccount), policyOf(ofGroup)]);
  if (account.tenant !== null || group.tenant !== null) return account.tenant === group.tenant;
  return (account.aliasOf ?? ofAccount) === (group.aliasOf ?? ofGroup) || ofGroup.endsWith(`.${ofAccount}`);
}

/** Checks the right to the From address again, because a redirect (RFC 5322 §3.6.6) may keep an outside author. */
export async function posterOfAccount(
  { core, options }: Asker,
  account: AccountFacts,
  { from }: Authors,
): Promise<Poster> {
  const router = new RecipientRouter(core, routeLimits, options, null);
  const isOwn = from?.length === 1 && (await foreignAddress(router, account.mailboxId, from, account.sendAs)) === null;
  return { accountId: account.accountId, address: isOwn ? parseSender(from[0]!).normalised : null, isInternal: true };
}

export const hasGroups = (routed: readonly Destinations[]): boolean => routed.some((each) => each.groups !== undefined);

/**
 * Returns the refusal for a group that rejects the client whatever it will send, or null.
 * @param best what the client can be at best: `isInternal`, and whether its From address can be verified
 */
export async function certainRefusal(
  { core, options }: Asker,
  route: Destinations,
  best: { readonly isInternal: boolean; readonly mayBeVerified: boolean },
): Promise<OperationError | null> {
  const target = route.isGroup === true ? route.groups?.[0] : undefined;
  const group = target && (await core.query(groups.ref(target.groupId), { kind: 'facts' } as const, options));
  if (group == null || group.others !== 'reject' || group.posting === 'anyone') return null;
  if (group.posting === 'internal') return best.isInternal ? null : refusalOf(group, 'notAllowed');
  return best.mayBeVerified ? null : refusalOf(group, 'unverified');
}

export interface Screening {
  readonly poster: Poster;
  /**
   * When a rejection by a group refuses the message. `any` suits a person, who can correct the recipients. A mail server would take
   * it as the answer for `all` of them. The server's own mail has no sender to tell. A post that is not refused is held.
   */
  readonly refuses: 'any' | 'all' | 'never';
  /** Set if a DNS failure may be why the poster has no address. */
  readonly isUncertain?: boolean;
}

/**
 * Returns the groups of a message, each once. Only a recipient that is itself a group can cause a refusal.
 * @throws {OperationError} `postingNotAllowed`, `tooManyRecipients`; transient: `heldMailFull`, `posterUnconfirmed`
 */
export async function screenPost(
  asker: Asker,
  routed: readonly RoutedRecipient[],
  { poster, refuses, isUncertain = false }: Screening,
): Promise<PostTarget[]> {
  const { core, options } = asker;
  const walk = new MemberWalk(core, options);
  const targets: PostTarget[] = [];
  const rejections = new Map<string, OperationError>();
  for (const target of distinctTargets(routed)) {
    const group = await core.query(groups.ref(target.groupId), { kind: 'facts' } as const, options);
    const admission = group && (await decide(asker, walk, group, target.isForwarded ? unknownPoster : poster));
    targets.push(admission === 'admit' ? { ...target, isAdmitted: true } : target);
    if (group?.others !== 'reject' || admission === null || admission === 'admit') continue;
    const mayPass = isUncertain && group.posting !== 'internal';
    rejections.set(group.id, mayPass ? posterUnconfirmed(group) : refusalOf(group, admission));
  }
  const errors = routed.map((each) => (each.isGroup === true ? rejections.get(each.groups![0]!.groupId) : undefined));
  const error = errors.find((each) => each?.transient) ?? errors.find((each) => each !== undefined);
  if (error !== undefined && (refuses === 'any' || (refuses === 'all' && !errors.includes(undefined)))) throw error;
  for (const { address, isAdmitted } of targets)
    if (isAdmitted !== true && (await isHeldMailFull(core, options, address))) throw heldMailFull();
  return targets;
}

export function distinctTargets(routed: readonly RoutedRecipient[]): PostTarget[] {
  const targets = new Map<string, PostTarget>();
  for (const { given, groups: reached = [] } of routed) {
    for (const target of reached) {
      const known = targets.get(target.groupId);
      if (known !== undefined && target.onlyMailboxIds !== undefined) {
        // A post to the group itself reaches its mailboxes too.
        if (known.onlyMailboxIds === undefined) continue;
        const onlyMailboxIds = [...new Set([...known.onlyMailboxIds, ...target.onlyMailboxIds])];
        targets.set(target.groupId, { ...known, onlyMailboxIds });
      } else if (known === undefined || known.isForwarded || known.onlyMailboxIds !== undefined)
        targets.set(target.groupId, { ...target, given });
    }
  }
  if (targets.size <= groupsMax) return [...targets.values()];
  throw refused('tooManyRecipients', {
    problem: `A message can go to at most ${groupsMax} groups.`,
    fix: 'split the recipients across several messages.',
  });
}

function refusalOf({ address, posting }: Group, admission: Admission): OperationError {
  const allowed = posting === 'internal' ? 'senders of its own organisation' : `its ${posting}`;
  const isUnverified = admission === 'unverified' && posting !== 'internal';
  return refused('postingNotAllowed', {
    problem: `${address} accepts messages only from ${allowed}${isUnverified ? ', and the From address is not authenticated' : ''}.`,
    fix: isUnverified
      ? 'send with a login, or through a server that passes SPF or DKIM for the domain in From.'
      : 'remove this recipient, or ask an owner of the group for permission.',
  });
}

const posterUnconfirmed = ({ address }: Group): OperationError =>
  tryLater('posterUnconfirmed', {
    problem: `${address} needs an authenticated sender, and a DNS lookup for the domain in From has failed.`,
    fix: 'try again later.',
  });

/** It does not name the group, which may be the private target of a forward. */
const heldMailFull = (): OperationError =>
  tryLater('heldMailFull', {
    problem: 'The message needs the approval of a moderator, and too many others are waiting for it.',
    fix: 'try again later, or ask an owner of the group to review its held mail.',
  });
