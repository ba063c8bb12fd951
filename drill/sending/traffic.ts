/** Sends messages through the HTTP API of all nodes, and repeats each with its idempotency key until a node has accepted it. */
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { pause } from '../harness/wait.ts';
import type { SeededRandom } from '../seeded-random.ts';
import type { SinkRule } from '../sink/rules.ts';

export const domain = 'example.org';
export const sender = `shop@${domain}`;
export const localRecipient = `ann@${domain}`;
export const suppressedRecipient = 'listed@d0.far.example';
export const remoteDomains: readonly string[] = Array.from({ length: 6 }, (_, i) => `d${i}.far.example`);

export const sinkRules: readonly SinkRule[] = [
  { at: 'rcpt', match: '^gone', reply: '550 5.1.1 No such user' },
  { at: 'rcpt', match: '^later', times: 1, reply: '452 4.2.2 Mailbox full' },
];

export type FinalOutcome = 'delivered' | 'bounced' | 'suppressed';

export interface SentRecipient {
  readonly mailId: string;
  readonly address: string;
  readonly outcome: FinalOutcome;
}

const requestMsMax = 10_000;
const attemptsMax = 100;
/** A starved machine gets a lower rate instead of a growing pile of requests. */
const inFlightMax = 50;

function outcomeOf(address: string): FinalOutcome {
  if (address === suppressedRecipient) return 'suppressed';
  return address.startsWith('gone') ? 'bounced' : 'delivered';
}

export class ApiTraffic {
  readonly recipients: SentRecipient[] = [];
  /** One line for each message that no node accepted. */
  readonly failures: string[] = [];
  readonly #nodes: readonly ClusterNode[];
  readonly #token: string;
  readonly #inFlight = new Set<Promise<void>>();
  #isStopped = false;

  constructor(nodes: readonly ClusterNode[], token: string) {
    this.#nodes = nodes;
    this.#token = token;
  }

  async run(perSecond: number, random: SeededRandom): Promise<void> {
    for (let number = 0; !this.#isStopped; await pause(1_000 / perSecond)) {
      if (this.#inFlight.size >= inFlightMax) continue;
      const to = [`${random.pick(['ok', 'ok', 'later', 'gone'])}${++number}@${random.pick(remoteDomains)}`];
      if (random.isTrue(0.4))
        to.push(random.pick([localRecipient, suppressedRecipient, `ok-too${number}@${remoteDomains[0]}`]));
      const sending: Promise<void> = this.#send(number, to).then(() => void this.#inFlight.delete(sending));
      this.#inFlight.add(sending);
    }
  }

  /** Settles when every message has its answer. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#inFlight);
  }

  async #send(number: number, to: readonly string[]): Promise<void> {
    const body = JSON.stringify({ from: sender, to, subject: `Order ${number} für dich`, text: 'Thank you.' });
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': 'application/json',
      'idempotency-key': `m${number}`,
    };
    let last = '';
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const { httpPort } = this.#nodes[(number + attempt) % this.#nodes.length]!;
      try {
        const signal = AbortSignal.timeout(requestMsMax);
        const response = await fetch(`http://127.0.0.1:${httpPort}/v1/messages`, {
          method: 'POST',
          headers,
          body,
          signal,
        });
        last = await response.text();
        if (response.ok) {
          const { id: mailId } = JSON.parse(last) as { readonly id: string };
          return void this.recipients.push(...to.map((address) => ({ mailId, address, outcome: outcomeOf(address) })));
        }
        if (response.status < 500 && response.status !== 409) break;
      } catch (error) {
        last = String(error);
      }
      await pause(300);
    }
    this.failures.push(`message ${number} was not accepted: ${last}`);
  }
}
