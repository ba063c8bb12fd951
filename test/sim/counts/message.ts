/** The message that the sessions send, and how its bytes are recognized on the mesh. */

export const messageBytes = 10 * 1024;
export const senderAddress = 'sender@load.example';

const lastLine = Buffer.from('\r\nThis line ends the counted message.\r\n');
const filler = `${'x'.repeat(76)}\r\n`;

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
  bytes.fill('x', messageBytes - lastLine.length - 2);
  lastLine.copy(bytes, messageBytes - lastLine.length);
  return bytes;
}

/** Searches the encoded frame, so the result does not depend on which field carries a body. */
export function bodyBytesIn({ buffer, byteOffset, byteLength }: Uint8Array): number {
  const frame = Buffer.from(buffer, byteOffset, byteLength);
  let bodies = 0;
  for (let at = frame.indexOf(lastLine); at >= 0; at = frame.indexOf(lastLine, at + 1)) bodies++;
  return bodies * messageBytes;
}
