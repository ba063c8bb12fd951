/**
 * The login failures actor counts failed logins for the whole cluster. There is one per client and one per account that has recent
 * failures, and an account's actor also remembers the clients from which it has logged in.
 */
import { hash } from 'node:crypto';
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';

export interface FailureCount {
  readonly count: number;
  /** The time until the count is forgotten. */
  readonly leftMs: number;
}

export interface FailureFacts {
  readonly all: FailureCount;
  /** Set if the account has logged in from the client: the failures of that pair, and the time since the login was recorded. */
  readonly known: (FailureCount & { readonly ageMs: number }) | null;
}

export type LoginFailuresCommand =
  /** The count starts again `windowMs` after its first failure. */
  | { readonly kind: 'failed'; readonly client: string; readonly windowMs: number }
  /** For an account: resets its count and remembers the client. */
  | { readonly kind: 'succeeded'; readonly client: string };

export type LoginFailuresQuery = { readonly kind: 'facts'; readonly client: string };

export interface LoginFailuresAnswers {
  failed: Record<string, never>;
  succeeded: Record<string, never>;
  facts: FailureFacts;
}

export interface LoginFailuresProtocol {
  command: LoginFailuresCommand;
  query: LoginFailuresQuery;
  notice: never;
  answers: LoginFailuresAnswers;
}

export const loginFailures = defineActor<LoginFailuresProtocol>('login-failures');

/** @param client as `clientOf` returns it */
export const failuresOfClient = (client: string): ActorRef<LoginFailuresProtocol> =>
  loginFailures.ref(`client ${client}`);

/** The name is hashed, because it can be any text, even a password that was typed into the wrong field. */
export const failuresOfAccount = (name: string): ActorRef<LoginFailuresProtocol> =>
  loginFailures.ref(`account ${hash('sha256', name, 'base64url')}`);
