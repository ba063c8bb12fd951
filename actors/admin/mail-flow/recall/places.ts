/**
 * Finds the places that may have a copy of a message: mailboxes, and entries of the held mail.
 *
 * A copy is recognised only by the id that this server gave the message. Its sender chooses the Message-ID, so that selects nothing.
 */
import { eventsKeptMs } from '../../../../runtime/actor/janitor.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import { timeOfId } from '../../../../runtime/base/ids.ts';
import { formatTime, visibleText } from '../../../../runtime/cli/units.ts';
import {
  allHeldMail,
  deletedScope,
  heldMail,
  heldMailOf,
  heldMailWith,
  type HeldMessage,
  heldPartitions,
  type HeldPosition,
  listedMax,
  quarantineReasons,
  quarantineScopes,
} from '../../../delivery/held-mail/protocol.ts';
import type { StoredNotice } from '../../../delivery/scheduling/assistants.ts';
import { type CopySearch, type DeliveredCopy, mailboxes } from '../../../user-data/mailbox/protocol.ts';
import type { DomainView } from '../../../operations/calls/domain-view.ts';
import { EventView } from '../../endpoints/visible-events.ts';
import type { AdminContext } from '../../endpoints/admin-context.ts';
import { ask, query } from '../../../operations/calls/directory.ts';
import { requestArgs, sourcesOf } from '../../../operations/ediscovery/sources.ts';
import { ownerOf } from '../logs/searched-account.ts';
import { memberFields } from '../trace/trace-members.ts';
import { idsNamedBy, type TraceEvent } from '../trace/trace.ts';
import type { InspectedEvent } from '../../../../runtime/actor/history.ts';

export interface TracedMail {
  readonly mailId: string;
  /** No copy was stored before this time. */
  readonly sinceMs: number;
  readonly events: readonly InspectedEvent[];
  /** The events that the caller may see. */
  readonly visible: readonly TraceEvent[];
  readonly domains: DomainView;
}

export interface PlacedCopy extends DeliveredCopy {
  /** Set for a notice about the message, which is in the mailbox of this assistant. */
  readonly assistant?: string;
}

export interface Place {
  readonly kind: 'mailbox' | 'removedMailbox' | 'quarantine' | 'moderation';
  /** The present address of the account, or the one for which the message is held. */
  readonly address: string;
  /** Held mail has none. */
  readonly mailboxId?: string;
  readonly copies: readonly PlacedCopy[];
  recall(keepMs: number): Promise<unknown>;
  undo(): Promise<unknown>;
}

/** Starts the key of a held message. It sorts before every mailbox id, because a release moves mail from there into mailboxes. */
const heldMark = ' ';
const heldScopes = [allHeldMail, ...quarantineReasons.map((reason) => quarantineScopes.of(allHeldMail, reason))];

export const nothingToRecall = (id: string): OperationError =>
  refused('nothingToRecall', {
    problem: `No message was found for "${id}".`,
    fix: 'find its id with "ringpost trace ADDRESS". A Message-ID works for 30 days.',
  });

/** @throws {OperationError} `listIncomplete` while a shard is unavailable */
export async function traceMail(context: AdminContext, mailId: string): Promise<TracedMail> {
  const view = await EventView.of(context);
  const asked = { subject: mailId, isWhole: true, bulk: [memberFields, []] };
  const events = ((await context.core.inspect('events', asked)) as InspectedEvent[]).toSorted(
    (a, b) => a.atMs - b.atMs,
  );
  const timed = events.map((event) => ({ ...event, at: formatTime(event.atMs) }));
  const visible = view.trace({ mailId, isWhole: true, events: timed }).events;

  // The clocks of the nodes can differ. An id from the future says nothing about the time.
  const acceptedMs = Math.min(timeOfId(mailId), events[0]?.atMs ?? Infinity);
  const sinceMs = acceptedMs > context.clock.nowMs() ? 0 : acceptedMs - dayMs;
  return { mailId, sinceMs, events, visible, domains: view.domains.ofMessage(mailId) };
}

/** @throws {OperationError} `nothingToRecall`, `messageIdAmbiguous` */
export async function traceMessageId(context: AdminContext, text: string): Promise<TracedMail> {
  const found: TracedMail[] = [];
  for (const mailId of await idsNamedBy(context, `<${text.replace(/^<|>$/g, '')}>`)) {
    const mail = await traceMail(context, mailId);
    if (mail.visible.some(({ kind }) => kind === 'accepted')) found.push(mail);
  }
  if (found.length === 0) throw nothingToRecall(text);
  if (found.length === 1) return found[0]!;

  const choices = found.map(({ mailId, visible }) => {
    const { at, detail } = visible.find(({ kind }) => kind === 'accepted')!;
    return `${mailId} (${at}, from <${visibleText(String(detail['from']))}>)`;
  });
  throw refused('messageIdAmbiguous', {
    problem: `Several messages have this Message-ID, so nothing was changed: ${choices.sort().join(', ')}.`,
    fix: 'check each id with "ringpost mailbox recall ID --dry-run", and recall those that you mean.',
  });
}

/** Returns the sorted keys of the places behind `after`. Without a complete trace, these are all mailboxes that the caller may see. */
export async function placeKeys(context: AdminContext, mail: TracedMail, after: string): Promise<string[]> {
  const { mailId, sinceMs, events } = mail;
  const isWide =
    timeOfId(mailId) + eventsKeptMs < context.clock.nowMs() + dayMs ||
    events.some(({ kind }) => kind === 'truncated' || kind === 'damaged');
  const keysOf = (kind: string): string[] => events.filter(({ actor }) => actor === kind).map(({ key }) => key);

  const keys = new Set([...keysOf(mailboxes.kind), ...(await listedPlaces(context, mailId))]);
  // A mailbox records no event for mail that it keeps as discarded.
  for (const { detail } of events) if (typeof detail['mailboxId'] === 'string') keys.add(detail['mailboxId']);
  if (isWide) {
    const { sources } = await sourcesOf(context, requestArgs.parse({}));
    for (const { kind, key } of sources) if (kind === 'mailbox') keys.add(key);
  }

  if (after === '' || after.startsWith(heldMark)) {
    const partitions = new Set(isWide ? heldPartitions.map(({ key }) => key) : keysOf(heldMail.kind));
    for (const partition of partitions) {
      for await (const held of heldSince(context, partition, sinceMs))
        if (held.mailId === mailId) keys.add(heldMark + held.id);
    }
  }
  return [...keys].filter((key) => key > after).sort();
}

async function listedPlaces(context: AdminContext, mailId: string): Promise<string[]> {
  const keys: string[] = [];
  for (;;) {
    const page = await query(context, heldMailOf(mailId), { kind: 'recallPlaces', mailId, after: keys.at(-1) ?? null });
    if (page.length === 0) return keys;
    keys.push(...page);
  }
}

async function* heldSince(context: AdminContext, partition: string, sinceMs: number): AsyncIterable<HeldMessage> {
  for (const scope of [...heldScopes, ...heldScopes.map(deletedScope)]) {
    let after: HeldPosition | null | undefined = null;
    do {
      const page: readonly HeldMessage[] = await query(context, heldMail.ref(partition), {
        kind: 'list',
        scopes: [scope],
        after,
        limit: listedMax,
      });
      yield* page;
      after = page[listedMax - 1];
    } while (after !== undefined && after.heldMs >= sinceMs);
  }
}

/** Returns `foreign` if it is outside the caller's domains, and `gone` if it no longer exists. */
export const openPlace = (context: AdminContext, mail: TracedMail, key: string): Promise<Place | 'foreign' | 'gone'> =>
  key.startsWith(heldMark) ? openHeld(context, mail, key.slice(heldMark.length)) : openMailbox(context, mail, key);

async function openHeld(context: AdminContext, { domains }: TracedMail, id: string): ReturnType<typeof openPlace> {
  const ref = heldMailWith(id);
  const found = await query(context, ref, { kind: 'find', id });
  const held = found?.outcome === null ? found : found?.kept;
  if (held === undefined) return 'gone';
  if (!domains.ownsAddress(held.address)) return 'foreign';

  const { address, subject, sender: reversePath, recall } = held;
  const isDeleted = recall?.wasDeleted ?? held.deleted !== undefined;
  const isOfServer = !domains.isLimited;
  return {
    kind: held.quarantine === undefined ? 'moderation' : 'quarantine',
    address,
    copies: [{ folderName: '', flags: [], subject, reversePath, isDeleted, ...(recall && { recall }) }],
    recall: (keepMs) => ask(context, ref, { kind: 'recall', id, isOfServer, keepMs }),
    undo: () => ask(context, ref, { kind: 'undoRecall', id, isOfServer }),
  };
}

async function openMailbox(
  context: AdminContext,
  mail: TracedMail,
  mailboxId: string,
  isNotice = false,
): ReturnType<typeof openPlace> {
  const { mailId, sinceMs, domains, events } = mail;
  const ref = mailboxes.ref(mailboxId);
  const owner = await ownerOf(context, mailboxId);
  const address = owner ?? (await query(context, ref, { kind: 'removal' }))?.address;
  if (address === undefined) return 'gone';
  if (!domains.ownsAddress(address)) return 'foreign';

  const copies: DeliveredCopy[] = [];
  let search: CopySearch = { mailId, sinceMs, from: null, ...(isNotice && { isNotice }) };
  do {
    const page = await query(context, ref, { kind: 'deliveredCopies', ...search });
    copies.push(...page.copies);
    search = { ...search, from: page.next };
  } while (search.from !== null);

  // Later mail that was stored while the clock was behind makes the search start too late.
  if (copies.length === 0 && sinceMs > 0 && events.some(({ key }) => key === mailboxId))
    return await openMailbox(context, { ...mail, sinceMs: 0 }, mailboxId, isNotice);

  const isOfServer = !domains.isLimited;
  return {
    kind: owner === undefined ? 'removedMailbox' : 'mailbox',
    address,
    mailboxId,
    copies,
    recall: (minimumMs) => ask(context, ref, { kind: 'recall', ...search, isOfServer, minimumMs }),
    undo: () => ask(context, ref, { kind: 'undoRecall', ...search, isOfServer }),
  };
}

/** Counts the notices as copies of the place, so that they are listed, taken and put back with it. It omits those outside the caller's domains. */
export async function withNotices(
  context: AdminContext,
  mail: TracedMail,
  place: Place,
  notices: readonly StoredNotice[],
): Promise<Place> {
  const all = [place];
  const copies = [...place.copies];
  for (const { mailboxId, mailId } of notices) {
    const sinceMs = Math.min(mail.sinceMs, timeOfId(mailId) - dayMs);
    const opened = await openMailbox(context, { ...mail, mailId, sinceMs }, mailboxId, true);
    if (typeof opened === 'string') continue;

    all.push(opened);
    copies.push(...opened.copies.map((copy) => ({ ...copy, assistant: opened.address })));
  }
  return {
    ...place,
    copies,
    recall: (keepMs) => Promise.all(all.map((each) => each.recall(keepMs))),
    undo: () => Promise.all(all.map((each) => each.undo())),
  };
}
