/** Tells users of their quarantined spam. A digest is plain text, and its link only opens the page on which the user signs in. */
import type { ActorRef } from '../../../runtime/actor/actor.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { formatDuration, formatPlural, formatTime, visibleText } from '../../../runtime/cli/units.ts';
import type { DueDigest, HeldMailProtocol, HeldMessage } from './protocol.ts';
import { type NoticeContext, storeInInbox } from '../routing/server-notice.ts';

export interface Wording {
  readonly keepMs: number;
  /** '' if the cluster has no public address. */
  readonly publicUrl: string;
}

const quotedCharactersMax = 100;

export const pageOf = ({ publicUrl }: Wording, path: string): string =>
  publicUrl === '' ? `the page ${path} of your mail server` : publicUrl + path;

/** Returns the failures, after it has tried every digest. */
export async function sendDigests(
  context: NoticeContext,
  partition: ActorRef<HeldMailProtocol>,
  gapMs: number,
  wording: Wording,
): Promise<unknown[]> {
  const { core, principal } = context;
  const failures: unknown[] = [];
  const pages = pagesOf((after: string | null) =>
    core.ask(partition, { kind: 'digests', gapMs, after }, { principal }),
  );
  for await (const page of pages) {
    for (const due of page.due) {
      await sendDigest(context, partition, due, wording)
        .then(() =>
          core.ask(partition, { kind: 'digested', mailboxId: due.mailboxId, firstId: due.ids[0]! }, { principal }),
        )
        .catch((error: unknown) => failures.push(error));
    }
  }
  return failures;
}

async function sendDigest(
  context: NoticeContext,
  partition: ActorRef<HeldMailProtocol>,
  { mailboxId, ids, count }: DueDigest,
  wording: Wording,
): Promise<void> {
  const { core, principal } = context;
  const found = await Promise.all(ids.map((id) => core.query(partition, { kind: 'find', id }, { principal })));
  const waiting = found.flatMap((each) => (each?.outcome === null ? [each] : []));
  if (waiting.length === 0) return;
  const unlisted = count - ids.length;
  const subject = `${formatPlural(waiting.length + unlisted, 'new message')} in your quarantine`;
  const lines = [
    'These messages look like spam, so they were not delivered. Their senders may be forged.',
    `To read or release one, sign in at ${pageOf(wording, '/account/quarantine')}`,
    `Otherwise you need to do nothing. They are deleted after ${formatDuration(wording.keepMs)}.`,
    ...waiting.flatMap(entryOf),
    ...(unlisted > 0 ? ['', `The page has ${unlisted} more.`] : []),
  ];
  await storeInInbox(context, mailboxId, `digest ${ids[0]}`, () => ({ subject, lines }));
}

const entryOf = ({ from, sender, subject, heldMs }: HeldMessage): string[] => [
  '',
  `  From:    ${quoted(from || sender)}`,
  `  Subject: ${quoted(subject)}`,
  `  Date:    ${formatTime(heldMs)}`,
];

/** Mail clients turn URLs and host names into links, which would then appear to come from the postmaster. */
const quoted = (text: string): string =>
  visibleText(text.slice(0, quotedCharactersMax))
    .replaceAll('://', '[://]')
    .replaceAll(/(?<=[\p{L}\p{N}])[.。．｡](?=\p{L}{2})/gu, '[.]');
