/** The trace events of posts to groups and of held mail. Operators see them by the domain of `address`. A sender sees only `posted`. */
import type { ActorEvent, Turn } from '../../runtime/actor/actor.ts';
import { senderLine } from './sender-line.ts';

/** The trace has words for these. It shows any other reason as it is. */
export const postReasons: Readonly<Record<string, string>> = {
  notAllowed: 'the sender may not post to it',
  unverified: 'the From address is not authenticated',
  spam: 'it looks like spam',
  automatic: 'it is an automatic message',
  loop: 'it has already passed through this list',
  noSuchGroup: 'the group was removed',
  noMembers: 'no member can receive it',
  failed: 'an error stopped the delivery to the members',
  bounces: 'the member is suspended after bounces',
  unsubscribed: 'the member has unsubscribed',
  suppressed: 'the address is on the suppression list',
  duplicate: 'the member gets it by another address or group',
  disabled: 'the account is disabled',
  unknown: 'the address does not exist',
  shared: 'it is a shared mailbox',
  aliasLoops: 'its aliases are nested too deeply',
  aliasTooWide: 'its aliases have too many targets',
  discarded: 'the address discards its mail',
  removed: 'its account or domain was removed',
  blocked: 'a domain that it leads to blocks the sender',
  rule: 'a mail rule stops the copy',
  undeleted: 'an operator has undeleted it',
  full: 'too much mail is held for this address',
};

/** `via` is the address of the group that contains `address`. */
export type PostEvent =
  /** The fan-out of a group begins. A group that is not nested has `given`, the recipient that led to it. */
  | { readonly kind: 'posted'; readonly address: string; readonly via?: string; readonly given?: string }
  /** A member gets no copy. */
  | { readonly kind: 'skipped'; readonly address: string; readonly via: string; readonly reason: string }
  /** No member of the group gets a copy. */
  | { readonly kind: 'stopped'; readonly address: string; readonly via?: string; readonly reason: string }
  | { readonly kind: 'reviewHeld'; readonly address: string; readonly reason: string }
  /** `by` is the address of an owner or the name of an operator. */
  | { readonly kind: 'reviewReleased' | 'reviewRejected'; readonly address: string; readonly by: string }
  /** Nobody has decided in time, or there was no space to keep it. */
  | { readonly kind: 'reviewExpired'; readonly address: string; readonly reason?: string };

export const postEventKinds: ReadonlySet<string> = new Set<PostEvent['kind']>([
  'posted',
  'skipped',
  'stopped',
  'reviewHeld',
  'reviewReleased',
  'reviewRejected',
  'reviewExpired',
]);

type Recorded = Pick<ActorEvent, 'kind' | 'detail'>;

/** Returns the addresses of the groups that a message was posted to. */
export const groupsIn = (events: readonly Recorded[]): ReadonlySet<unknown> =>
  new Set(events.filter(({ kind }) => kind === 'posted').map(({ detail }) => detail['address']));

/** Tests a mailbox event that the sender must not see. The copy in an archive names its list, which can be a member of another. */
export const isOfMember = ({ detail }: Recorded, groups: ReadonlySet<unknown>): boolean =>
  'via' in detail || groups.has(detail['address']);

export function recordPostEvent(
  turn: Turn,
  message: Parameters<typeof senderLine>[0] & { readonly mailId: string },
  { kind, ...detail }: PostEvent,
): void {
  turn.record({ subject: message.mailId, kind, detail, logLines: senderLine(message) });
}
