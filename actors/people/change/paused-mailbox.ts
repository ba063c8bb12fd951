/** Refuses a change before its first step if it would get stuck at a paused mailbox. A pause that it misses interrupts the change. */
import { actorPaused } from '../../../runtime/actor/codes.ts';
import type { PausedActor } from '../../../runtime/actor/control/protocol.ts';
import { fallback } from '../../../runtime/base/errors.ts';
import { waitAtMost } from '../../../runtime/base/waiting.ts';
import { isFeatureOn } from '../../../runtime/node/feature-check.ts';
import { parseAddress } from '../../mail/address.ts';
import { findEntry } from '../../operations/calls/directory.ts';
import type { PeopleContext } from '../context.ts';

/** The list comes from all shards, and the change may not need one that is down. */
const listMsMax = 1_000;

/** @throws {OperationError} `actorPaused` */
export async function refuseIfPaused(context: PeopleContext, address: string): Promise<void> {
  if (!(await isFeatureOn(context, '0.4.0'))) return;

  const listing = context.core.inspect('pausedActors', {}).catch(fallback([])) as Promise<PausedActor[]>;
  const paused = (await waitAtMost(context.clock, listMsMax, listing)) ?? [];
  if (paused.length === 0) return;

  const entry = await findEntry(context, parseAddress(address));
  if (paused.some(({ kind, key, isResumed }) => kind === 'mailbox' && key === entry?.mailboxId && !isResumed))
    throw actorPaused('mailbox');
}
