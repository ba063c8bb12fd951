/**
 * The mail of a cluster drill: the inbound and outbound clients, their records, and the final comparison with the mailboxes
 * and the sink. The caller injects the faults.
 */
import { compare, type StoredMail, vanished } from '../harness/ledger.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { listMailbox } from '../harness/process-mailboxes.ts';
import { SeededRandom } from '../seeded-random.ts';
import { compareBytes } from '../reading.ts';
import { type Addresses, boxName, domain, makeAddresses } from './addresses.ts';
import { ClusterLoad } from './cluster-load.ts';
import { ClusterMailMaker } from './cluster-mails.ts';
import { readTwice, untilAllSettled } from './cluster-reading.ts';
import type { MailOutcome } from './mail-outcome.ts';
import { OutboundSide } from './outbound-side.ts';
import type { Sandbox } from './sandbox.ts';
import { SendRecords } from './sending.ts';

/** Of a session, between two mails: about 35 mails a second from eight sessions. */
const thinkMs = 200;
const faultsToldMax = 5;

export class MailTraffic {
  readonly books = new SendRecords();
  readonly addresses: Addresses;
  readonly maker: ClusterMailMaker;
  readonly #place: Sandbox;
  readonly #chance: SeededRandom;
  readonly #seen: (readonly [string, StoredMail])[] = [];
  #load: ClusterLoad | undefined;
  #out: OutboundSide | undefined;

  private constructor(place: Sandbox, addresses: Addresses) {
    const { seed } = place.options;
    this.#place = place;
    this.addresses = addresses;
    this.maker = new ClusterMailMaker(seed, addresses.book, domain);
    this.#chance = new SeededRandom(seed);
  }

  /** Makes the mailboxes; nothing is sent yet. */
  static async prepare(place: Sandbox): Promise<MailTraffic> {
    return new MailTraffic(place, await makeAddresses(place.open()[0]!, place.options.recipients));
  }

  /** @param onAccepted called in the turn in which a 250 to a mail was read */
  async start(onAccepted: () => void = () => undefined): Promise<void> {
    const { options, open } = this.#place;
    this.#load = new ClusterLoad({
      endpoints: () => open().map(({ id, smtpPort }) => ({ node: id, port: smtpPort })),
      sessions: options.sessions,
      thinkMs,
      maker: this.maker,
      books: this.books,
      chance: this.#chance,
      onAccepted,
    });
    this.#out = options.inOnly ? undefined : await OutboundSide.start(this.#place, onAccepted);
  }

  counts(): string {
    const { ledger } = this.books;
    return `${ledger.count('accepted')} accepted, ${ledger.count('unknown')} unknown`;
  }

  /** No new mails; what was put off is sent again until it is taken. */
  async finish(): Promise<void> {
    await Promise.all([this.#load?.finish(), this.#out?.finish()]);
  }

  /** Lists a mailbox in mid-load: what it shows must stay. */
  async look(node: ClusterNode): Promise<void> {
    const box = boxName(this.#chance.between(0, this.#place.options.recipients - 1));
    const mails = await listMailbox(node.life, box).catch(() => []);
    for (const { uid, messageId } of mails) this.#seen.push([box, { uid, messageId }]);
  }

  /**
   * @param living with mail, two or more
   * @param about adds to a fault what is known of its mail
   */
  async judge(living: readonly ClusterNode[], about: (fault: string) => string): Promise<MailOutcome> {
    const { books, maker } = this;
    await untilAllSettled(living);
    const { mailboxes, differing } = await readTwice(living, [...new Set(this.addresses.book.values())]);
    const inbound = compare(books.ledger, mailboxes);
    const gone = vanished(this.#seen, mailboxes);
    const { sample } = this.#place.options;
    const node = this.#chance.pick(living).life;
    const wrong = await compareBytes(node, books.ledger, mailboxes, maker, this.#chance, sample);
    const out = (await this.#out?.judge(living.at(-1)!.life)) ?? null;
    return {
      inbound,
      outbound: out?.verdict ?? null,
      isSettled: out?.isSettled ?? true,
      inDoubt: out?.inDoubt ?? 0,
      wrongBytes: wrong.length,
      vanished: gone.length,
      differing: differing.length,
      wrongAnswers: (this.#load?.wrongCount ?? 0) + (out?.wrongCount ?? 0),
      putOff: this.#load?.putOff ?? new Map(),
      faults: [
        ...inbound.faults.map(about),
        ...(out?.faults ?? []),
        ...gone.slice(0, faultsToldMax).map((key) => `vanished: ${key}`),
        ...[...differing, ...wrong, ...(this.#load?.wrong ?? []).slice(0, faultsToldMax)],
      ],
    };
  }

  async end(): Promise<void> {
    this.#load?.abandon();
    await this.#out?.end();
  }
}
