/**
 * Ends long-lived sessions whose credential is no longer valid.
 *
 * A revoked password or a disabled account takes effect within seconds, through the core's topic for changed accounts. An
 * expired token or a missed notification takes effect within a minute.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Authentication } from '../../directory/account/authenticate.ts';
import { accountChangedTopic } from '../../directory/account/protocol.ts';
import { currentCredential } from './current-credential.ts';

interface WatchedSession {
  /** Null before the log-in. */
  readonly account: Extract<Authentication, { readonly kind: 'authenticated' }> | null;
}

/** How often it is seen who is to be looked at: also an account that changes all the time is looked at no more often. */
const lookMs = 1_000;
const everyMs = 60_000;
const spreadSeconds = 50;
/** After nobody could say. */
const againMs = 5_000;
/** At one time; the others follow a second later. */
const checksMax = 500;
const askMsMax = 30_000;

interface WatchingEdge {
  readonly core: CoreApi;
  readonly clock: Clock;
}

interface SessionRules<Session> {
  /** Returns undefined before the login. */
  accountIdOf(session: Session): string | undefined;
  /** @throws {OperationError} transient */
  isValid(session: Session): Promise<boolean>;
  end(session: Session): void;
}

/** @param end of a session that may go on no longer. Returns a function that ends the watch. */
export function watchAccounts<Session extends WatchedSession>(
  edge: WatchingEdge,
  sessions: ReadonlySet<Session>,
  end: (session: Session) => void,
): () => void {
  return watchSessions(edge, sessions, {
    accountIdOf: ({ account }) => account?.facts.accountId,
    isValid: async ({ account }) => (await currentCredential(edge, account!, askMsMax)) !== null,
    end,
  });
}

/** Like `watchAccounts`, for sessions of any kind. */
export function watchSessions<Session extends object>(
  { core, clock }: WatchingEdge,
  sessions: ReadonlySet<Session>,
  rules: SessionRules<Session>,
): () => void {
  const dueMs = new WeakMap<Session, number>();
  /** Sessions that begun together, as after a restart, are not looked at together ever after. */
  let begun = 0;
  /** Null: whichever. */
  const changed = new Set<string | null>();
  const check = async (session: Session) => {
    dueMs.set(session, clock.monotonicMs() + everyMs);
    try {
      if (!(await rules.isValid(session))) rules.end(session);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      dueMs.set(session, clock.monotonicMs() + againMs);
    }
  };
  const look = (): void => {
    const nowMs = clock.monotonicMs();
    let checks = 0;
    for (const session of sessions) {
      const accountId = rules.accountIdOf(session);
      if (accountId === undefined) continue;
      if (changed.has(null) || changed.has(accountId)) dueMs.set(session, nowMs);
      const ownMs = dueMs.get(session);
      if (ownMs === undefined) dueMs.set(session, nowMs + everyMs - (begun++ % spreadSeconds) * 1_000);
      else if (ownMs <= nowMs && checks++ < checksMax) void check(session);
    }
    changed.clear();
    cancel = clock.after(lookMs, look);
  };
  let cancel = clock.after(lookMs, look);
  const unsubscribe = core.subscribe(accountChangedTopic, (value) => void changed.add(value as string | null));
  return () => {
    cancel();
    unsubscribe();
  };
}
