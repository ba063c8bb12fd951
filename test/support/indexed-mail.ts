/** Messages with real bodies for the tests of the search index, and the plain content of its rows. */
import { headerFacts } from '../../actors/mail/header-facts.ts';
import { packedStructureOf } from '../../actors/mail/mime/packed.ts';
import { bufferOf, decodePart, decodeTable } from '../../actors/user-data/search/segment/format.ts';
import { hashBody } from '../../runtime/store/body-hash.ts';
import { sampleMail } from './mail-samples.ts';

export function appendCommand(raw: Uint8Array, folder: string, internalDateMs: number) {
  const body = { hash: hashBody(raw).hash, sizeBytes: raw.length };
  const mail = sampleMail({ mailId: body.hash.slice(0, 20) });
  const message = { ...mail, body, header: headerFacts(raw).facts, structure: packedStructureOf(raw) };
  return { kind: 'append', folder, message, flags: [], internalDateMs, fingerprint: null, createFolder: true } as const;
}

/** Decompresses all parts of a segment. */
export const plainSegment = (bytes: Uint8Array): string =>
  decodeTable(bufferOf(bytes), bytes.length)
    .map((part) => decodePart(part, bytes).toString())
    .join('\n');
