/**
 * Raises the spam score of a message to that of SpamAssassin. The two are not added, because both rest on the same block lists, words
 * and sender authentication. The message is not changed, and a sender on an allow list is not checked.
 */
import { receivedLine, returnPathLine } from '../../../mail/received.ts';
import type { InspectedClient, InspectedMail, Inspector, Step, Verdict } from '../inspector.ts';
import type { InspectorContext } from '../inspector-row.ts';
import { plainAddress } from '../scanners/address.ts';
import { backstopMs, type GuardContext, ScannerGuard } from '../scanners/guard.ts';
import { scanWithSpamd, type SpamdResult } from './spamd-client.ts';

type Context = GuardContext & Pick<InspectorContext, 'hostname'>;

/** Submitted mail has no Junk folder to go to. A refusal needs more certainty: this many times the threshold. */
const refusalFactor = 2;
const recipientsMax = 100;

export function spamdInspector(context: Context): Inspector {
  const { setting } = context;
  const guard = new ScannerGuard(context, 'spamd');

  async function check(client: InspectedClient, mail: InspectedMail, step: Step): Promise<Verdict | null> {
    const address = setting('spamd.address');
    if (address === '' || step.findings.isAllowed === true) return null;

    // Skipping a large message would let padding carry spam past the filter.
    const start = mail.bytes.subarray(0, Number(setting('spamd.sizeMax')));
    const fields = Buffer.from(envelopeFields(context, client, mail, step));
    const outcome = await guard.run(address, step.signal, ({ signal }) =>
      scanWithSpamd(address, Buffer.concat([fields, start]), signal),
    );
    if ('failure' in outcome) return outcome.failure;

    const { isSpam, score, threshold, rules } = outcome.result;
    const junkScore = Number(setting('spam.junkScore'));
    const scaled = scaledScore(outcome.result, junkScore);
    const part = start.length < mail.bytes.length ? ` for the first ${start.length} bytes` : '';
    const reason = {
      check: 'spamd',
      result: isSpam ? 'spam' : 'ham',
      // A negative score so far is what users have taught the classifier, and still counts.
      score: Math.max(0, scaled - Math.max(0, step.score)),
      detail: `score ${score.toFixed(1)}/${threshold.toFixed(1)}${part} ${rules}`.trim(),
    };

    if (client.isSubmitting === true && scaled >= refusalFactor * junkScore)
      return { kind: 'refuse', enhanced: '5.7.1', text: 'Message rejected as spam', reasons: [reason] };
    return { kind: 'accept', reasons: [reason] };
  }

  return {
    name: 'spamd',
    get timeoutMs() {
      return backstopMs(context, 'spamd');
    },
    open: (client) => ({ data: (mail, step) => check(client, mail, step) }),
  };
}

/** Maps spamd's threshold to ours. Its figures are rounded, so its flag decides on which side a message lies. */
function scaledScore({ isSpam, score, threshold }: SpamdResult, junkScore: number): number {
  const scaled = threshold >= 1 ? (score * junkScore) / threshold : junkScore + score - threshold;

  return isSpam ? Math.max(scaled, junkScore + 0.01) : Math.min(scaled, junkScore - 0.1);
}

/** The protocol has no envelope. Without these fields, spamd would take the sender's own Received field for the last hop. */
function envelopeFields(context: Context, client: InspectedClient, mail: InspectedMail, step: Step): string {
  const { reversePath } = mail.envelope;
  const received = receivedLine({
    heloName: client.heloName,
    clientAddress: plainAddress(client.address),
    clientHost: step.findings.clientName ?? null,
    protocol: client.tls === null ? 'ESMTP' : 'ESMTPS',
    mailId: mail.mailId,
    recipient: null,
    tls: client.tls,
    hostname: context.hostname,
    nowMs: context.clock.nowMs(),
  });
  // spamd ignores Return-Path if the message has one too. A quoted address could pass for other clauses of Received.
  const sender = /^[^\s"()<>;\\]+$/.test(reversePath) ? `\r\n\t(envelope-from <${reversePath}>)` : '';
  const recipients = mail.recipients.slice(0, recipientsMax).map(({ normalised }) => `<${normalised}>`);

  return [
    returnPathLine(reversePath),
    received.replace(';', () => `${sender};`),
    // This comes last, so that a message that starts with white space cannot continue Received.
    `X-Envelope-To: ${recipients.join(',\r\n\t')}\r\n`,
  ].join('');
}
