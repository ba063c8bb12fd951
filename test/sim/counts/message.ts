/** The message that the sessions send, and how its bytes are recognized on the mesh. */
import { hash } from 'node:crypto';

export const messageBytes = 10 * 1024;
export const senderAddress = 'sender@load.example';

const hashLength = 43;
/** Hexadecimal digits compress to about half, as a mix of text and attachments does. */
const filler = Array.from({ length: messageBytes / 64 }, (_, line) => `${hash('sha256', String(line))}\r\n`).join('');

/** @param id makes the Message-ID and the body hash unique */
export function messageTo(recipient: string, id: string): Buffer {
  const header = [
    `Message-ID: <${id}@load.example>`,
    `From: <${senderAddress}>`,
    `To: <${recipient}>`,
    `Subject: Message ${id}`,
    'Date: Tue, 3 Nov 2026 16:00:00 +0000',
  ];
  const bytes = Buffer.alloc(messageBytes, filler);
  const bodyStart = bytes.write(`${header.join('\r\n')}\r\n\r\n`);
  bytes.fill(filler, bodyStart);
  // Keeps the filler from ending in half a line break.
  bytes.write('00\r\n', messageBytes - 4);
  return bytes;
}

/** A body is a byte string in a list with its hash, so the result does not depend on which message carries it. */
export function bodyBytesIn(value: unknown): number {
  if (!Array.isArray(value)) return 0;

  const hasHash = value.some((item) => typeof item === 'string' && item.length === hashLength);
  const bytesOf = (item: unknown): number => (hasHash && item instanceof Uint8Array ? item.length : bodyBytesIn(item));
  return value.reduce((sum: number, item) => sum + bytesOf(item), 0);
}
