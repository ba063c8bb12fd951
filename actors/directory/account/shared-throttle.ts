/**
 * Applies the limits of `login-throttle.ts` to the failures on all nodes and protocols together.
 *
 * A failure is recorded before the client learns of it. Attempts that run at the same time do not see each other, so they can exceed
 * a limit by what the throttles of their threads allow. If the counts cannot be reached, only those throttles apply: an unavailable
 * shard must not block the logins of accounts on other shards.
 */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import { clientOf } from '../../../runtime/base/client-network.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import { failuresOfAccount, failuresOfClient, lockedMs } from '../login-failures/protocol.ts';
import { throttleLimits } from './login-throttle.ts';

export interface SharedAttempt {
  /** The time until the client may try this account again. 0 means now. */
  readonly waitMs: number;
  /** True if the account has logged in from the client. */
  readonly isKnown: boolean;
  /** The highest of the counts that apply. */
  readonly failures: number;
  /** @param guess from `guessOf` */
  failed(guess: string): Promise<void>;
  succeeded(): Promise<void>;
}

const options: AskOptions = { principal: { kind: 'anonymous', id: 'login' }, timeoutMs: 2_000 };
/** A login from a known client is recorded at most this often, so that most logins cost no commit. */
const refreshMs = 24 * 3_600_000;

const uncountedAttempt: SharedAttempt = {
  waitMs: 0,
  isKnown: false,
  failures: 0,
  failed: () => Promise.resolve(),
  succeeded: () => Promise.resolve(),
};

const throttles = new WeakMap<CoreApi, SharedThrottle>();

/** Returns the one throttle of a thread's connection to the core. */
export function sharedThrottleOf(core: CoreApi, clock: Clock): SharedThrottle {
  const throttle = throttles.get(core) ?? new SharedThrottle(core, clock);
  throttles.set(core, throttle);
  return throttle;
}

class SharedThrottle {
  readonly #core: CoreApi;
  readonly #feature: FeatureCheck;

  constructor(core: CoreApi, clock: Clock) {
    this.#core = core;
    this.#feature = new FeatureCheck(core, clock, 'accountLimits');
  }

  /** @param account as for `LoginThrottle.start` */
  async begin(clientAddress: string, account: string, epoch: number): Promise<SharedAttempt> {
    if (!(await this.#feature.isOn())) return uncountedAttempt;
    const core = this.#core;
    const { clientFailuresMax, accountFailuresMax, windowMs } = throttleLimits;
    const client = clientOf(clientAddress);
    const [clientRef, accountRef] = [failuresOfClient(client), failuresOfAccount(account)];
    const target = { account: accountRef.key, epoch };
    const [ofClient, ofAccount] = await Promise.all(
      [clientRef, accountRef].map((ref) =>
        this.#ifAvailable(core.query(ref, { kind: 'facts', client, target }, options)),
      ),
    );
    // Without the account's row, a client that has logged in cannot be told from one that must stay locked out.
    if (!ofAccount) return uncountedAttempt;
    const { known } = ofAccount;
    const waitMs =
      known === null
        ? Math.max(lockedMs(ofClient?.all, clientFailuresMax), lockedMs(ofAccount.all, accountFailuresMax))
        : lockedMs(known, clientFailuresMax);
    return {
      waitMs,
      isKnown: known !== null,
      failures: known?.count ?? Math.max(ofClient?.all.count ?? 0, ofAccount.all.count),
      failed: async (guess) => {
        const refs = known === null ? [clientRef, accountRef] : [accountRef];
        const command = { kind: 'failed', client, windowMs, target, guess } as const;
        await Promise.all(refs.map((ref) => this.#ifAvailable(core.ask(ref, command, options))));
      },
      succeeded: async () => {
        if (known !== null && known.ageMs < refreshMs) return;
        await this.#ifAvailable(core.ask(accountRef, { kind: 'succeeded', client }, options));
      },
    };
  }

  async #ifAvailable<Answer>(answer: Promise<Answer>): Promise<Answer | null> {
    try {
      return await answer;
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      this.#core.count('ringpost_login_throttle_errors_total', { code: error.code }, 1);
      return null;
    }
  }
}
