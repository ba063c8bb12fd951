/**
 * The warm-up permits of one dialogue.
 *
 * The IP version is not known until a server answers, so a message takes a permit from one address of each version. Every permit
 * that was not used is returned with the next request.
 */
import type { AskOptions } from '../../../../runtime/actor/actor.ts';
import type { Logger } from '../../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import type { AttemptResult } from '../../delivery-domain/protocol.ts';
import { ipPools, type Refund } from '../../pools/protocol.ts';

export interface PermitContext {
  readonly core: CoreApi;
  readonly log: Logger;
  readonly options: AskOptions;
}

export class WarmUpPermits {
  readonly #context: PermitContext;
  readonly #pool: string;
  /** The candidates at first. After the first permit, the addresses that the actor chose. */
  addresses: readonly string[];
  #day: number | null = null;
  /** Permits per address that are not refunded or counted as used. */
  #held = 0;
  /** Messages that the dialogue has received and that have no result yet. */
  #inHand = 0;
  readonly #used = new Map<string, number>();

  constructor(context: PermitContext, pool: string, candidates: readonly string[]) {
    this.#context = context;
    this.#pool = pool;
    this.addresses = candidates;
  }

  /** Returns how many more messages the dialogue may fetch. Never throws. */
  async take(mails: number): Promise<number> {
    const { core, log, options } = this.#context;
    const refund = this.#settle();
    if (mails === 0 && (refund?.byAddress.length ?? 0) === 0) return 0;
    const command = { kind: 'take', pool: this.#pool, addresses: this.addresses, mails, refund } as const;
    try {
      const answer = await core.ask(ipPools, command, options);
      if (answer.mails === 0) return 0;
      this.addresses = answer.addresses;
      this.#day = answer.day;
      this.#held += answer.mails;
      return answer.mails;
    } catch (error) {
      log.warn({ pool: this.#pool, err: error }, 'could not get warm-up permits; the mail stays queued');
      return 0;
    }
  }

  received(mails: number): void {
    this.#inHand += mails;
  }

  ended({ source, recipients }: AttemptResult): void {
    this.#inHand--;
    // A session that broke has no source any more, but its server has seen the message.
    const wasSeen = recipients.some(({ outcome, code }) => outcome === 'inDoubt' || code !== 0);
    const used = source === null ? (wasSeen ? this.addresses : []) : [source];
    if (recipients.length > 0) for (const address of used) this.#used.set(address, (this.#used.get(address) ?? 0) + 1);
  }

  #settle(): Refund | null {
    if (this.#day === null) return null;
    const spare = this.#held - this.#inHand;
    const byAddress = this.addresses
      .map((address) => [address, spare - (this.#used.get(address) ?? 0)] as const)
      .filter(([, mails]) => mails > 0);
    this.#held = this.#inHand;
    this.#used.clear();
    return { day: this.#day, byAddress };
  }
}
