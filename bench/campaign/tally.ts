/** Checks off the messages and events of one batch. A fault is anything that a correct server would not have sent. */
import type { SinkMail } from '../../drill/sink/sink-session.ts';
import { type Batch, numberOf, type SuppressionList } from './audience.ts';

export interface Expectation {
  readonly list: SuppressionList;
  readonly hasEvents: boolean;
  /** Text that the header of every message must contain. */
  readonly headerTexts: readonly string[];
}

const bits = { mail: 1, accepted: 2, delivered: 4, suppressed: 8 } as const;
type Arrival = keyof typeof bits;

const isEventType = (type: string): type is Arrival => type !== 'mail' && Object.hasOwn(bits, type);

export class Tally {
  /** The recipients that are not suppressed. */
  readonly mailsExpected: number;
  mails = 0;
  /** Messages and events that have not arrived yet. */
  missing = 0;
  /** Webhooks deliver at least once, so a repeated event is no fault. */
  repeatedEvents = 0;
  fault: string | undefined;
  readonly #first: number;
  readonly #headerTexts: readonly string[];
  readonly #expected: Uint8Array;
  readonly #seen: Uint8Array;

  constructor({ first, count }: Batch, { list, hasEvents, headerTexts }: Expectation) {
    this.#first = first;
    this.#headerTexts = headerTexts;
    this.#expected = new Uint8Array(count);
    this.#seen = new Uint8Array(count);
    const ofSent: Arrival[] = hasEvents ? ['mail', 'accepted', 'delivered'] : ['mail'];
    const ofSuppressed: Arrival[] = hasEvents ? ['accepted', 'suppressed'] : [];
    let mails = 0;
    for (let i = 0; i < count; i++) {
      const arrivals = list.has(first + i) ? ofSuppressed : ofSent;
      this.#expected[i] = arrivals.reduce((sum, arrival) => sum | bits[arrival], 0);
      this.missing += arrivals.length;
      if (arrivals === ofSent) mails++;
    }
    this.mailsExpected = mails;
  }

  addMail({ to, header }: SinkMail): void {
    const lacking = this.#headerTexts.find((text) => !header.includes(text));
    if (lacking !== undefined) this.fault ??= `the message to ${to.join(', ')} has no "${lacking}" in its header`;
    for (const address of to) {
      if (this.#checkOff('mail', address) === 'repeated') this.fault ??= `${address} got its message twice`;
      this.mails++;
    }
  }

  addEvent(type: string, recipient: string): void {
    if (!isEventType(type)) this.fault ??= `unexpected ${type} for ${recipient}`;
    // This is a late repetition from an earlier batch.
    else if (numberOf(recipient) < this.#first) this.repeatedEvents++;
    else if (this.#checkOff(type, recipient) === 'repeated') this.repeatedEvents++;
  }

  #checkOff(arrival: Arrival, address: string): 'new' | 'repeated' | 'unexpected' {
    const [index, bit] = [numberOf(address) - this.#first, bits[arrival]];
    if (((this.#expected[index] ?? 0) & bit) === 0) {
      this.fault ??= `unexpected ${arrival} for ${address}`;
      return 'unexpected';
    }
    const seen = this.#seen[index] ?? 0;
    if ((seen & bit) !== 0) return 'repeated';
    this.#seen[index] = seen | bit;
    this.missing--;
    return 'new';
  }
}
