/**
 * A courier without sockets: asks the delivery domains for work, reports results and writes DSNs. It lives and dies with a machine.
 * Some couriers behave as those of the release before dot records. `courier-dialogue.ts` runs the attempts.
 */
import { hash } from 'node:crypto';
import { type AskSite, Loan } from '../../../actors/courier/loan.ts';
import { siteOf } from '../../../actors/delivery-domain/lanes.ts';
import {
  type AttemptResult,
  type CourierId,
  deliveryDomains,
  type DeliveryPolicy,
  type Report,
  type Work,
} from '../../../actors/delivery-domain/protocol.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { shareName } from '../oracle/outbound-ledger.ts';
import type { Life, Machine } from '../world/machine.ts';
import type { Dice } from '../world/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { asCourier as options, type CourierParts, Died, leaseMs, orNull, SimDialogue } from './courier-dialogue.ts';
import type { Edge } from './edge.ts';
import type { Remote } from './remote.ts';
import { indexOfAddress, lanesOf, mailboxIdOf, remoteQueues } from './setup.ts';
import { handIn } from './smtp-client.ts';

export class Courier {
  readonly #world: SimWorld;
  readonly #machine: Machine;
  readonly #life: Life;
  readonly #edge: Edge;
  readonly #parts: CourierParts;
  readonly #dice: Dice;
  readonly #policy: DeliveryPolicy;

  constructor(world: SimWorld, machine: Machine, life: Life, edge: Edge, remote: Remote) {
    this.#world = world;
    this.#machine = machine;
    this.#life = life;
    this.#edge = edge;
    this.#dice = world.dice.split(`courier ${machine.id} ${life.number}`);
    const pause = (delayMs: number): Promise<void> => this.#pause(delayMs);
    this.#parts = { world, core: edge.core, remote, dice: this.#dice, recordsDots: this.#dice.chance(0.8), pause };
    this.#policy = {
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
    await Promise.all(remoteQueues.map((queue) => this.#serve(queue, isOver)));
  }

  async #serve(domain: string, isOver: () => boolean): Promise<void> {
    const isLane = siteOf(domain) !== domain;
    while (!isOver() && !this.#life.isOver) {
      try {
        await this.#pause(this.#dice.spread(200, 1_500));
        const loan = isLane ? new Loan((ask) => this.#askSite(domain, ask)) : null;
        const permits = async (mailsMax: number): Promise<number> =>
          loan === null ? mailsMax : await loan.take(mailsMax);
        await this.#work(domain, loan, permits);
        await loan?.end();
      } catch (error) {
        if (!(error instanceof OperationError || error instanceof Died)) throw error;
      }
    }
  }

  async #work(domain: string, loan: Loan | null, permits: (mailsMax: number) => Promise<number>): Promise<void> {
    let work = await this.#ask(domain, { kind: 'begin', mailsMax: await permits(this.#dice.whole(1, 4)) });
    const name = work.dialogue;
    const dialogue = name === null ? null : new SimDialogue(this.#parts, domain, name);
    try {
      for (;;) {
        await orNull(this.#report(domain, work.reports));
        loan?.used(work.jobs.length);
        if (name === null || dialogue === null || work.jobs.length === 0) return;
        const results = await dialogue.send(work.jobs);
        work = await this.#finish(domain, name, results, (await orNull(permits(this.#dice.whole(0, 3)))) ?? 0);
      }
    } finally {
      dialogue?.end();
    }
  }

  /** Repeats the results until the queue accepts them, as the real courier does. */
  async #finish(domain: string, dialogue: string, results: AttemptResult[], mailsMax: number): Promise<Work> {
    for (;;) {
      const work = await orNull(this.#ask(domain, { kind: 'finish', dialogue, results, mailsMax }));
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
  #askSite(borrower: string, ask: Parameters<AskSite>[0]): ReturnType<AskSite> {
    this.#requireLife();
    const site = siteOf(borrower);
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
