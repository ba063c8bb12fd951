/**
 * The greylist (RFC 6647) remembers first delivery attempts, and the clients that have retried one. A client is a network or a
 * domain that passed SPF. Clients are spread over a fixed number of actors, each of bounded size.
 */
import { hash } from 'node:crypto';
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';

export interface Attempt {
  /** From `digestOf`. */
  readonly client: string;
  /** The digest of the client, the sender and the recipient. */
  readonly triplet: string;
  /** The time after the first attempt from which a retry passes. */
  readonly delayMs: number;
}

export type Standing =
  /** The client has retried before. If `isStale`, recording the attempt keeps it from expiring. */
  | { readonly state: 'known'; readonly isStale: boolean }
  | { readonly state: 'new' | 'early'; readonly waitMs: number }
  | { readonly state: 'retried' }
  /** There is no room for a new attempt, so its retry could not be recognised. */
  | { readonly state: 'full' };

export interface GreylistProtocol {
  /** Answers the standing that the client had before. */
  command: Attempt & { readonly kind: 'record' };
  query: Attempt & { readonly kind: 'standing' };
  notice: never;
  answers: { record: Standing; standing: Standing };
}

export const greylists = defineActor<GreylistProtocol>('greylist');

/** Keeps rows small, and addresses out of the store. */
export const digestOf = (...parts: readonly string[]): string =>
  hash('sha256', parts.join('\n'), 'base64url').slice(0, 22);

/** The first character of a digest selects one of 64 actors. */
export const greylistOf = (client: string): ActorRef<GreylistProtocol> => greylists.ref(client.charAt(0));
