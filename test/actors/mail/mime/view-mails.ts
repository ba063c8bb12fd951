/** Builds MIME entities for the tests of the view. */
import { createHash } from 'node:crypto';

export const part = (type: string, content: string, ...fields: string[]): string =>
  [`Content-Type: ${type}`, ...fields, '', content].join('\r\n');

export const plain = (text: string, ...fields: string[]): string => part('text/plain', text, ...fields);
export const html = (text: string, ...fields: string[]): string => part('text/html', text, ...fields);

/** @param content one character per byte */
export const encoded = (type: string, content: string, ...fields: string[]): string =>
  part(type, btoa(content).replace(/.{76}/g, '$&\r\n'), 'Content-Transfer-Encoding: base64', ...fields);

export function multipart(subtype: string, ...parts: string[]): string {
  const boundary = createHash('md5').update(parts.join()).digest('hex');
  const content = parts.map((each) => `--${boundary}\r\n${each}\r\n`).join('');
  return part(`multipart/${subtype}; boundary=${boundary}`, `${content}--${boundary}--`);
}

const littleEndian = (value: number, bytes = 4): string =>
  String.fromCharCode(...Array.from({ length: bytes }, (_, at) => (value >> (8 * at)) & 0xff));

/** The bytes of a winmail.dat, with an HTML body unless that is empty. */
export function tnef(body: string, files: Readonly<Record<string, string>> = {}): string {
  const attribute = (level: string, id: number, data: string): string => {
    const sum = Buffer.from(data, 'latin1').reduce((a, b) => a + b, 0);
    return level + littleEndian(id) + littleEndian(data.length) + data + littleEndian(sum, 2);
  };
  const property = [1, 0x1013_0102, 1, body.length].map((value) => littleEndian(value)).join('');
  const text = body && attribute('\x01', 0x69003, property + body + '\0'.repeat(-body.length & 3));
  const attached = Object.entries(files).flatMap(([name, content]) => [
    attribute('\x02', 0x69002, '\x01'.padEnd(14, '\0')),
    attribute('\x02', 0x18010, `${name}\0`),
    attribute('\x02', 0x6800f, content),
  ]);
  return `x\x9f>"\x01\0${text}${attached.join('')}`;
}

export const winmail = (...content: Parameters<typeof tnef>): string =>
  encoded('application/ms-tnef; name=winmail.dat', tnef(...content));

/** Opaque S/MIME without a signer. */
export function signed(entity: string, type = 'application/pkcs7-mime; smime-type=signed-data'): string {
  const value = (tag: string, content: string): string =>
    `${tag}\x84${littleEndian(content.length).split('').reverse().join('')}${content}`;
  const typed = (id: string, content: string): string =>
    value('\x30', value('\x06', `\x2a\x86\x48\x86\xf7\x0d\x01\x07${id}`) + value('\xa0', content));
  return encoded(type, typed('\x02', value('\x30', `\x02\x01\x01\x31\0${typed('\x01', value('\x04', entity))}\x31\0`)));
}
