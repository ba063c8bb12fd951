/** Limits how much one user has in progress on this node. */
import { FairPermits } from '../../../../runtime/threads/fair-permits.ts';

export class UserSlots {
  readonly #byUser = new Map<string, { readonly permits: FairPermits; holders: number }>();
  readonly #runningMax: number;
  readonly #waitingMax: number;

  constructor(runningMax: number, waitingMax = 0) {
    this.#runningMax = runningMax;
    this.#waitingMax = waitingMax;
  }

  /** Returns the function that frees the slot, to be called once. Returns null if too many run and wait. */
  async enter(accountId: string): Promise<(() => void) | null> {
    const user = this.#byUser.get(accountId) ?? { permits: new FairPermits(this.#runningMax, Infinity), holders: 0 };
    if (user.holders >= this.#runningMax + this.#waitingMax) return null;
    user.holders++;
    this.#byUser.set(accountId, user);
    const release = await new Promise<(() => void) | null>((resolve) => user.permits.request('', resolve));
    return () => {
      if (--user.holders === 0) this.#byUser.delete(accountId);
      release?.();
    };
  }
}
