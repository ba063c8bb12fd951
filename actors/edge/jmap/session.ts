/** The Session object (RFC 8620 §2). Its state is a hash of the rest, so every node returns the same one. */
import { hash } from 'node:crypto';
import { OperationError } from '../../../runtime/base/errors.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { waitAtMost } from '../../../runtime/base/waiting.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { depthMax, partCharactersMax } from '../../user-data/mailbox/folder-names.ts';
import { copiesPerEmailMax, mailboxes } from '../../user-data/mailbox/protocol.ts';
import { accountIdOf, findAccount, prepare } from './accounts.ts';
import { type Caller, capability, type JmapServices, limits } from './call.ts';
import { collationAlgorithms, emailQuerySortOptions } from './mail/email-query.ts';
import { pushCapabilities } from './push/subscription.ts';
import { sendingCapabilities } from './sending/methods.ts';

/** A session costs two queries for each account, so the responses of this period share one. */
const stateFreshMsPerAccount = 1_000;
/** An unavailable shared mailbox must not delay the requests for other accounts. */
const stateWaitMsMax = 500;
const statesMax = 10_000;

interface KnownState {
  readonly state: string;
  readonly freshMs: number;
  checkedMs: number;
}

export class Sessions {
  readonly #services: JmapServices;
  readonly #states = new LruCache<string, KnownState>(statesMax);

  constructor(services: JmapServices) {
    this.#services = services;
  }

  /** @throws {OperationError} transient. To omit an unavailable account would make clients discard its data. */
  async session(caller: Caller, baseUrl: string): Promise<{ readonly state: string }> {
    const session = await sessionOf(this.#services, caller, baseUrl);
    const state = hash('sha256', JSON.stringify(session), 'base64url').slice(0, 16);
    const freshMs = stateFreshMsPerAccount * Object.keys(session.accounts).length;
    this.#states.set(keyOf(caller, baseUrl), { state, freshMs, checkedMs: this.#services.clock.monotonicMs() });
    return { ...session, state };
  }

  /** Returns `sessionState` for a response. Never rejects. */
  async state(caller: Caller, baseUrl: string): Promise<string> {
    const { clock, bug } = this.#services;
    const known = this.#states.get(keyOf(caller, baseUrl));
    if (known !== undefined && clock.monotonicMs() - known.checkedMs < known.freshMs) return known.state;
    if (known !== undefined) known.checkedMs = clock.monotonicMs();
    const current = this.session(caller, baseUrl).catch((error: unknown) => {
      if (!(error instanceof OperationError)) bug('JMAP session', error);
      return null;
    });
    return (await waitAtMost(clock, stateWaitMsMax, current))?.state ?? known?.state ?? 'unknown';
  }
}

const keyOf = ({ facts, scopes }: Caller, baseUrl: string): string => `${facts.accountId} ${scopes.join()} ${baseUrl}`;

async function sessionOf(services: JmapServices, caller: Caller, baseUrl: string) {
  const { core, messageBytesMax } = services;
  const { facts, principal } = caller;
  const sending = sendingCapabilities(services, caller);
  const [state, push] = await Promise.all([
    core.query(mailboxes.ref(facts.mailboxId), { kind: 'emailState', viewer: null, withShares: true }, { principal }),
    pushCapabilities(services, baseUrl),
  ]);
  if (state?.isReady === false) prepare(core, facts.mailboxId);
  const shared = await Promise.all(
    (state?.own?.shares ?? []).toSorted().map((id) => sharedAccount(services, caller, id)),
  );
  const ownId = accountIdOf(facts.mailboxId);
  const accountCapabilities = { ...mailCapabilities(services, true), ...sending.account };
  // RFC 8620 §2 advises against the core capability here, but mujmap cannot read a session without it.
  const primary = Object.keys(accountCapabilities);
  return {
    capabilities: {
      [capability.core]: { maxSizeUpload: messageBytesMax, ...limits, collationAlgorithms },
      [capability.mail]: {},
      ...sending.session,
      ...push,
    },
    accounts: {
      [ownId]: { name: facts.address, isPersonal: true, isReadOnly: false, accountCapabilities },
      ...Object.fromEntries(shared.filter((entry) => entry !== null)),
    },
    primaryAccounts: Object.fromEntries(primary.map((name) => [name, ownId])),
    username: facts.address,
    apiUrl: `${baseUrl}/jmap/api`,
    downloadUrl: `${baseUrl}/jmap/download/{accountId}/{blobId}/{name}?type={type}`,
    uploadUrl: `${baseUrl}/jmap/upload/{accountId}`,
    eventSourceUrl: `${baseUrl}/jmap/events?types={types}&closeafter={closeafter}&ping={ping}`,
  };
}

async function sharedAccount(
  services: JmapServices,
  caller: Caller,
  mailboxId: string,
): Promise<[string, object] | null> {
  const options = { principal: caller.principal };
  const found = await findAccount(services, caller, accountIdOf(mailboxId), options);
  if (found === null) return null;
  const { id, isReadOnly } = found.account;
  const owner = await services.core.query(accounts.ref(found.state.ownerId), { kind: 'facts' }, options);
  if (!owner.exists) return null;
  return [
    id,
    { name: owner.address, isPersonal: false, isReadOnly, accountCapabilities: mailCapabilities(services, false) },
  ];
}

/** RFC 8621 §1.3.1 */
function mailCapabilities({ messageBytesMax }: JmapServices, mayCreateTopLevelMailbox: boolean): object {
  return {
    [capability.core]: {},
    [capability.mail]: {
      maxMailboxesPerEmail: copiesPerEmailMax,
      maxMailboxDepth: depthMax,
      maxSizeMailboxName: partCharactersMax,
      // Base64 turns 57 bytes into a line of 78. The rest is for the header and the text.
      maxSizeAttachmentsPerEmail: Math.floor(messageBytesMax * 0.7),
      emailQuerySortOptions,
      mayCreateTopLevelMailbox,
    },
  };
}
