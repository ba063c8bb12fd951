/**
 * The connection slot and rate permits that a queue borrows from its site (`delivery-domain/site.ts`).
 *
 * They are requested before the mail, renewed during the dialogue and returned after it. A queue that is its own site needs no
 * loan, because it counts them in the turn that begins an attempt.
 */

/** Asks the site; null: it could not be asked. */
export type AskSite = (ask: {
  readonly place: string | null;
  readonly mailsMax: number;
  readonly unused: number;
}) => Promise<{ readonly place: string | null; readonly mails: number } | null>;

export class Loan {
  readonly #ask: AskSite;
  #place: string | null = null;
  /** Permits that no mail took yet. */
  #unused = 0;
  #isKeepingAlive = false;

  constructor(ask: AskSite) {
    this.#ask = ask;
  }

  /** The slot lent by the site; null when there is none. */
  get place(): string | null {
    return this.#place;
  }

  /** How many mails the queue may be asked for: up to so many. */
  async take(mailsMax: number): Promise<number> {
    if (mailsMax === 0) return 0;
    const unused = this.#unused;
    this.#unused = 0;
    const lent = await this.#ask({ place: this.#place, mailsMax, unused });
    if (lent === null) return 0;
    this.#place = lent.place;
    this.#unused = lent.mails;
    return lent.mails;
  }

  /** Tells the site that the slot is still in use. It does not wait, so a slow site cannot make the dialogue lapse. */
  keepAlive(tell: (place: string) => Promise<unknown>): void {
    if (this.#place === null || this.#isKeepingAlive) return;
    this.#isKeepingAlive = true;
    void tell(this.#place).finally(() => {
      this.#isKeepingAlive = false;
    });
  }

  /** The queue had so many for the last permits. */
  used(mails: number): void {
    this.#unused -= mails;
  }

  /** The dialogue is over. A place that cannot be given back is free again when its time is up. */
  async end(): Promise<void> {
    if (this.#place === null) return;
    await this.#ask({ place: this.#place, mailsMax: 0, unused: this.#unused });
    this.#place = null;
  }
}
