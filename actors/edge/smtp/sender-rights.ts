/** Checks that an authenticated account is still enabled and owns its sender addresses (`routing/own-address.ts`). */
import { readRecent } from '../../../runtime/actor/read-recent.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { type Authors, resendersOf } from '../../mail/authors.ts';
import { foreignAddress } from '../../delivery/routing/own-address.ts';
import { authorsToOwn } from '../../delivery/routing/redirect.ts';
import { currentCredential } from '../listener/current-credential.ts';
import type { Account, Edge } from './dialogue.ts';
import { refusalReply, type Reply, replies } from './replies.ts';

const resentFields = 'Resent-From or Resent-Sender';

/** The reply that refuses it, with the fix; null when it is the account's. @throws {OperationError} cannot say now */
export async function senderRefusal(edge: Edge, account: Account, sender: string): Promise<Reply | null> {
  const foreign = await forbiddenAddress(edge, account, [sender]);
  return foreign === null ? null : notYours('The sender', sender, account);
}

/** RFC 6409 §6.1: what readers see must be the account's too. @throws {OperationError} cannot say now */
export async function authorRefusal(
  edge: Edge,
  account: Account,
  authors: Authors,
  bytes: Uint8Array,
): Promise<Reply | null> {
  const { from, sender, resent } = authors;
  if (from === null || sender === null || resent === null) return replies.malformedAuthors;
  const resenders = resent.length === 0 ? [] : resendersOf(bytes);
  const toOwn = await authorsToOwn(edge.router, edge.hostname, [...from, ...sender, ...resent], resenders);
  const foreign = await forbiddenAddress(edge, account, toOwn);
  if (foreign === null) return null;
  if (resenders.length > 0 && !resenders.includes(foreign)) {
    const text = `Cannot redirect a message from ${foreign.slice(0, 320)}: only authors outside this server's domains are allowed. Forward it instead`;
    return refusalReply(550, '5.7.1', text);
  }
  if (resenders.includes(foreign)) return notYours(resentFields, foreign, account);
  const field = from.includes(foreign) ? 'From' : sender.includes(foreign) ? 'Sender' : resentFields;
  return notYours(field, foreign, account);
}

/**
 * Returns the account as it was at most a second ago. Returns null if it is disabled or removed, or if the session's credential
 * is revoked or has expired. Null is always confirmed by the leader.
 * @param mustConfirm set if the account's facts may lead to a refusal
 * @throws {OperationError} if the account cannot be reached
 */
export async function freshAccount(edge: Edge, account: Account, mustConfirm = false): Promise<Account | null> {
  const { core, limits, knownAccounts } = edge;
  const known = knownAccounts.get(account);
  if (known !== null) return { ...account, facts: known.facts };
  const { changes } = knownAccounts;
  const options = { principal: account.principal, timeoutMs: limits.queryMsMax };
  const ref = accounts.ref(account.facts.accountId);
  const { value, isConfirmed } = await readRecent(
    (how) =>
      Promise.all([
        core.query(ref, { kind: 'facts' } as const, { ...options, ...how }),
        currentCredential(edge, account, limits.queryMsMax, how),
      ]),
    ([facts, credential]) => !mustConfirm && facts.enabled && credential !== null,
  );
  const [facts, credential] = value;
  if (!facts.enabled || credential === null) return null;
  const fresh = { ...account, facts, credential };
  if (isConfirmed) knownAccounts.keep(fresh, changes);
  return fresh;
}

/** Uses the current send-as permissions instead of those of the login, so that a change applies to open sessions. */
async function forbiddenAddress(edge: Edge, account: Account, addresses: readonly string[]): Promise<string | null> {
  const { mailboxId } = account.facts;
  // An account with permissions probably uses one. Proving first that it does not own the address would need the leader.
  const expected = account.facts.sendAs?.length ? (await freshAccount(edge, account))?.facts.sendAs : [];
  const foreign = await foreignAddress(edge.router, mailboxId, addresses, expected);
  if (foreign === null) return null;
  const granted = (await freshAccount(edge, account, true))?.facts.sendAs ?? [];
  return granted.length === 0 ? foreign : await foreignAddress(edge.router, mailboxId, addresses, granted);
}

function notYours(what: string, address: string, { facts }: Account): Reply {
  const fix = `Use ${facts.address}, or ask an operator to add the address to your account`;
  return refusalReply(550, '5.7.1', `${what} ${address.slice(0, 320)} is not an address of this account. ${fix}`);
}
