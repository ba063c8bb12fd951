/**
 * Writes the FETCH responses that need more than flags: message attributes and content.
 *
 * Responses are in message order, with bounded read-ahead. An unreadable message does not affect the others, unless the
 * failure occurs in the middle of its response. The connection is then closed.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import { bodyStructureText, envelopeText, type PackedStructure, unpackStructure } from '../../mail/mime/packed.ts';
import { readPreview } from '../../mail/mime/preview.ts';
import { type Dialogue, Refusal, type Selection } from './dialogue.ts';
import { type ContentItem, isContent, needsStructure, type Piece, PieceReader } from './message-pieces.ts';
import type { MessageFacts, NumberRange } from './mirror/selected-folder.ts';
import { formatDateTime } from './syntax/date-time.ts';
import type { FetchItem } from './syntax/fetch-items.ts';
import { formatString } from './syntax/response.ts';

/** Messages whose pieces are read while those before them are sent. */
const aheadMax = 32;
/** Bytes of small pieces that are held for that, about. */
const aheadBytesMax = 4 * 1024 * 1024;

export async function tellMessages(
  dialogue: Dialogue,
  selection: Selection,
  chosen: readonly NumberRange[],
  items: readonly FetchItem[],
): Promise<void> {
  const { folder } = selection;
  const writer = new MessageWriter(dialogue, selection, items);
  const hasContent = items.some((item) => isContent(item) || item.kind === 'preview');
  const line = new WaitingAnswers(writer);
  for await (const page of folder.read(chosen)) {
    for (const message of page) {
      const number = folder.sequenceOf(message.uid);
      if (number === 0) continue;
      const known = hasContent ? null : writer.writeNow(number, message);
      // Behind one that is still read, it waits too.
      if (known !== null && line.isEmpty) {
        dialogue.send(selection.flags.takeAnnouncement() + known);
        await dialogue.rest();
      } else await line.add(number, writer.prepare(number, message), hasContent ? message.sizeBytes : 0);
    }
  }
  await line.end();
}

/** Answers whose pieces are being read: told in their order. */
class WaitingAnswers {
  readonly #writer: MessageWriter;
  readonly #answers: { readonly number: number; readonly pieces: Promise<readonly Piece[]>; readonly bytes: number }[] =
    [];
  #bytes = 0;
  #failure: OperationError | Refusal | null = null;

  constructor(writer: MessageWriter) {
    this.#writer = writer;
  }

  get isEmpty(): boolean {
    return this.#answers.length === 0;
  }

  async add(number: number, pieces: Promise<readonly Piece[]>, bytes: number): Promise<void> {
    // It is awaited in its turn; until then nobody may call it unhandled.
    pieces.catch(() => undefined);
    this.#answers.push({ number, pieces, bytes });
    this.#bytes += bytes;
    while (this.#answers.length > aheadMax || (this.#bytes > scaledToMemory(aheadBytesMax) && this.#answers.length > 1))
      await this.#tellFirst();
  }

  /** @throws {OperationError} or {Refusal} of the first message that could not be read; the others are told all the same */
  async end(): Promise<void> {
    while (!this.isEmpty) await this.#tellFirst();
    if (this.#failure !== null) throw this.#failure;
  }

  async #tellFirst(): Promise<void> {
    const first = this.#answers.shift();
    if (first === undefined) return;
    this.#bytes -= first.bytes;
    try {
      await this.#writer.tell(first.number, await first.pieces);
    } catch (error) {
      if (!(error instanceof OperationError || error instanceof Refusal)) throw error;
      this.#failure ??= error;
    }
  }
}

/** Writes the answer of one message after another. */
class MessageWriter {
  readonly #dialogue: Dialogue;
  readonly #selection: Selection;
  readonly #items: readonly FetchItem[];
  readonly #reader: PieceReader;
  readonly #needsStructure: boolean;

  constructor(dialogue: Dialogue, selection: Selection, items: readonly FetchItem[]) {
    this.#dialogue = dialogue;
    this.#selection = selection;
    this.#items = items;
    this.#reader = new PieceReader(dialogue.edge.core, dialogue.options.principal.id);
    this.#needsStructure = items.some((item) =>
      isContent(item) ? needsStructure(item) : ['envelope', 'body', 'bodyStructure', 'preview'].includes(item.kind),
    );
  }

  /** The whole answer, where nothing has to be read for it; else null. */
  writeNow(number: number, message: MessageFacts): string | null {
    const packed = this.#needsStructure ? this.#dialogue.edge.structures.known(message) : null;
    if (this.#needsStructure && packed === null) return null;
    let text = `* ${number} FETCH (`;
    for (let i = 0; i < this.#items.length; i++) {
      if (i > 0) text += ' ';
      text += this.#fact(this.#items[i] as FetchItem, number, message, packed);
    }
    return `${text})\r\n`;
  }

  async prepare(number: number, message: MessageFacts): Promise<readonly Piece[]> {
    const { structures } = this.#dialogue.edge;
    const { folder } = this.#selection;
    const packed = this.#needsStructure
      ? (structures.known(message) ?? (await structures.read(message, folder)))
      : null;
    const pieces = await Promise.all(
      this.#items.map(async (item): Promise<readonly Piece[]> => {
        if (item.kind === 'preview') return [`PREVIEW ${await this.#preview(message, packed)}`];
        if (!isContent(item)) return [this.#fact(item, number, message, packed)];
        return [`${item.label} `, ...(await this.#reader.read(message, item, structureFor(item, packed)))];
      }),
    );
    return pieces.flatMap((each, i) => (i === 0 ? each : [' ', ...each]));
  }

  async tell(number: number, pieces: readonly Piece[]): Promise<void> {
    const dialogue = this.#dialogue;
    await dialogue.inOnePiece(async () => {
      dialogue.send(`${this.#selection.flags.takeAnnouncement()}* ${number} FETCH (`);
      for (const piece of pieces) {
        if (typeof piece === 'string' || piece instanceof Uint8Array) dialogue.send(piece);
        else {
          for await (const slice of piece) {
            dialogue.send(slice);
            await dialogue.rest();
          }
        }
      }
      dialogue.send(')\r\n');
    });
    await dialogue.rest();
  }

  async #preview(message: MessageFacts, packed: PackedStructure | null): Promise<string> {
    const { edge, hasUtf8 } = this.#dialogue;
    const structure = packed === null ? null : unpackStructure(packed);
    const read = (offset: number, to: number) => edge.core.readBody(message.body.hash, { offset, length: to - offset });
    return formatString(structure === null ? '' : await readPreview(read, structure.root), hasUtf8);
  }

  #fact(item: FetchItem, number: number, message: MessageFacts, packed: PackedStructure | null): string {
    const { folder, flags } = this.#selection;
    switch (item.kind) {
      case 'flags':
        return flags.item(number);
      case 'uid':
        return `UID ${message.uid}`;
      case 'modSeq':
        return `MODSEQ (${folder.modSeqAt(number)})`;
      case 'internalDate':
        return `INTERNALDATE ${formatDateTime(message.internalDateMs)}`;
      case 'saveDate':
        return `SAVEDATE ${formatDateTime(message.savedMs ?? message.internalDateMs)}`;
      case 'size':
        return `RFC822.SIZE ${message.sizeBytes}`;
      case 'emailId':
        return `EMAILID (${message.emailId})`;
      case 'threadId':
        return message.threadId === '' ? 'THREADID NIL' : `THREADID (${message.threadId})`;
      case 'envelope':
        return `ENVELOPE ${packed === null ? 'NIL' : (envelopeText(packed) ?? 'NIL')}`;
      default:
        return `${item.label} ${packed === null ? 'NIL' : (bodyStructureText(packed, item.kind === 'bodyStructure') ?? 'NIL')}`;
    }
  }
}

const structureFor = (item: ContentItem, packed: PackedStructure | null): PackedStructure | null =>
  needsStructure(item) ? packed : null;
