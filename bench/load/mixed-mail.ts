/** Signed messages in a mix of sizes, and their delivery with STARTTLS. All are composed ahead, so that sending costs little. */
import { randomBytes } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { type Answer, isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { allFinished } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { dateTextOf, defaultSender } from './generator.ts';
import { RealisticMail } from './realistic-mail.ts';
import type { SessionMode } from './session.ts';
import { type LoadKey, signatureField } from './signed-message.ts';
import { attachmentLinesOf, textBytesOf } from './size-mix.ts';

export interface MixedMessage {
  readonly recipient: string;
  /** With the final dot. No other line starts with a dot. */
  readonly bytes: Buffer;
}

export interface MixedLoad {
  /** The sessions are spread over these. */
  readonly ports: readonly number[];
  readonly localAddress: string;
  readonly sessions: number;
  readonly mode: SessionMode;
}

const wordCount = 10_000;
const decodedLineBytes = 57;
const finalDot: Buffer = Buffer.from('.\r\n');

/** Every call returns the same sizes, with other text and attachments. */
export function mixedMessages(count: number, recipients: readonly string[], key: LoadKey): MixedMessage[] {
  const mail = new RealisticMail(0, defaultSender, dateTextOf(systemClock), wordCount);
  return Array.from({ length: count }, (_, number) => {
    const recipient = recipients[number % recipients.length]!;
    const text = mail.compose(`<${recipient}>`, textBytesOf(number));
    const bytes = Buffer.from(withAttachment(text, attachmentLinesOf(number)), 'latin1');
    return { recipient, bytes: Buffer.concat([signatureField(bytes, key), bytes, finalDot]) };
  });
}

/** @param message its last header field is Content-Type */
function withAttachment(message: string, lines: number): string {
  if (lines === 0) return message;

  const at = message.indexOf('Content-Type: ');
  const base64 = randomBytes(lines * decodedLineBytes).toString('base64');
  return (
    `${message.slice(0, at)}Content-Type: multipart/mixed; boundary="=_part"\r\n\r\n--=_part\r\n${message.slice(at)}` +
    '--=_part\r\nContent-Type: image/jpeg\r\nContent-Disposition: attachment; filename="photo.jpg"\r\n' +
    `Content-Transfer-Encoding: base64\r\n\r\n${base64.replace(/.{76}/g, '$&\r\n')}--=_part--\r\n`
  );
}

/** @throws {Error} if a message is not accepted, or a server does not offer STARTTLS */
export async function sendMixed(messages: readonly MixedMessage[], load: MixedLoad): Promise<void> {
  // Every server has this key exchange, so all do the same work.
  const secureContext = createSecureContext({ ecdhCurve: 'X25519' });
  const waiting = messages.toReversed();
  const session = async (port: number): Promise<void> => {
    while (waiting.length > 0) {
      const client = new SmtpClient({ port, localAddress: load.localAddress });
      try {
        // Taken before the handshake, so that no connection is left without a message.
        let message = waiting.pop();
        await startTls(client, secureContext);
        while (message !== undefined) {
          await send(client, message);
          message = load.mode === 'open' ? waiting.pop() : undefined;
        }
      } finally {
        await client.quit();
      }
    }
  };
  await allFinished(Array.from({ length: load.sessions }, (_, at) => session(load.ports[at % load.ports.length]!)));
}

async function startTls(client: SmtpClient, secureContext: SecureContext): Promise<void> {
  requireReply('EHLO', await client.hello('load.example'), 250);
  requireReply('STARTTLS', await client.startTls({ secureContext }), 220);
  requireReply('EHLO', await client.ask('EHLO load.example'), 250);
}

/** The drills' `deliver` would copy each message twice. */
async function send(client: SmtpClient, { recipient, bytes }: MixedMessage): Promise<void> {
  requireReply('MAIL', await client.ask(`MAIL FROM:<${defaultSender}>`), 250);
  requireReply('RCPT', await client.ask(`RCPT TO:<${recipient}>`), 250);
  requireReply('DATA', await client.ask('DATA'), 354);
  client.write(bytes);
  requireReply('A message', await client.read(), 250);
}

function requireReply(step: string, answer: Answer, code: number): void {
  if (!isReply(answer, code)) throw new Error(`${step} was not accepted: ${JSON.stringify(answer)}`);
}
