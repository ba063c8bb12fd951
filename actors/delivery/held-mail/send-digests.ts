/** Tells users of their quarantined spam. A digest is plain text, and its link only opens the page on which the user signs in. */
import type { ActorRef } from '../../../runtime/actor/actor.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { formatPlural, visibleText } from '../../../runtime/cli/units.ts';
import type { DueDigest, HeldMailProtocol, HeldMessage } from './protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { notifyPeople } from '../routing/notify-people.ts';
import { accountOfMailbox, type NoticeContext, readableTime } from '../routing/server-notice.ts';

export interface Wording {
  readonly keepMs: number;
  readonly keepDeletedMs: number;
  /** '' if the node has no HTTP listener. */
  readonly publicUrl: string;
}

const quotedCharactersMax = 100;

export const pageOf = ({ publicUrl }: Wording, path: string): string =>
  publicUrl === '' ? `the page ${path} of your mail server` : publicUrl + path;

/** Returns the failures, after it has tried every digest. Adds the domains in which no person gets one to `untold`. */
export async function sendDigests(
  context: NoticeContext,
  partition: ActorRef<HeldMailProtocol>,
  gapMs: number,
  wording: Wording,
  untold: Set<string>,
): Promise<unknown[]> {
  const { core, principal } = context;
  const failures: unknown[] = [];
  const pages = pagesOf((after: string | null) =>
    core.ask(partition, { kind: 'digests', gapMs, after }, { principal }),
  );
  for await (const page of pages) {
    for (const due of page.due) {
      await sendDigest(context, partition, due, wording)
        .then(async (domain) => {
          if (domain !== null) untold.add(domain);
          else
            await core.ask(
              partition,
              { kind: 'digested', mailboxId: due.mailboxId, firstId: due.ids[0]! },
              { principal },
            );
        })
        .catch((error: unknown) => failures.push(error));
    }
  }
  return failures;
}

/** Returns the domain of the account if no person gets the digest, and else null. */
async function sendDigest(
  context: NoticeContext,
  partition: ActorRef<HeldMailProtocol>,
  { mailboxId, ids, count }: DueDigest,
  wording: Wording,
): Promise<string | null> {
  const { core, clock, principal } = context;
  const { activeBlocks, withoutBlockedAuthors } = await import('../filter/own-blocks.ts');
  const blocks = await activeBlocks({ core, clock, options: { principal } }, mailboxId);
  const found = await Promise.all(ids.map((id) => core.query(partition, { kind: 'find', id }, { principal })));
  const undecided = found.flatMap((each) => (each?.outcome === null ? [each] : []));
  const waiting = withoutBlockedAuthors(blocks, undecided);
  // The authors of these are unknown, so they are reported even if all listed ones are blocked.
  const unlisted = count - ids.length;
  const account = await accountOfMailbox(context, mailboxId);
  if (undecided.length === 0 || waiting.length + unlisted === 0 || account === null) return null;

  const { address, enabled } = account;
  const counted = formatPlural(waiting.length + unlisted, 'new message');
  const dated = waiting.length > 0 ? waiting : undecided;
  const expiresMs = Math.min(...dated.map(({ keptSinceMs }) => keptSinceMs)) + wording.keepMs;
  const forOperator = `An operator can release them at ${pageOf(wording, '/console/quarantine')}`;
  const summary = (step: string): string[] => [
    `Some messages to ${address} look like spam, so they were not delivered. Their senders may be forged.`,
    step,
    `Otherwise you need to do nothing. The first is deleted ${unlisted > 0 ? 'before' : 'on'} ${readableTime(expiresMs)}.`,
  ];
  const outsideLines = summary(
    enabled
      ? `To read or release one, sign in as ${address} at ${pageOf(wording, '/account/quarantine')}`
      : forOperator,
  );
  const lines = [
    ...outsideLines,
    ...waiting.flatMap(entryOf),
    ...(unlisted > 0 ? ['', `The page has ${unlisted} more.`] : []),
  ];
  const key = `digest ${ids[0]}`;
  if (await notifyPeople(context, address, { key, subject: `${counted} in your quarantine`, lines, outsideLines }))
    return null;

  const domain = domainOfAddress(address);
  const notice = { key, subject: `${counted} in the quarantine of ${address}`, lines: summary(forOperator) };
  return (await notifyPeople(context, `postmaster@${domain}`, notice)) ? null : domain;
}

const entryOf = ({ from, sender, subject, heldMs }: HeldMessage): string[] => [
  '',
  `  From:    ${quoted(from || sender)}`,
  `  Subject: ${quoted(subject)}`,
  `  Date:    ${readableTime(heldMs)}`,
];

/** Mail clients turn URLs and host names into links, which would then appear to come from the postmaster. */
const quoted = (text: string): string =>
  visibleText(text.slice(0, quotedCharactersMax))
    .replaceAll('://', '[://]')
    .replaceAll(/(?<=[\p{L}\p{N}])[.。．｡](?=\p{L}{2})/gu, '[.]');
