/**
 * A courier without sockets: asks the delivery domains for work, reports results and writes DSNs. It lives and dies with a machine.
 * Some couriers behave as those of the release before dot records. In half of the seeds the others shape: all domains then share
 * one provider. `courier-dialogue.ts` runs the attempts.
 */
import { hash } from 'node:crypto';
import type { AskSite } from '../../../actors/delivery/courier/loan.ts';
import { type Allowance, Permits } from '../../../actors/delivery/courier/permits.ts';
import { siteOf } from '../../../actors/delivery/delivery-domain/lanes.ts';
import {
  type AttemptResult,
  type CourierId,
  deliveryDomains,
  type DeliveryPolicy,
  type Report,
  type Work,
} from '../../../actors/delivery/delivery-domain/protocol.ts';
import { type Provider, providerKey } from '../../../actors/delivery/delivery-domain/providers.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { shareName } from '../oracle/outbound-ledger.ts';
import type { Life, Machine } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { asCourier as options, type CourierParts, Died, leaseMs, orNull, SimDialogue } from './courier-dialogue.ts';
import type { Edge } from './edge.ts';
import type { Remote } from './remote.ts';
import { indexOfAddress, lanesOf, mailboxIdOf, remoteQueues } from './setup.ts';
import { handIn } from './smtp-client.ts';

const provider: Provider = {
  name: 'provider.example',
  mx: [],
  concurrency: 3,
  perMinute: 1_200,
  mailsPerConnection: 0,
  isDefault: false,
};
const providerSite = providerKey(provider.name);
const restRoundTrips = 20;

export class Courier {
  readonly #world: SimWorld;
  readonly #machine: Machine;
  readonly #life: Life;
  readonly #edge: Edge;
  readonly #parts: CourierParts;
  readonly #dice: Dice;
  readonly #policy: DeliveryPolicy;
  readonly #isShaped: boolean;

  constructor(world: SimWorld, machine: Machine, life: Life, edge: Edge, remote: Remote) {
    this.#world = world;
    this.#machine = machine;
    this.#life = life;
    this.#edge = edge;
    this.#dice = world.dice.split(`courier ${machine.id} ${life.number}`);
    const pause = (delayMs: number): Promise<void> => this.#pause(delayMs);
    this.#parts = { world, core: edge.core, remote, dice: this.#dice, recordsDots: this.#dice.chance(0.8), pause };
    this.#isShaped = this.#parts.recordsDots && world.plan.seed % 2 === 0;
    this.#policy = {
      ...(this.#isShaped && { isShaped: true, slowsDown: true }),
      concurrency: 2,
      perMinute: 0,
      retryMs: [1_000, 3_000],
      expireMs: 5 * 86_400_000,
      delayWarnMs: 0,
      attemptTimeoutMs: leaseMs,
      inDoubt: world.plan.mix.inDoubt,
      source: null,
      lanes: 1,
    };
  }

  async run(isOver: () => boolean): Promise<void> {
    // Only a request to the site frees the slots of a courier that has died.
    const queues = this.#isShaped ? [...remoteQueues, providerSite] : remoteQueues;
    await Promise.all(queues.map((queue) => this.#serve(queue, isOver)));
  }

  async #serve(domain: string, isOver: () => boolean): Promise<void> {
    const membership = { provider: domain === providerSite ? null : provider, by: 'settings' } as const;
    while (!isOver() && !this.#life.isOver) {
      try {
        await this.#pause(this.#dice.spread(200, 1_500) + this.#restMs);
        const permits = new Permits(domain, this.#isShaped ? membership : null, {
          settings: () => ({}),
          askSite: (site, _policy, ask) => this.#askSite(site, domain, ask),
          count: () => undefined,
        });
        await this.#work(domain, permits);
        await permits.end();
      } catch (error) {
        if (!(error instanceof OperationError || error instanceof Died)) throw error;
      }
    }
  }

  /** A run ends when all nodes are idle at once. Between regions each poll takes so long that frequent ones would prevent that. */
  get #restMs(): number {
    const { isClosing, plan } = this.#world;
    return isClosing ? restRoundTrips * (plan.regions?.roundTripMs ?? 0) : 0;
  }

  async #work(domain: string, permits: Permits): Promise<void> {
    const mailsMax = this.#dice.whole(1, 4);
    let work = await this.#ask(domain, { kind: 'begin', ...(await permits.take(mailsMax)) });
    permits.used(work);
    if (work.dialogue === null && permits.canBorrow) {
      await orNull(this.#report(domain, work.reports));
      work = await this.#ask(domain, { kind: 'begin', ...(await permits.take(mailsMax)) });
      permits.used(work);
    }
    const name = work.dialogue;
    const dialogue = name === null ? null : new SimDialogue(this.#parts, domain, name);
    try {
      for (;;) {
        await orNull(this.#report(domain, work.reports));
        if (name === null || dialogue === null || work.jobs.length === 0) return;
        const results = await dialogue.send(work.jobs);
        const allowance = await orNull(permits.take(this.#dice.whole(0, 3)));
        work = await this.#finish(domain, name, results, allowance ?? { mailsMax: 0 });
        permits.used(work);
      }
    } finally {
      dialogue?.end();
    }
  }

  /** Repeats the results until the queue accepts them, as the real courier does. */
  async #finish(domain: string, dialogue: string, results: AttemptResult[], allowance: Allowance): Promise<Work> {
    for (;;) {
      const work = await orNull(this.#ask(domain, { kind: 'finish', dialogue, results, ...allowance }));
      if (work !== null) {
        for (const result of results) this.#world.oracle.outbound.committed(result);
        return work;
      }
      await this.#pause(200);
    }
  }

  #ask(
    domain: string,
    command:
      | { readonly kind: 'begin'; readonly mailsMax: number }
      | {
          readonly kind: 'finish';
          readonly dialogue: string;
          readonly results: AttemptResult[];
          readonly mailsMax: number;
        },
  ): Promise<Work> {
    this.#requireLife();
    const policy = this.#policyOf(domain);
    return this.#edge.core.ask(deliveryDomains.ref(domain), { ...command, courier: this.#id, policy }, options);
  }

  /** A place among those of the whole domain. One that is not given back, since this life ends, is free again in time. */
  #askSite(site: string, borrower: string, ask: Parameters<AskSite>[0]): ReturnType<AskSite> {
    this.#requireLife();
    const command = { kind: 'lend', courier: this.#id, policy: this.#policyOf(site), borrower, ...ask } as const;
    return this.#edge.core.ask(deliveryDomains.ref(site), command, options);
  }

  get #id(): CourierId {
    return {
      node: this.#machine.id,
      start: `s${this.#life.number}`,
      ...(this.#parts.recordsDots ? { recordsDots: true } : {}),
    };
  }

  #policyOf(queue: string): DeliveryPolicy {
    if (queue === providerSite)
      return { ...this.#policy, concurrency: provider.concurrency, perMinute: provider.perMinute };
    const isSite = siteOf(queue) === queue;
    return isSite ? { ...this.#policy, lanes: lanesOf(queue) } : { ...this.#policy, concurrency: 1_000 };
  }

  /** A DSN has the report in its Message-ID, so that a second one is the same mail. */
  async #report(domain: string, reports: readonly Report[]): Promise<void> {
    const { oracle } = this.#world;
    for (const report of reports) {
      const to = report.envelope.reversePath;
      const about = report.recipients.map(({ address }) => address);
      const text = `Subject: report\r\nMessage-ID: <${report.reportId}@sim.example>\r\n\r\n${about.join('\r\n')}\r\n`;
      const bytes = new Uint8Array(Buffer.from(text));
      const body = { hash: hash('sha256', bytes, 'base64url'), sizeBytes: bytes.length };
      const original = oracle.mails.of(report.body.hash);
      if (original === undefined) return oracle.fail(`a report of a mail that nobody sent`);
      const of = about.map((address) => shareName(original, address));
      const facts = {
        hasMessageId: true,
        sender: to,
        mailboxIds: [mailboxIdOf(indexOfAddress(to))],
        remote: [],
        flags: [],
      };
      const mail =
        oracle.mails.of(body.hash) ?? oracle.mails.enter({ body, ...facts, report: { reportId: report.reportId, of } });
      if (mail.outcome !== 'accepted') {
        await handIn(this.#world, this.#edge, this.#dice, mail, [to], bytes, 2);
      }
      this.#requireLife();
      if ((mail.outcome as string) !== 'accepted') continue;
      const command = { kind: 'reported', reportIds: [report.reportId] } as const;
      await this.#edge.core.ask(deliveryDomains.ref(domain), command, options);
    }
  }

  async #pause(delayMs: number): Promise<void> {
    if (delayMs > 0) await this.#world.timeline.sleep(delayMs);
    await this.#awake();
  }

  /** It is paused with its machine. */
  async #awake(): Promise<void> {
    while (this.#machine.pausedUntilMs > this.#world.nowMs) {
      await this.#world.timeline.sleep(this.#machine.pausedUntilMs - this.#world.nowMs);
    }
    this.#requireLife();
  }

  #requireLife(): void {
    if (this.#life.isOver) throw new Died();
  }
}
