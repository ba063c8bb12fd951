/** The sender and the receiving server of the shaping drill. */
import { systemClock } from '../../runtime/base/clock.ts';
import { Sender, SendRecords } from '../cluster/sending.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { testPassword } from '../harness/process-mailboxes.ts';
import { formatAnswer } from '../harness/smtp-answers.ts';
import type { SinkRule } from '../sink/rules.ts';
import { Sink } from '../sink/sink.ts';

export const sender = 'out@drill.example';

export interface Arrival {
  readonly to: string;
  readonly atMs: number;
  /** Connections that the server had at that moment. */
  readonly connections: number;
}

export interface Receiver {
  readonly sink: Sink;
  readonly route: string;
  readonly arrivals: readonly Arrival[];
}

export async function startReceiver(rules: readonly SinkRule[]): Promise<Receiver> {
  const arrivals: Arrival[] = [];
  const sink: Sink = await Sink.start({
    rules,
    onMail(mail) {
      for (const to of mail.to) arrivals.push({ to, atMs: systemClock.monotonicMs(), connections: sink.connections });
    },
  });
  return { sink, route: `127.0.0.1:${sink.port}`, arrivals };
}

let nextNumber = 1;

/** Submits one message for each list of recipients, over one connection. @throws {Error} if any is not accepted */
export async function submit(
  { id, submissionPort: port }: ClusterNode,
  stream: 'bulk' | 'transactional',
  messages: Iterable<readonly string[]>,
): Promise<void> {
  const credentials = Buffer.from(`\0${sender}\0${testPassword}`).toString('base64');
  const session = await Sender.greet(
    { node: id, port },
    { silenceMsMax: 60_000, login: (client) => client.ask(`AUTH PLAIN ${credentials}`), onAccepted: () => undefined },
  );
  if (!(session instanceof Sender)) throw new Error(`${id} did not accept a submission: ${formatAnswer(session)}`);
  try {
    for (const to of messages) {
      const number = nextNumber++;
      const messageId = `<${number}@drill.example>`;
      const header = `From: <${sender}>\r\nMessage-ID: ${messageId}\r\nSubject: drill ${number}\r\nX-Ringpost-Stream: ${stream}\r\n`;
      const bytes = Buffer.from(`${header}\r\nThis is message ${number}.\r\n`);
      const mailboxOf = new Map(to.map((address) => [address, address]));
      const mail = { number, messageId, mailboxOf, from: sender, to: [...to], bytes, isRefused: false };
      const { outcome, taken, told } = await session.send(mail, new SendRecords());
      if (outcome !== 'accepted' || taken.length < to.length)
        throw new Error(`${id} refused message ${number}: ${told}`);
    }
  } finally {
    session.client.hangUp();
  }
}

export async function setAll(node: ClusterNode, settings: Readonly<Record<string, string | number>>): Promise<void> {
  for (const [key, value] of Object.entries(settings))
    await node.life.admin('settings-set', { key, value: String(value) });
}
