/**
 * Decides which addresses an account may send as, for all edges.
 *
 * An account owns every address that delivers to its mailbox, including shared aliases and details (`ann+lists@`). The owner
 * of a catch-all may also send as any unassigned address of the domain, in order to reply from it. An operator can grant
 * more (`AccountFacts.sendAs`). Callers choose which addresses of a message to check, and word the refusal.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { type Address, parseSender } from '../../mail/address.ts';
import type { RecipientRouter } from './recipient-router.ts';

/** More than any mail has authors; each costs questions to the core. What is beyond counts as nobody's. */
const addressesMax = 20;

/**
 * Returns the first of `addresses` that is malformed, or neither delivers to the mailbox nor is granted. Null if there is none.
 * @throws {OperationError} what the core answers when it cannot say
 */
export async function foreignAddress(
  router: RecipientRouter,
  mailboxId: string,
  addresses: readonly string[],
  granted: readonly string[] = [],
): Promise<string | null> {
  const distinct = [...new Set(addresses)];
  const asked = distinct.slice(0, addressesMax);
  const owned = await Promise.all(asked.map((address) => mayUse(router, address, mailboxId, granted)));
  return distinct.find((_, i) => owned[i] !== true) ?? null;
}

async function mayUse(
  router: RecipientRouter,
  text: string,
  mailboxId: string,
  granted: readonly string[],
): Promise<boolean> {
  let address: Address;
  try {
    address = parseSender(text);
  } catch (error) {
    if (error instanceof OperationError) return false;
    throw error;
  }
  if (granted.includes(address.normalised) || granted.includes(`@${address.domain}`)) return true;
  return router.leadsTo(address, mailboxId);
}
