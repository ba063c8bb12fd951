/** Runs one check of a password under the limits of this thread and of the cluster. A failure is answered after a fixed delay. */
import { sleep } from '../../../runtime/base/waiting.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { LoginThrottle } from './login-throttle.ts';
import { type SharedAttempt, sharedThrottleOf } from './shared-throttle.ts';

export type LoginRefusal =
  | { readonly kind: 'refused' }
  | { readonly kind: 'tooManyFailures'; readonly retryAfterMs: number };

export interface CountedLogin {
  readonly clientAddress: string;
  /** The name under which failures are counted. */
  readonly counted: string;
  /** The monotonic time at which the login began, so that the delay also hides the lookups before this call. */
  readonly beganMs: number;
}

/** @param match returns null for wrong credentials. It is not called for a client or a name that is locked out. */
export async function throttledLogin<Found>(
  core: CoreApi,
  throttle: LoginThrottle,
  { clientAddress, counted, beganMs }: CountedLogin,
  match: () => Promise<Found | null>,
): Promise<Found | LoginRefusal> {
  const { clock } = throttle;
  const attempt = await throttle.start(clientAddress, counted);
  if (typeof attempt === 'number') return { kind: 'tooManyFailures', retryAfterMs: attempt };
  let shared: SharedAttempt;
  let found: Found | null;
  try {
    shared = await sharedThrottleOf(core, clock).begin(clientAddress, counted);
    found = shared.waitMs > 0 ? null : await match();
  } catch (error) {
    attempt.undecided();
    throw error;
  }
  if (shared.waitMs > 0) {
    attempt.undecided();
    return { kind: 'tooManyFailures', retryAfterMs: shared.waitMs };
  }
  if (found !== null) {
    attempt.succeeded();
    await shared.succeeded();
    return found;
  }
  // Recorded first, so that the attempts which wait for this one see it.
  await shared.failed().finally(() => attempt.failed());
  const leftMs = beganMs + attempt.failureMs - clock.monotonicMs();
  if (leftMs > 0) await sleep(clock, leftMs);
  return { kind: 'refused' };
}
