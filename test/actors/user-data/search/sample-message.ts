/** A stored message without a mailbox, for the tests of text and facts. */
import { headerFacts } from '../../../../actors/mail/header-facts.ts';
import { packedStructureOf } from '../../../../actors/mail/mime/packed.ts';
import type { MessageFacts } from '../../../../actors/user-data/mailbox/protocol.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';

/** `reads` receives the size of each read of the body. */
export function sampleMessage(source: string, outline: Uint8Array | null = null) {
  const raw = Buffer.from(source, 'latin1');
  const reads: number[] = [];
  const core: Pick<CoreApi, 'readBody' | 'query'> = {
    readBody(_hash, { offset, length } = { offset: 0, length: raw.length }) {
      reads.push(length);
      return Promise.resolve(raw.subarray(offset, offset + length));
    },
    query: () => Promise.resolve(outline as never),
  };
  const message = {
    uid: 1,
    emailId: 'e',
    threadId: 't',
    internalDateMs: 5_000,
    sizeBytes: raw.length,
    prefix: new Uint8Array(0),
    body: { hash: 'h', sizeBytes: raw.length },
    header: headerFacts(raw).facts,
    structure: packedStructureOf(raw),
  } as MessageFacts;
  return { core, message, reads };
}

export const multipart = (parts: readonly string[], subtype = 'mixed'): string =>
  `Content-Type: multipart/${subtype}; boundary=b\r\n\r\n${parts.map((part) => `--b\r\n${part}\r\n`).join('')}--b--\r\n`;

export const filePart = (type: string, content: Buffer = Buffer.from('x')): string =>
  `Content-Type: ${type}\r\nContent-Transfer-Encoding: base64\r\n\r\n${content.toString('base64').replace(/.{76}/g, '$&\r\n')}`;
