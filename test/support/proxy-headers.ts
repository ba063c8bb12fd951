/** Builds PROXY protocol version 2 headers. */

const lengthOf = (bytes: Buffer): Buffer => Buffer.from([bytes.length >> 8, bytes.length & 0xff]);

export const tlv = (type: number, value: Buffer): Buffer =>
  Buffer.concat([Buffer.from([type]), lengthOf(value), value]);

export function binaryHeader(versionAndCommand: number, familyAndTransport: number, ...parts: Buffer[]): Buffer {
  const rest = Buffer.concat(parts);
  const head = [Buffer.from('\r\n\r\n\0\r\nQUIT\n'), Buffer.from([versionAndCommand, familyAndTransport])];
  return Buffer.concat([...head, lengthOf(rest), rest]);
}

/** @param client an IPv4 address */
export function proxyHeader(client: string, ...tlvs: Buffer[]): Buffer {
  const addresses = Buffer.from([...client.split('.').map(Number), 192, 0, 2, 200, 0x0f, 0xa0, 0, 25]);
  return binaryHeader(0x21, 0x11, addresses, ...tlvs);
}

/** What a health check sends. */
export const localHeader: Buffer = binaryHeader(0x20, 0x00);
