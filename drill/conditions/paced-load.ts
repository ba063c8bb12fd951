/**
 * Sends messages at a fixed rate, each once and on a connection of its own. A slow cluster does not lower the rate, as it
 * would with a fixed number of sessions.
 */
import { systemClock } from '../../runtime/base/clock.ts';
import { type Endpoint, Sender, type SendRecords } from '../cluster/sending.ts';
import { formatAnswer } from '../harness/smtp-answers.ts';
import { pause } from '../harness/wait.ts';
import type { DrillMail, MailMaker } from '../mails.ts';

/** Longer than any deadline of the server, so that its own reply is counted. */
const silenceMsMax = 300_000;

export interface LoadOutcome {
  sent: number;
  /** Messages that were accepted for all of their recipients. */
  accepted: number;
  /** From connecting to the final 250, for each accepted message. */
  readonly acceptMs: number[];
  /** Counts of the other messages, by reply. */
  readonly deferrals: Map<string, number>;
  /** Replies that no condition excuses. */
  readonly wrong: string[];
}

export interface PacedLoadOptions {
  readonly endpoints: readonly Endpoint[];
  readonly maker: MailMaker;
  readonly books: SendRecords;
  readonly rate: number;
  /** Longer messages are cut to this size. */
  readonly messageBytes: number;
  readonly durationMs: number;
}

export function noLoad(): LoadOutcome {
  return { sent: 0, accepted: 0, acceptMs: [], deferrals: new Map(), wrong: [] };
}

export async function sendPaced(options: PacedLoadOptions): Promise<LoadOutcome> {
  const { endpoints, maker, books, rate, messageBytes, durationMs } = options;
  const outcome = noLoad();
  const startMs = systemClock.monotonicMs();
  const sending: Promise<void>[] = [];
  for (let number = 1; sending.length < (rate * durationMs) / 1000; number++) {
    const mail = maker.make(number);
    // A message for unknown users alone is never accepted.
    if (mail.mailboxOf.size === 0) continue;
    const bytes = mail.bytes.subarray(0, mail.bytes.lastIndexOf('\r\n', messageBytes - 2) + 2);
    await pause(Math.max(0, startMs + (sending.length * 1000) / rate - systemClock.monotonicMs()));
    sending.push(sendOnce(endpoints[sending.length % endpoints.length]!, { ...mail, bytes }, books, outcome));
  }
  await Promise.all(sending);
  return outcome;
}

/** Sends one message and adds the result to `outcome`. */
export async function sendOnce(
  endpoint: Endpoint,
  mail: DrillMail,
  books: SendRecords,
  outcome: LoadOutcome,
): Promise<void> {
  const startMs = systemClock.monotonicMs();
  const defer = (reply: string): void => {
    const kind = reply.replaceAll(/<[^>]*>|\d{6,}|\S+@\S+/g, '…').slice(0, 100);
    outcome.deferrals.set(kind, (outcome.deferrals.get(kind) ?? 0) + 1);
  };
  outcome.sent++;
  const sender = await Sender.greet(endpoint, { silenceMsMax, onAccepted: () => undefined });
  if (!(sender instanceof Sender)) return defer(`greeting ${formatAnswer(sender)}`);
  const sent = await sender.send(mail, books);
  sender.client.hangUp();
  outcome.wrong.push(...sent.wrong);
  if (sent.outcome !== 'accepted') return defer(sent.told);
  if (sent.taken.length < mail.mailboxOf.size) return defer('rcpt: some of the recipients were deferred');
  outcome.accepted++;
  outcome.acceptMs.push(systemClock.monotonicMs() - startMs);
}
