/**
 * GET /v1/messages/{id}: the history of a message, as in `ringpost trace` but filtered for the caller.
 *
 * The sender sees every event, without the folders of other mailboxes or the targets of forwards. A recipient sees only their
 * own copy, so Bcc recipients stay hidden. Other accounts get 404.
 */
import { z } from '@hono/zod-openapi';
import { formatTime } from '../../../../runtime/cli/units.ts';
import type { InspectedEvent } from '../../../admin/status/trace.ts';
import { deliveryDomains } from '../../../delivery/delivery-domain/protocol.ts';
import type { ApiContext, Caller } from './api-context.ts';
import { noSuchMessage } from './codes.ts';
import { hasScope } from './guard.ts';

export const messageHistory = z
  .object({
    id: z.string(),
    role: z
      .enum(['sender', 'recipient'])
      .openapi({ description: 'Whether the account is the sender or a recipient of the message' }),
    events: z.array(
      z.object({
        at: z.iso.datetime(),
        kind: z.string().openapi({ example: 'delivered' }),
        detail: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])),
      }),
    ),
  })
  .openapi('MessageStory');

type History = z.output<typeof messageHistory>;
type Detail = InspectedEvent['detail'];

/** As `timeOrderedId` makes them. */
const idForm = /^[0-9a-z]{26}$/;
/** Where in a mailbox a mail lies: its owner's business. */
const ofMailbox: readonly string[] = ['mailboxId', 'folder', 'uid'];
/** What tells one recipient of others, or of the sender's account. */
const ofSender: readonly string[] = ['recipients', 'submitter'];
/**
 * What a queue for another server says to the sender. Its recipient, the servers it talks to and their words (which name
 * him often) would tell where an alias or a forward leads, and no event says whether the sender gave that address.
 */
const ofQueue: ReadonlySet<string> = new Set([
  ...['from', 'sizeBytes', 'recipients', 'submitter', 'messageId'],
  ...['attempt', 'attempts', 'code', 'enhanced', 'tls', 'tookMs', 'cause', 'decided'],
]);

/** @throws {OperationError} `noSuchMessage` */
export async function historyFor({ core }: ApiContext, caller: Caller, id: string): Promise<History> {
  if (!idForm.test(id)) throw noSuchMessage();
  // A part may lack the event that says whose it is, and a program takes 404 for the last word.
  const found = (await core.inspect('events', { subject: id, isWhole: true })) as readonly InspectedEvent[];
  const events = [...found].sort((a, b) => a.atMs - b.atMs);
  const { facts, scopes } = caller;
  const isOwn = ({ detail }: InspectedEvent): boolean => detail['mailboxId'] === facts.mailboxId;
  if (hasScope(scopes, ['submit']) && events.some(({ detail }) => detail['submitter'] === facts.accountId)) {
    const hidden = (event: InspectedEvent): readonly string[] => {
      if (event.actor === deliveryDomains.kind) return Object.keys(event.detail).filter((name) => !ofQueue.has(name));
      return isOwn(event) ? [] : ofMailbox;
    };
    return { id, role: 'sender', events: events.map((event) => lineOf(event, hidden(event))) };
  }
  if (!hasScope(scopes, ['mail']) || !events.some(isOwn)) throw noSuchMessage();
  const seen = events.filter((event) => event.kind === 'accepted' || isOwn(event));
  return { id, role: 'recipient', events: seen.map((event) => lineOf(event, [...ofSender, 'mailboxId'])) };
}

function lineOf({ atMs, kind, detail }: InspectedEvent, hidden: readonly string[]): History['events'][number] {
  return { at: formatTime(atMs), kind, detail: without(detail, hidden) };
}

const without = (detail: Detail, hidden: readonly string[]): Detail =>
  Object.fromEntries(Object.entries(detail).filter(([name]) => !hidden.includes(name)));
