/** The mail of the region drill: a steady load on all regions, probes that time a failover, and the comparison with the mailboxes. */
import { boxName, domain } from '../cluster/addresses.ts';
import { ClusterLoad } from '../cluster/cluster-load.ts';
import { ClusterMailMaker } from '../cluster/cluster-mails.ts';
import { readTwice, untilAllSettled } from '../cluster/cluster-reading.ts';
import { inTurn, Probe } from '../cluster/failover.ts';
import { type Endpoint, SendRecords } from '../cluster/sending.ts';
import { compare, type LedgerMail, type Mailboxes } from '../harness/ledger.ts';
import { expectDone } from '../harness/process-command.ts';
import { addAccount } from '../harness/process-mailboxes.ts';
import type { Outcome } from '../harness/smtp-delivery.ts';
import { until } from '../harness/wait.ts';
import { compareBytes } from '../reading.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { RegionCluster } from './region-cluster.ts';
import type { MailResult } from './verdict.ts';

const boxes = Array.from({ length: 8 }, (_, i) => boxName(i));
const sessions = 6;
const thinkMs = 200;
const sampledMails = 2;
const acceptMsMax = 120_000;

/** Also records the wall clock at each 250, which a recovery point is compared with. */
class TimedRecords extends SendRecords {
  readonly acceptedMs = new Map<number, number>();

  override enter(mail: LedgerMail, outcome: Outcome, node: string): void {
    super.enter(mail, outcome, node);
    if (outcome === 'accepted') this.acceptedMs.set(mail.number, systemClock.nowMs());
  }
}

export class RegionTraffic {
  readonly books = new TimedRecords();
  readonly #cluster: RegionCluster;
  readonly #maker: ClusterMailMaker;
  readonly #random: SeededRandom;
  readonly #load: ClusterLoad;
  readonly #wrongReplies: string[] = [];

  /** Creates the mailboxes, adds the delay between the regions, and runs `act` under load. */
  static async during<Result>(
    cluster: RegionCluster,
    { seed, roundTripMs }: { readonly seed: number; readonly roundTripMs: number },
    act: (traffic: RegionTraffic) => Promise<Result>,
  ): Promise<Result> {
    const first = cluster.nodes()[0]!;
    expectDone(await first.cli(['domain', 'add', domain]), 'domain add');
    for (const box of boxes) await addAccount(first.life, box);
    cluster.network.roundTripMs = roundTripMs;
    const traffic = new RegionTraffic(cluster, seed);
    try {
      await traffic.untilAccepted(20);
      return await act(traffic);
    } finally {
      traffic.abandon();
    }
  }

  private constructor(cluster: RegionCluster, seed: number) {
    this.#cluster = cluster;
    this.#maker = new ClusterMailMaker(seed, new Map(boxes.map((box) => [box, box])), domain);
    this.#random = new SeededRandom(seed);
    this.#load = new ClusterLoad({
      endpoints: () => cluster.endpoints(),
      sessions,
      thinkMs,
      maker: this.#maker,
      books: this.books,
      chance: this.#random,
      onAccepted: () => undefined,
    });
  }

  get accepted(): number {
    return this.books.acceptedMs.size;
  }

  /** Waits until `count` further messages are accepted. */
  async untilAccepted(count: number): Promise<void> {
    const goal = this.accepted + count;
    try {
      await until(`${count} more messages are accepted`, () => this.accepted >= goal, acceptMsMax, 20);
    } catch (error) {
      const replies = [...this.#load.putOff.keys()].join(' | ');
      throw new Error(`${(error as Error).message}. Replies: ${replies}`, { cause: error });
    }
  }

  /** Returns the time from `fault` until every mailbox has accepted a message through `endpoints`, or null if one did not. */
  async timeService(endpoints: readonly Endpoint[], fault: () => void = () => undefined): Promise<number | null> {
    const { books } = this;
    const probes = boxes.map(
      (box, i) => new Probe({ endpoint: inTurn(() => endpoints, i), mail: this.#maker.makeProbe(box), books }),
    );
    await Promise.all(probes.map((probe) => probe.prepare()));
    fault();
    const results = await Promise.all(probes.map((probe) => probe.run()));
    this.#wrongReplies.push(...results.flatMap(({ wrong }) => wrong));
    return results.every(({ isServed }) => isServed) ? Math.round(Math.max(...results.map(({ ms }) => ms))) : null;
  }

  /** Sends `count` messages one after another, and returns the time from MAIL to 250 of each. */
  async timeMessages(endpoints: readonly Endpoint[], count: number): Promise<number[]> {
    const endpoint = inTurn(() => endpoints);
    const times: number[] = [];
    for (let i = 0; i < count; i++) {
      const probe = new Probe({ endpoint, mail: this.#maker.makeProbe(boxes[i % boxes.length]!), books: this.books });
      await probe.prepare();
      const { ms, isServed, told, wrong } = await probe.run();
      if (!isServed) throw new Error(`A message was not accepted: ${told.at(-1)}`);
      this.#wrongReplies.push(...wrong);
      times.push(ms);
    }
    return times;
  }

  abandon(): void {
    this.#load.abandon();
  }

  /** Ends the load, and compares the replies with the mailboxes of the remaining nodes. */
  async finish(): Promise<{ readonly mail: MailResult; readonly mailboxes: Mailboxes }> {
    await this.#load.finish();
    const nodes = this.#cluster.nodes();
    await untilAllSettled(nodes);
    const { mailboxes, differing } = await readTwice(nodes, boxes);
    const { ledger } = this.books;
    const wrongBytes = await compareBytes(nodes[0]!.life, ledger, mailboxes, this.#maker, this.#random, sampledMails);
    const otherFaults = [...differing, ...wrongBytes, ...this.#load.wrong, ...this.#wrongReplies];
    return { mail: { ...compare(ledger, mailboxes), otherFaults }, mailboxes };
  }
}
