/**
 * Creates and changes webhooks for the admin API.
 *
 * Leaves to the caller: the check of the feature `sendingAtScale`, and the decision who may use a scope, private addresses and subjects.
 */
import type { Actors, Principal } from '../../../runtime/actor/actor.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { partitionRef, partitions } from '../event-log/protocol.ts';
import { webhookStarting } from './codes.ts';
import { entriesBetween } from './log-distance.ts';
import {
  type Cursors,
  type Progress,
  type Webhook,
  type WebhookChange,
  type WebhookScope,
  type WebhookSpec,
  webhookProgress,
  webhookRegistry,
} from './protocol.ts';
import { newSecret } from './signature.ts';
import { checkedDestination } from './url.ts';

export interface WebhookContext {
  readonly core: Actors;
  readonly principal: Principal;
  readonly random: Random;
}

/** The only answer that contains a secret. */
export interface WebhookAndSecret {
  readonly webhook: Webhook;
  readonly secret: string;
}

function endOfLog({ core, principal }: WebhookContext): Promise<Cursors> {
  const lastSeqOf = async (partition: number): Promise<number> =>
    (await core.query(partitionRef(partition), { kind: 'bounds' }, { principal })).lastSeq;
  return Promise.all(partitions.map(lastSeqOf));
}

/**
 * The webhook receives the events that are stored from now on.
 * @throws {OperationError} `badWebhookUrl`, `privateWebhookUrl`, `tooManyWebhooks`
 */
export async function createWebhook(context: WebhookContext, given: WebhookSpec): Promise<WebhookAndSecret> {
  const { core, principal, random } = context;
  const spec = { ...given, destination: checkedDestination(given.destination) };
  const secret = newSecret(random);
  const cursors = await endOfLog(context);
  return { webhook: await core.ask(webhookRegistry, { kind: 'add', spec, secret, cursors }, { principal }), secret };
}

/**
 * @param skipsBacklog discards the events that have not been sent yet, such as those from the time when it was disabled
 * @throws {OperationError} `noSuchWebhook`, `badWebhookUrl`, `privateWebhookUrl`
 */
export async function updateWebhook(
  context: WebhookContext,
  id: string,
  given: WebhookChange,
  skipsBacklog = false,
): Promise<Webhook> {
  const { core, principal } = context;
  const { destination } = given;
  const change = destination === undefined ? given : { ...given, destination: checkedDestination(destination) };
  // First, so that a webhook which is enabled by the change sends nothing of its backlog.
  if (skipsBacklog)
    await core.ask(webhookProgress.ref(id), { kind: 'skip', cursors: await endOfLog(context) }, { principal });
  return await core.ask(webhookRegistry, { kind: 'update', id, change }, { principal });
}

/** Returns false if the webhook does not exist. */
export function removeWebhook({ core, principal }: WebhookContext, id: string): Promise<boolean> {
  return core.ask(webhookRegistry, { kind: 'remove', id }, { principal });
}

/** Removes the webhooks of an account or a domain that is being removed. A later owner of the name must not feed them. */
export async function removeWebhooksOf(
  context: WebhookContext,
  owner: { accountId: string } | { domain: string },
): Promise<void> {
  const isOwned = (scope: WebhookScope): boolean =>
    'accountId' in owner
      ? 'accountId' in scope && scope.accountId === owner.accountId
      : scope.kind === 'domain' && scope.domain === owner.domain;
  const all = await context.core.query(webhookRegistry, { kind: 'list' }, { principal: context.principal });
  for (const { id, scope } of all) if (isOwned(scope)) await removeWebhook(context, id);
}

/** @param overlapMs how long requests are signed with the previous secret too */
export async function rotateSecret(context: WebhookContext, id: string, overlapMs: number): Promise<WebhookAndSecret> {
  const { core, principal, random } = context;
  const secret = newSecret(random);
  return { webhook: await core.ask(webhookRegistry, { kind: 'rotate', id, secret, overlapMs }, { principal }), secret };
}

/** Sends the events since that time again, as far as the log still has them. Returns the number of log entries to read again. */
export async function replayWebhook(context: WebhookContext, id: string, sinceMs: number): Promise<number> {
  const { core, principal } = context;
  const ranges = await Promise.all(partitions.map((partition) => rangeSince(context, partition, sinceMs)));
  const cursors = ranges.map(({ after }) => after);
  started(id, await core.ask(webhookProgress.ref(id), { kind: 'rewind', cursors }, { principal }));
  return ranges.reduce((sum, { after, lastSeq }) => sum + entriesBetween(after, lastSeq), 0);
}

/** Ends all waiting times of the webhook. */
export async function retryWebhook({ core, principal }: WebhookContext, id: string): Promise<Progress> {
  return started(id, await core.ask(webhookProgress.ref(id), { kind: 'retryNow' }, { principal }));
}

function started(id: string, progress: Progress | null): Progress {
  if (progress === null) throw webhookStarting(id);
  return progress;
}

/** Notices can overtake each other, so the times in a partition are only roughly in order. */
const disorderEvents = 200;

/** Finds the cursor before the first event at or after `sinceMs`, by binary search. */
async function rangeSince({ core, principal }: WebhookContext, partition: number, sinceMs: number) {
  const read = (after: number, limit: number) =>
    core.query(partitionRef(partition), { kind: 'read', after, limit }, { principal });
  const { trimmedSeq, lastSeq } = await core.query(partitionRef(partition), { kind: 'bounds' }, { principal });
  let [low, high] = [trimmedSeq, lastSeq];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const [event] = (await read(middle, 1)).events;
    if (event !== undefined && event.atMs < sinceMs) low = event.seq;
    else high = middle;
  }
  while (low > trimmedSeq) {
    const { events } = await read(Math.max(trimmedSeq, low - disorderEvents), disorderEvents);
    const earlier = events.find(({ seq, atMs }) => seq <= low && atMs >= sinceMs);
    if (earlier === undefined) break;
    low = earlier.seq - 1;
  }
  return { after: low, lastSeq };
}
