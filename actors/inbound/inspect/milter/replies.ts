/** Interprets what a milter sends: its decisions, and the changes that it asks for at the end of a message. */
import type { Objection } from '../inspector.ts';
import type { MessageEditor } from '../scanners/message-editor.ts';
import { printable, ScannerError } from '../scanners/scanner-error.ts';
import { type Packet, stringsOf } from './wire.ts';

export type Decision =
  /** `accept` ends the milter's interest in the message, and `skip` its interest in more events of the same stage. */
  { readonly kind: 'continue' | 'accept' | 'skip' | 'discard' } | Objection;

const refusal = { kind: 'refuse', enhanced: '5.7.1', text: 'Rejected by a content filter' } as const;
const deferral = {
  kind: 'tryLater',
  enhanced: '4.7.1',
  text: 'Deferred by a content filter, try again later',
} as const;

const decisions: ReadonlyMap<string, Decision> = new Map<string, Decision>([
  ['c', { kind: 'continue' }],
  ['a', { kind: 'accept' }],
  ['s', { kind: 'skip' }],
  ['d', { kind: 'discard' }],
  ['r', refusal],
  ['t', deferral],
  // SMFIR_SHUTDOWN and SMFIR_CONN_FAIL.
  ['4', { ...deferral, closes: true }],
  ['f', { ...deferral, closes: true }],
]);

/** How much larger than the original a replaced body may be. */
const bodyGrowthBytesMax = 1024 * 1024;
const bodyChunksMax = 100_000;

/** Returns null if the packet is not a decision. */
export function decisionOf({ code, data }: Packet): Decision | null {
  return code === 'y' ? customReply(stringsOf(data)[0] ?? '') : (decisions.get(code) ?? null);
}

/** Joins the lines of a reply such as `550-5.7.1 one CRLF 550 5.7.1 two`. */
function customReply(reply: string): Objection {
  const [, code, subject, detail] = /^([45]\d\d)(?:$|[ -](?:[45]\.(\d{1,3})\.(\d{1,3})\b)?)/.exec(reply) ?? [];
  if (code === undefined) throw new ScannerError(`invalid reply "${printable(reply)}"`);
  const status = `${Number(subject ?? 7)}.${Number(detail ?? 1)}` as const;
  // Milters double each percent sign, because Sendmail uses the text as a format string.
  const text = printable(reply.replaceAll(/^\d{3}[ -]?(?:\d\.\d+\.\d+)?/gm, '').replaceAll('%%', '%'), 400);
  if (code.startsWith('5')) return { kind: 'refuse', enhanced: `5.${status}`, text: text || refusal.text };
  return { kind: 'tryLater', enhanced: `4.${status}`, text: text || deferral.text, closes: code === '421' };
}

export function unexpectedPacket({ code }: Packet): ScannerError {
  return new ScannerError(
    ['+', '-', '2', 'e'].includes(code)
      ? 'the milter changes the sender or the recipients, which is not supported'
      : `unexpected packet "${printable(code)}"`,
  );
}

/** Collects the changes of one milter to one message. */
export class Changes {
  /** The milter's reason, if it asked for quarantine. */
  quarantine: string | null = null;
  readonly #editor: MessageEditor;
  readonly #space: string;
  readonly #body: Buffer[] = [];
  #bodyBytesLeft: number;

  constructor(editor: MessageEditor, hasLeadingSpace: boolean) {
    this.#editor = editor;
    this.#space = hasLeadingSpace ? '' : ' ';
    this.#bodyBytesLeft = editor.body.length + bodyGrowthBytesMax;
  }

  /** @throws {ScannerError} if the packet is not a valid change */
  apply(packet: Packet): void {
    const { code, data } = packet;
    if (code === 'q') this.quarantine = printable(stringsOf(data)[0] ?? '');
    else if (code === 'b') this.#addBodyChunk(data);
    else if (code === 'h' || code === 'i' || code === 'm') this.#editHeader(packet);
    else throw unexpectedPacket(packet);
  }

  result(): ReturnType<MessageEditor['result']> {
    if (this.#body.length > 0) this.#editor.replaceBody(this.#body);
    return this.#editor.result();
  }

  #addBodyChunk(chunk: Buffer): void {
    this.#bodyBytesLeft -= chunk.length;
    if (this.#bodyBytesLeft < 0 || this.#body.length >= bodyChunksMax)
      throw new ScannerError('the new body is too large');
    // A copy, because the chunk would keep its whole receive buffer alive.
    this.#body.push(Buffer.from(chunk));
  }

  #editHeader({ code, data }: Packet): void {
    const [name, value] = stringsOf(code === 'h' ? data : data.subarray(4));
    if (name === undefined || value === undefined) throw new ScannerError('incomplete header change');
    const index = code === 'h' ? Infinity : data.readUInt32BE();
    if (code !== 'm') this.#editor.insert(index, name, this.#space + value);
    else if (value === '') this.#editor.remove(name, [Math.max(index, 1)]);
    else this.#editor.change(name, Math.max(index, 1), this.#space + value);
  }
}
