/**
 * Outbound mail as the remote servers know it: what they accepted at the final dot.
 *
 * A second copy is allowed only if the earlier attempt is in the in-doubt ledger, and its delivery had not been committed when the
 * later attempt asked to send its dot. A living courier repeats its result until it is committed, so this leaves a courier or
 * connection that died after the dot, or a courier that stayed away until its lease and the retry interval were both over.
 * In the end each recipient has the message, or is queued, or was reported to the sender, or was dropped in doubt.
 */
import type { AttemptResult, InDoubtEntry } from '../../../actors/delivery/delivery-domain/protocol.ts';
import type { MailLedger, SentMail } from './mail-ledger.ts';

interface Take {
  readonly attemptId: string;
  /** When its dot was requested, as a position among the events of the ledger. */
  readonly requested: number;
}

/** `<hash> <address>` */
export const shareName = (mail: Pick<SentMail, 'body'>, address: string): string => `${mail.body.hash} ${address}`;

export class OutboundLedger {
  takes = 0;
  doubles = 0;
  readonly #mails: MailLedger;
  readonly #fail: (text: string) => void;
  readonly #taken = new Map<string, Take[]>();
  /** By attempt id, the position of its latest dot request. */
  readonly #requested = new Map<string, number>();
  /** By attempt id and address, the position at which the queue confirmed the delivery. */
  readonly #committed = new Map<string, number>();
  #events = 0;

  constructor(mails: MailLedger, fail: (text: string) => void) {
    this.#mails = mails;
    this.#fail = (text) => fail(`outbound: ${text}`);
  }

  requestsDot(attemptId: string): void {
    this.#requested.set(attemptId, ++this.#events);
  }

  /** The queue has answered the command that carried this result. */
  committed({ attemptId, recipients }: AttemptResult): void {
    for (const { address, outcome } of recipients) {
      if (outcome === 'delivered') this.#committed.set(`${attemptId} ${address}`, ++this.#events);
    }
  }

  /** A remote server took it: from now on it is theirs. */
  took(hash: string, address: string, attemptId: string): void {
    const mail = this.#mails.of(hash);
    if (mail === undefined) return this.#fail(`a mail left that nobody handed in, to ${address}`);
    if (!mail.remote.includes(address))
      return this.#fail(`mail ${mail.number} left for ${address}, which it was not for`);
    if (mail.outcome === 'refused') this.#fail(`mail ${mail.number} was refused and left for ${address}`);
    const name = shareName(mail, address);
    const takes = this.#taken.get(name) ?? [];
    if (takes.some((take) => take.attemptId === attemptId)) {
      this.#fail(`mail ${mail.number} left twice for ${address} in one attempt`);
    }
    takes.push({ attemptId, requested: this.#requested.get(attemptId)! });
    this.#taken.set(name, takes);
    this.takes++;
  }

  /**
   * @param inDoubt all ledgers of all domains
   * @param queued shares that are in a queue still
   * @param reported shares of which a DSN is in the mailbox of their sender
   */
  atTheEnd(inDoubt: readonly InDoubtEntry[], queued: ReadonlySet<string>, reported: ReadonlySet<string>): void {
    const attempts = new Set(inDoubt.map(({ attemptId }) => attemptId));
    const dropped = new Set(
      inDoubt
        .filter(({ decided }) => decided === 'drop')
        .flatMap(({ mailId, recipients }) => recipients.map((address) => `${mailId} ${address}`)),
    );
    for (const mail of this.#mails.all) {
      for (const address of mail.remote) {
        const name = shareName(mail, address);
        const takes = this.#taken.get(name) ?? [];
        this.doubles += Math.max(0, takes.length - 1);
        this.#checkCopies(`mail ${mail.number} left for ${address} ${takes.length} times`, address, takes, attempts);
        if (mail.outcome !== 'accepted') continue;
        const isDropped = [...mail.mailIds].some((mailId) => dropped.has(`${mailId} ${address}`));
        if (takes.length > 0 || queued.has(name) || reported.has(name) || isDropped) continue;
        this.#fail(`mail ${mail.number} to ${address} was accepted; it neither left nor waits nor was its sender told`);
      }
    }
  }

  #checkCopies(what: string, address: string, takes: readonly Take[], inDoubt: ReadonlySet<string>): void {
    // The order of the copies proves nothing: a paused courier can send its dot after that of the retry.
    const certain = takes.filter(({ attemptId }) => !inDoubt.has(attemptId));
    if (certain.length > 1) this.#fail(`${what}, and ${certain[0]!.attemptId} was not in doubt`);
    for (const { attemptId } of takes) {
      const committed = this.#committed.get(`${attemptId} ${address}`) ?? Number.POSITIVE_INFINITY;
      const later = takes.find(({ requested }) => requested > committed);
      if (later !== undefined)
        this.#fail(`${what}; ${later.attemptId} sent it after the result of ${attemptId} was committed`);
    }
  }
}
