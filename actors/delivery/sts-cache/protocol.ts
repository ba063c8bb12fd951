/**
 * The MTA-STS cache actor holds the last fetched policy of one remote domain until its `max_age` has passed (RFC 8461 §3.3).
 * Its key is the domain in A-labels. Ages are relative, so that the clocks of the nodes need not agree.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';

export interface StsPolicy {
  readonly mode: 'enforce' | 'testing' | 'none';
  readonly maxAgeSeconds: number;
  /** Host names in lower case, of which the first label may be `*`. */
  readonly mx: readonly string[];
}

export interface CachedPolicy {
  /** From the `_mta-sts` record. */
  readonly id: string;
  readonly policy: StsPolicy;
  /** The time since the policy was fetched. */
  readonly ageMs: number;
}

/** Ignored if the stored policy was fetched later. */
export type StsCacheCommand = { readonly kind: 'store' } & CachedPolicy;

export type StsCacheQuery = { readonly kind: 'cached' };

export interface StsCacheAnswers {
  store: Record<string, never>;
  /** The policy may have just expired. */
  cached: CachedPolicy | null;
}

export interface StsCacheProtocol {
  command: StsCacheCommand;
  query: StsCacheQuery;
  notice: never;
  answers: StsCacheAnswers;
}

export const stsCaches = defineActor<StsCacheProtocol>('sts-cache');

/** Returns the lines of a policy file (RFC 8461 §3.2). */
export const policyLines = ({ mode, mx, maxAgeSeconds }: StsPolicy): string[] => [
  'version: STSv1',
  `mode: ${mode}`,
  ...mx.map((pattern) => `mx: ${pattern}`),
  `max_age: ${maxAgeSeconds}`,
];
