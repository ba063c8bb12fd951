/** Tells the sender of a message that some of its recipients will not get it. */
import type { Turn } from '../../runtime/actor/actor.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { parseSender } from '../mail/address.ts';
import { nothingWished, wantsReport } from '../mail/dsn-wishes.ts';
import { type IncomingMessage, recipientsOf, submittingAccountOf } from '../mail/message.ts';
import type { OutcomeDetail } from '../mail/outcome.ts';
import type { Post, PostTarget } from '../mail/post.ts';
import { tellOutcomes } from '../tracking/client/tell-events.ts';
import { deliveryDomains } from './delivery-domain/protocol.ts';
import { branchesOf, type Rejection, type SpoolCommand } from './spool/protocol.ts';

/** Each DSN is a notice, and the quarantine deletes many messages in one turn. The trace has all recipients. */
const droppedReportsMax = 10;

/** `blocked` suppresses no address. */
export const rejectedByRule = (text: string): OutcomeDetail => ({
  type: 'bounced',
  class: 'blocked',
  reason: 'rejectedByRule',
  enhanced: '5.7.1',
  text,
});

/** Reports the outcome of a post to a group, if its sender has named that group. */
export function tellPostOutcome(turn: Turn, { message }: Post, target: PostTarget, detail: OutcomeDetail): void {
  tellOutcomes(turn, message, [{ ...target, address: target.given }], () => detail);
}

/** Requests a DSN, which needs the body of the message. */
export function tellRejection(
  turn: Turn,
  message: IncomingMessage,
  { address, text, wishes, enhanced = '5.7.1' }: Rejection,
): void {
  if (!wantsReport(wishes, 'failure')) return;
  let domain: string;
  try {
    ({ domain } = parseSender(message.envelope.reversePath));
  } catch (error) {
    if (error instanceof OperationError) return;
    throw error;
  }
  const result = { address, outcome: 'failed', code: 0, enhanced, text } as const;
  turn.tell(deliveryDomains.ref(domain), { kind: 'report', report: 'failure', message, wishes, result }, [
    message.body,
  ]);
}

/** For a quarantined message that is deleted. Only an account gets a DSN, and only for the recipients that it named. */
export function tellNotReleased(turn: Turn, accept: SpoolCommand, text: string): void {
  const { message } = accept;
  const named = [...new Map(namedIn(accept).map((each) => [each.address, each])).values()];
  tellOutcomes(turn, message, named, () => ({ ...rejectedByRule(text), reason: 'notReleased' }));
  // A copy without a submitter was sent on by a script or a group, whose targets the author must not learn.
  if (message.envelope.submitter === null || submittingAccountOf(message.envelope) === null) return;
  for (const each of named.slice(0, droppedReportsMax)) tellRejection(turn, message, { ...each, text });
}

type Named = Omit<Rejection, 'text'> & { readonly index?: number };

/** The entries with an index come last. */
function namedIn(accept: SpoolCommand): Named[] {
  const copies = branchesOf(accept).flatMap(({ isReport, recipients, remote = [], outgoing, post }): Named[] =>
    isReport
      ? []
      : [
          ...(post?.targets ?? []).map((target) => ({ ...target, address: target.given, wishes: nothingWished })),
          ...recipients.flatMap(recipientsOf).map((copy) => ({ wishes: nothingWished, ...copy })),
          ...remote
            .flatMap((share) => share.recipients)
            .filter(({ via }) => via === undefined)
            .map((each) => ({ ...each, wishes: { notify: each.notify, orcpt: each.orcpt, dsn: outgoing!.dsn } })),
        ],
  );
  const uncarried = (accept.outcomes ?? []).map(({ recipient, index }) => ({
    address: recipient,
    index,
    wishes: nothingWished,
  }));
  const all = [...copies, ...uncarried, ...(accept.held ?? []).flatMap(({ parcel }) => namedIn(parcel.accept))];
  return all.sort((a, b) => Number(a.index !== undefined) - Number(b.index !== undefined));
}
