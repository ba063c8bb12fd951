/**
 * Reads the prefix and body of an outbound message: at once if it is small, otherwise in pieces.
 *
 * It holds the start of a large body, and at most two further pieces at a time.
 */
import { awaitedLater } from '../../../runtime/base/concurrency.ts';
import { freePassingBytes } from '../../../runtime/base/memory.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Job } from '../delivery-domain/protocol.ts';
import { signatureLines } from '../../directory/dkim/sign.ts';
import { headerBytesMax, headerFields } from '../../mail/header-fields.ts';
import { asciiHeader } from './ascii-header.ts';
import { has8Bit, keptStartBytes } from './wire-bytes.ts';

export interface MailContent {
  readonly sizeBytes: number;
  /** Of a body that is not looked at as a whole it is not known, and BODY=8BITMIME is then true in any case. */
  readonly has8Bit: boolean;
  /** The message came with SMTPUTF8 and its header is not ASCII (RFC 6532). */
  readonly hasUtf8Header: boolean;
  /** The header fields that this cluster added. Its DKIM signatures come first. */
  readonly prefix: Uint8Array;
  /** Yields the prefix or its replacement, then the body. @throws {OperationError} when the body cannot be read */
  pieces(prefix?: Uint8Array): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Frees the piece that was yielded last, if it is not needed again. No socket may still hold it. */
  freePiece(): void;
  /** Frees what is left of the body when the attempt is over. No socket may still hold any of it. */
  free(): void;
}

/** @throws {OperationError} when the body cannot be read */
export async function openContent(core: CoreApi, job: Job, pieceBytes: number): Promise<MailContent> {
  const content = await contentOf(core, job, 0, pieceBytes);
  if (!job.smtpUtf8 || !content.has8Bit) return content;
  return { ...content, hasUtf8Header: has8Bit(job.prefix) || has8Bit(await readHeader(core, job)) };
}

/**
 * The same message with an ASCII header and new DKIM signatures. RFC 6531 §3.2 allows this only to the submission
 * server, so in forwarded mail only our own Received field is rewritten.
 * @returns null when the message cannot be rewritten
 * @throws {OperationError} when the body or the signing keys cannot be read
 */
export async function openAsciiContent(
  core: CoreApi,
  job: Job,
  pieceBytes: number,
  nowMs: number,
): Promise<MailContent | null> {
  const stored = Buffer.from(job.prefix).toString('latin1');
  const signatures = leadingSignatures(stored).join('');
  const original = await readHeader(core, job);
  const isForwarded = signatures === '' && job.envelope.submitter === null;
  if (isForwarded && has8Bit(original)) return null;
  const trace = asciiHeader(Buffer.from(stored.slice(signatures.length), 'latin1'));
  const header = asciiHeader(original);
  if (trace === null || header === null) return null;
  // The body does not change, so the hash in the old signature spares reading it.
  const tag = (name: string): string => new RegExp(`;${name}=([^;]*)`).exec(signatures.replace(/\s/g, ''))?.[1] ?? '';
  // The stored prefix can have fields that must be signed, such as List-Unsubscribe.
  const fields = Buffer.concat([trace, header]);
  const signed = signatures === '' ? '' : await signatureLines(core, tag('d'), fields, nowMs, tag('bh'));
  const prefix = Buffer.concat([Buffer.from(signed), fields]);
  return await contentOf(core, { prefix, body: job.body }, original.length, pieceBytes);
}

const leadingSignatures = (prefix: string): readonly string[] =>
  prefix.match(/DKIM-Signature:.*\r\n(?:[ \t].*\r\n)*/gy) ?? [];

/** Leaves out our signatures beyond `countMax`. The RSA signature is preferred, because every receiver verifies it. */
export function limitSignatures(content: MailContent, countMax: 0 | 1 | undefined): MailContent {
  if (countMax === undefined) return content;
  const stored = Buffer.from(content.prefix).toString('latin1');
  const all = leadingSignatures(stored);
  if (all.length <= countMax) return content;
  const kept = countMax === 0 ? '' : (all.find((field) => field.includes(' a=rsa-')) ?? all[0]!);
  const prefix = Buffer.from(kept + stored.slice(all.join('').length), 'latin1');
  const sizeBytes = content.sizeBytes - stored.length + prefix.length;
  return { ...content, prefix, sizeBytes, pieces: (first = prefix) => content.pieces(first) };
}

/** Without the empty line that ends it. */
async function readHeader(core: CoreApi, { body }: Job): Promise<Buffer> {
  const start = await core.readBody(body.hash, { offset: 0, length: Math.min(body.sizeBytes, headerBytesMax) });
  return Buffer.from(start.subarray(0, headerFields(start).end));
}

/** The prefix, followed by the body from byte `from`. */
async function contentOf(
  core: CoreApi,
  { prefix, body }: Pick<Job, 'prefix' | 'body'>,
  from: number,
  pieceBytes: number,
): Promise<MailContent> {
  const sizeBytes = prefix.byteLength + body.sizeBytes - from;
  if (body.sizeBytes - from <= pieceBytes) {
    const stored = await core.readBody(body.hash);
    const bytes = stored.subarray(from);
    return {
      sizeBytes,
      has8Bit: has8Bit(bytes) || has8Bit(prefix),
      hasUtf8Header: false,
      prefix,
      pieces: (first = prefix) => [first, bytes],
      freePiece: () => {},
      free: () => freePassingBytes(stored),
    };
  }

  /** The pieces that `WireBytes` may search until the message ends. */
  const start: Uint8Array[] = [];
  let latest: Uint8Array | null = null;
  async function* pieces(first = prefix): AsyncGenerator<Uint8Array> {
    latest = null;
    yield first;
    const endOf = (offset: number): number => Math.min(body.sizeBytes, offset - (offset % pieceBytes) + pieceBytes);
    const read = (offset: number): Promise<Uint8Array> =>
      awaitedLater(core.readBody(body.hash, { offset, length: endOf(offset) - offset }));
    let next = read(from);
    for (let offset = from; offset < body.sizeBytes; offset = endOf(offset)) {
      const piece = await next;
      if (endOf(offset) < body.sizeBytes) next = read(endOf(offset));
      if (offset - from < keptStartBytes) start.push(piece);
      else latest = piece;
      yield piece;
    }
  }
  const freePiece = (): void => {
    if (latest !== null) freePassingBytes(latest);
  };
  const free = (): void => {
    freePiece();
    for (const piece of start.splice(0)) freePassingBytes(piece);
  };
  return { sizeBytes, has8Bit: true, hasUtf8Header: false, prefix, pieces, freePiece, free };
}
