/** The entry to filtering at delivery. `routing/dispatch.ts` loads it when the first message to a filtered mailbox arrives. */
import type { AskOptions, BodyAttachment } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Parcel } from '../routing/dispatch.ts';
import { RecipientRouter, routeLimits } from '../routing/recipient-router.ts';
import type { FilteredMail, FilterRun } from './filtered-mail.ts';
import { withPlans } from './plan.ts';
import { fitForOlderNodes } from './older-nodes.ts';

const lookUpMsMax = 20_000;
/** Of all redirects and replies that one message causes. */
const destinationsMax = 1_000;

export function startRun(core: CoreApi, random: Random, { principal }: AskOptions): FilterRun {
  const options = { principal, timeoutMs: lookUpMsMax };
  const router = new RecipientRouter(core, routeLimits, options, null);
  return { core, random, options, router, bodies: [], charges: new Map(), destinationsLeft: destinationsMax };
}

/**
 * Returns the message, the local copies with their plans, and the further bodies that the commit needs.
 * @throws {OperationError} `rejectedByFilter` if every recipient rejects the message, or a transient error
 */
export async function filterCopies(
  run: FilterRun,
  mail: FilteredMail,
  { local: copies, remote }: Pick<Parcel, 'local' | 'remote'>,
): Promise<Pick<Parcel, 'message' | 'local'> & { readonly bodies: readonly BodyAttachment[] }> {
  const local = await withPlans(run, copies, { mail, through: [], depth: 0 });
  // The sender's own copy has no address.
  const reasons = local.filter(({ address }) => address !== '').map(({ filter }) => filter?.rejection?.reason);
  // SMTP has one reply for all recipients (RFC 5429 §2.1.2).
  if (remote.length === 0 && !reasons.includes(undefined)) {
    throw refused('rejectedByFilter', reasons[0] || 'The recipient does not accept this message.');
  }
  return { ...(await fitForOlderNodes(run.core, { message: mail.message, local })), bodies: run.bodies };
}
