/** Finds the mailboxes behind JMAP accounts, and prepares a mailbox at its first use. */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import { waitAtMost } from '../../../runtime/base/waiting.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type EmailState, type FolderId, mailboxes } from '../../user-data/mailbox/protocol.ts';
import { type Account, type Caller, JmapError, type JmapServices } from './call.ts';

type Services = Pick<JmapServices, 'core' | 'clock'>;

/** Below the minute after which clients and proxies stop waiting. */
const prepareWaitMsMax = 20_000;

/** RFC 8620 §1.2 advises against an id that starts with a digit. */
export const accountIdOf = (mailboxId: string): string => `A${mailboxId}`;

/** Equals the MAILBOXID of IMAP. */
export const mailboxIdOf = ({ viewer, mailboxId }: Account, folderId: FolderId): string =>
  viewer === null ? `F${folderId}` : `F${folderId}-${mailboxId}`;

/** Returns null unless the id can name a folder of the account. */
export function folderIdOf(account: Account, id: string): FolderId | null {
  const folderId = Number(/^F([1-9]\d{0,14})/.exec(id)?.[1] ?? 0);
  return folderId > 0 && mailboxIdOf(account, folderId) === id ? folderId : null;
}

/** Returns null if the account does not exist, or the caller has no access. The mailbox may be unprepared. */
export async function findAccount(
  { core }: Pick<Services, 'core'>,
  { facts }: Pick<Caller, 'facts'>,
  id: string,
  options: AskOptions,
): Promise<{ readonly account: Account; readonly state: EmailState } | null> {
  const mailboxId = /^A([\w-]{1,100})$/.exec(id)?.[1];
  if (mailboxId === undefined) return null;
  const [ref, viewer] = [mailboxes.ref(mailboxId), mailboxId === facts.mailboxId ? null : facts.accountId];
  const state = await core.query(ref, { kind: 'emailState', viewer }, options);
  if (state === null || !state.mayRead) return null;
  return { account: { id, mailboxId, ref, viewer, isReadOnly: !state.mayWrite }, state };
}

/** @throws {JmapError} `accountNotFound`, `serverUnavailable` */
export async function openAccount(
  services: Services,
  caller: Caller,
  id: string,
  options: AskOptions,
): Promise<Account> {
  const found = await findAccount(services, caller, id, options);
  if (found === null) throw new JmapError('accountNotFound', 'The account does not exist, or is not shared with you.');
  if (found.state.isReady) return found.account;
  const preparation = prepare(services.core, found.account.mailboxId);
  if ((await waitAtMost(services.clock, prepareWaitMsMax, preparation.done)) !== null) return found.account;
  const progress = `${preparation.percent} % done`;
  throw new JmapError(
    'serverUnavailable',
    `The mailbox is being prepared for JMAP (${progress}). Try again in a minute.`,
  );
}

interface Preparation {
  readonly done: Promise<true>;
  percent: number;
}

const preparations = new WeakMap<CoreApi, Map<string, Preparation>>();

/** Continues after the request that started it has ended. After a failure, the next request resumes it. */
export function prepare(core: CoreApi, mailboxId: string): Preparation {
  const running = preparations.get(core) ?? new Map<string, Preparation>();
  preparations.set(core, running);
  const known = running.get(mailboxId);
  if (known !== undefined) return known;
  const run = async (): Promise<true> => {
    for (;;) {
      const options = { principal: { kind: 'node', id: 'jmap' } } as const;
      const step = await core.ask(mailboxes.ref(mailboxId), { kind: 'prepareEmails' }, options);
      if (step.isReady) return true;
      preparation.percent = Math.min(99, Math.floor((100 * step.prepared) / step.messages));
    }
  };
  const preparation = { done: run(), percent: 0 };
  running.set(mailboxId, preparation);
  const forget = (): void => void running.delete(mailboxId);
  preparation.done.then(forget, forget);
  return preparation;
}
