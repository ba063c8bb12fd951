/**
 * Generates mail that compresses like real mail: each message alone to about a third.
 *
 * Every message has its own text, and a header like that of a mail provider. Three of four have an HTML alternative.
 * The text is cut from a pool, so a message costs the load generator little more than a copy.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { machineUs } from '../../drill/sink/counts.ts';
import type { LoadMessage } from './session.ts';

/** Smaller messages have no space for the trace fields and the HTML part. */
const fullMessageBytesMin = 4096;
const paragraphBytes = 600;
const paragraphStart = '<tr><td style="padding:8px 24px;font-family:Arial,sans-serif;color:#333333">\r\n';

/** Returns lines of made-up words, a few of them frequent and most of them rare. */
export function textPool(sizeBytes: number, wordCount: number): string {
  const word = (): string => String.fromCharCode(...Array.from({ length: randomInt(2, 10) }, () => randomInt(97, 123)));
  const words = Array.from({ length: wordCount }, word);
  const pick = (): string => words[Math.floor(words.length ** Math.random()) - 1] ?? '';
  const lines: string[] = [];
  for (let bytes = 0; bytes < sizeBytes;) {
    let line = pick();
    for (let count = 1; count < 10; count++) line += ` ${pick()}`;
    lines.push(line);
    bytes += line.length + 2;
  }
  return lines.join('\r\n');
}

export class RealisticMail {
  readonly #sizeBytes: number;
  readonly #sender: string;
  readonly #dateText: string;
  readonly #pool: string;
  #count = 0;

  constructor(sizeBytes: number, sender: string, dateText: string, wordCount: number = 1500) {
    this.#sizeBytes = sizeBytes;
    this.#sender = sender;
    this.#dateText = dateText;
    this.#pool = textPool(sizeBytes + 1024 * 1024, wordCount);
  }

  /** Returns the buffer of one session: exactly `sizeBytes`, and the final dot. */
  message(): LoadMessage {
    const bytes = Buffer.alloc(this.#sizeBytes + '.\r\n'.length);
    return { bytes, next: (recipient) => void bytes.write(`${this.compose(recipient)}.\r\n`, 'latin1') };
  }

  /** @param recipient in angle brackets */
  compose(recipient: string, sizeBytes: number = this.#sizeBytes): string {
    const noise = randomBytes(300);
    const id = noise.toString('hex', 0, 12);
    const isFull = sizeBytes >= fullMessageBytesMin;
    const header =
      `${isFull ? this.#traceFields(recipient, id, noise) : ''}Message-ID: <${id}@load.example>\r\n` +
      `Date: ${this.#dateText}\r\nFrom: "${this.#phrase(14)}" <${this.#sender}>\r\nTo: ${recipient}\r\n` +
      `X-Sent-Us: ${String(machineUs()).padStart(16, '0')}\r\n` +
      `Subject: ${this.#phrase(45)}\r\nMIME-Version: 1.0\r\n`;
    const plain = 'Content-Type: text/plain; charset=UTF-8\r\n\r\n';
    if (!isFull || this.#count++ % 4 === 0) return this.#fill(header + plain, '\r\n', sizeBytes);
    let text = `${header}Content-Type: multipart/alternative; boundary="=_${id}"\r\n\r\n--=_${id}\r\n${plain}`;
    let html = `\r\n--=_${id}\r\nContent-Type: text/html; charset=UTF-8\r\n\r\n<html><body><table>\r\n`;
    const end = `</table></body></html>\r\n--=_${id}--\r\n`;
    for (;;) {
      const paragraph = `${this.#text(paragraphBytes)}\r\n`;
      const row = `${paragraphStart}${paragraph}</td></tr>\r\n`;
      if (text.length + paragraph.length + html.length + row.length + end.length > sizeBytes) break;
      text += paragraph;
      html += row;
    }
    return this.#fill(text, html + end, sizeBytes);
  }

  /** The signature has a private field name, so that no server looks up its key. */
  #traceFields(recipient: string, id: string, noise: Buffer): string {
    const signature = noise.toString('base64', 44).replace(/.{70}/g, '$&\r\n\t');
    return (
      `Received: from app${noise[0]}.load.example (app${noise[0]}.load.example [192.0.2.${noise[0]}])\r\n` +
      `\tby out.load.example with ESMTPS id ${id}\r\n\tfor ${recipient}; ${this.#dateText}\r\n` +
      'X-Provider-Signature: v=1; a=rsa-sha256; c=relaxed/relaxed; d=load.example; s=mail;\r\n' +
      `\th=to:subject:message-id:date:from:mime-version;\r\n\tbh=${noise.toString('base64', 12, 44)};\r\n` +
      `\tb=${signature}\r\nReply-To: <${this.#sender}>\r\nUser-Agent: Ringpost load generator\r\n`
    );
  }

  #fill(start: string, end: string, sizeBytes: number): string {
    return start + this.#text(sizeBytes - start.length - end.length) + end;
  }

  #phrase(length: number): string {
    return this.#text(length).replaceAll('\r\n', ' ');
  }

  /** Never cuts through a CRLF. */
  #text(length: number): string {
    for (;;) {
      const start = randomInt(this.#pool.length - length);
      if (this.#pool[start] !== '\n' && this.#pool[start + length] !== '\n')
        return this.#pool.slice(start, start + length);
    }
  }
}
