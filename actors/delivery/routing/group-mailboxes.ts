/**
 * Applies a group's rule on posting to the mail that is addressed to its shared mailbox or its archive.
 *
 * The mail of an admitted sender is delivered as to any mailbox. Other mail becomes a post for that mailbox alone, which is then
 * refused or held like any post. Inbound mail from the null sender is always held, because a refused bounce is lost.
 */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type Group, groups } from '../../directory/group/protocol.ts';
import type { Poster } from '../../mail/post.ts';
import type { RoutedRecipient } from './copies.ts';
import { admissionOf } from './posting.ts';

/** @throws {OperationError} transient if the directory cannot be read */
export async function withPostingRules(
  { core, options }: { readonly core: CoreApi; readonly options: AskOptions },
  routed: readonly RoutedRecipient[],
  poster: Poster,
  hasNullSender = false,
): Promise<RoutedRecipient[]> {
  const closed = new Map<string, Group>();
  for (const id of new Set(routed.flatMap(({ groupMailboxes = [] }) => groupMailboxes.map(({ groupId }) => groupId)))) {
    const group = await core.query(groups.ref(id), { kind: 'facts' }, options);
    if (group !== null && (await admissionOf(core, options, group, poster)) !== 'admit') closed.set(id, group);
  }
  return routed.map((recipient) => asPosts(recipient, closed, hasNullSender));
}

/** @param closed the groups that do not admit the sender, by id */
function asPosts(
  recipient: RoutedRecipient,
  closed: ReadonlyMap<string, Group>,
  hasNullSender: boolean,
): RoutedRecipient {
  let result = recipient;
  for (const { mailboxId, groupId, isNamed } of recipient.groupMailboxes ?? []) {
    const group = closed.get(groupId);
    // The addresses keep their mark when the mailbox is detached.
    if (group === undefined || ![group.sharedMailboxId, group.list?.archiveMailboxId].includes(mailboxId)) continue;

    const target = { groupId, address: group.address, onlyMailboxIds: [mailboxId] };
    const { mailboxIds, bypassedMailboxIds = [], groups: others = [] } = result;
    // `screenPost` refuses only a recipient with `isGroup`.
    if (isNamed)
      return {
        ...result,
        mailboxIds: [],
        bypassedMailboxIds: [],
        remote: [],
        groups: [target],
        ...(!hasNullSender && { isGroup: true }),
      };
    // As for a forward to a group: the account keeps the message, because the post may expire.
    const kept = [...new Set([...mailboxIds, ...bypassedMailboxIds])].filter((id) => id !== mailboxId);
    result = { ...result, mailboxIds: kept, bypassedMailboxIds: [], groups: [...others, target] };
  }
  return result;
}
