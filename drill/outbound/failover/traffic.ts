/** The mail of the outbound failover drill: a steady trickle, a wave before each fault, and the sink that receives both. */
import { join } from 'node:path';
import { systemClock } from '../../../runtime/base/clock.ts';
import { ClusterLoad } from '../../cluster/cluster-load.ts';
import { Sender, SendRecords } from '../../cluster/sending.ts';
import type { ClusterNode } from '../../harness/process-cluster-node.ts';
import { expectDone } from '../../harness/process-command.ts';
import { addAccount, testPassword } from '../../harness/process-mailboxes.ts';
import { type Answer, formatAnswer } from '../../harness/smtp-answers.ts';
import type { SmtpClient } from '../../harness/smtp-client.ts';
import type { DrillMail } from '../../mails.ts';
import { SeededRandom } from '../../seeded-random.ts';
import { LedgerFile } from '../../sink/ledger-file.ts';
import type { SinkRule } from '../../sink/rules.ts';
import { Sink } from '../../sink/sink.ts';
import { dotDelayMs } from './verdict.ts';

export const sender = 'out@drill.example';
const domains = Array.from({ length: 9 }, (_, i) => `d${i}.far.example`);
const rules: readonly SinkRule[] = [
  // Keeps the first attempt before its dot while the fault strikes.
  { at: 'rcpt', match: '^held-', times: 1, delayMs: 3_000 },
  { at: 'dot', delayMs: dotDelayMs },
];
/** Above the numbers of the steady load. */
const firstWaveNumber = 1_000_000;

export class FailoverTraffic {
  readonly books = new SendRecords();
  readonly ledgerPath: string;
  /** By recipient address, on the monotonic clock. */
  readonly arrivalsMs = new Map<string, number[]>();
  readonly #nodes: readonly ClusterNode[];
  readonly #arrived: LedgerFile;
  #sink: Sink | undefined;
  #load: ClusterLoad | undefined;
  #nextNumber = firstWaveNumber;

  constructor(nodes: readonly ClusterNode[], directory: string) {
    this.#nodes = nodes;
    this.ledgerPath = join(directory, 'arrived');
    this.#arrived = new LedgerFile(this.ledgerPath);
  }

  async start(settings: Readonly<Record<string, string>>, seed: number): Promise<void> {
    const sink = await Sink.start({
      rules,
      onMail: (mail) => {
        this.#arrived.enter(mail, systemClock.nowMs());
        for (const to of mail.to)
          this.arrivalsMs.set(to, [...(this.arrivalsMs.get(to) ?? []), systemClock.monotonicMs()]);
      },
    });
    this.#sink = sink;
    const { life } = this.#nodes[0]!;
    expectDone(await life.cli(['domain', 'add', 'drill.example']), 'domain add');
    await addAccount(life, sender);
    const routes = domains.map((domain) => [`routes.${domain}`, `127.0.0.1:${sink.port}`]);
    for (const [key, value] of [...Object.entries(settings), ...routes])
      await life.admin('settings-set', { key, value });
    this.#load = new ClusterLoad({
      endpoints: () => this.#nodes.map(({ id, submissionPort }) => ({ node: id, port: submissionPort })),
      sessions: 1,
      thinkMs: 1_000,
      maker: { make: (number) => mailOf(number, 'ok') },
      chance: new SeededRandom(seed),
      login,
      books: this.books,
      onAccepted: () => undefined,
    });
  }

  /** Submits one message per domain that reaches its dot at once, and then one per domain that is held before it. */
  async wave({ id, submissionPort: port }: ClusterNode): Promise<void> {
    const session = await Sender.greet(
      { node: id, port },
      { silenceMsMax: 30_000, login, onAccepted: () => undefined },
    );
    if (!(session instanceof Sender)) throw new Error(`${id} did not accept a submission: ${formatAnswer(session)}`);
    for (const fate of ['ok', 'held']) {
      for (let i = 0; i < domains.length; i++) await session.send(mailOf(this.#nextNumber++, fate), this.books);
    }
    session.client.hangUp();
  }

  async finish(): Promise<void> {
    await this.#load?.finish();
  }

  async end(): Promise<void> {
    this.#load?.abandon();
    await this.#sink?.close();
    this.#arrived.close();
  }
}

function mailOf(number: number, fate: string): DrillMail {
  const to = `${fate}-${number}@${domains[number % domains.length]}`;
  const messageId = `<${number}@drill.example>`;
  const bytes = Buffer.from(
    `From: <${sender}>\r\nTo: <${to}>\r\nMessage-ID: ${messageId}\r\nDate: Tue, 24 Nov 2026 12:00:00 +0000\r\n` +
      `Subject: drill ${number}\r\nX-Mail-Number: ${number}\r\n\r\nThis is message ${number}.\r\n`,
  );
  return { number, messageId, mailboxOf: new Map([[to, to]]), from: sender, to: [to], bytes, isRefused: false };
}

function login(client: SmtpClient): Promise<Answer> {
  return client.ask(`AUTH PLAIN ${Buffer.from(`\0${sender}\0${testPassword}`).toString('base64')}`);
}
