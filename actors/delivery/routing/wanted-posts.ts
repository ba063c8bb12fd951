/** Keeps `spam.rejectScore` from refusing a post that a member of the group wants. The fan-out then decides for each member. */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type Assessment, allowableAuthor } from '../../inbound/inspect/assessment.ts';
import { ListCopy } from '../../inbound/inspect/lists/list-copy.ts';
import { isWanting, standingsOf } from '../../inbound/inspect/lists/own-allows.ts';
import { spamDeferral } from '../../inbound/inspect/spam-decision.ts';
import { postedGroupIds } from '../../mail/post.ts';
import { MemberWalk } from './member-walk.ts';
import type { Destinations } from './recipient-router.ts';

/** Bounds the queries that one refused message causes. */
const membersMax = 200;

/** @param refusal of a message that is refused for its score */
export async function unlessMemberWants(
  asker: { readonly core: CoreApi; readonly clock: Clock; readonly options: AskOptions },
  refusal: Assessment,
  recipients: readonly Destinations[],
): Promise<Assessment> {
  // A filter can report a virus and still let the message pass.
  if (refusal.reasons.some(({ result }) => result === 'virus')) return refusal;

  const accepted: Assessment = { ...refusal, objection: null, verdict: 'junk', junk: refusal.junk ?? 'score' };
  const author = allowableAuthor(accepted);
  if (author === null) return refusal;

  const mailboxIds: string[] = [];
  const walk = new MemberWalk(asker.core, asker.options);
  for (const groupId of new Set(postedGroupIds(recipients.flatMap(({ groups = [] }) => groups)))) {
    const end = await walk.visit(groupId, {
      page(_outside, behindAliases, members) {
        for (const { account, suspended } of members) if (account && !suspended) mailboxIds.push(account.mailboxId);
        for (const alias of behindAliases) mailboxIds.push(...alias.mailboxIds);
        return mailboxIds.length >= membersMax;
      },
    });
    if (end !== 'complete') break;
  }

  const { core, clock } = asker;
  const lists = ListCopy.of(core, clock);
  const standings = await standingsOf({ core, clock, lists }, author, mailboxIds.slice(0, membersMax));
  if (standings.some(isWanting)) return accepted;
  return standings.includes('unavailable') ? { ...refusal, objection: spamDeferral, verdict: 'tryLater' } : refusal;
}
