/**
 * The normalised text of a message, for BODY, TEXT and HEADER with an uncommon field.
 *
 * Of a large message, only headers and text parts are read. The bytes read per part and in total are bounded.
 */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { headerBytesMax, headerFields } from '../../mail/header-fields.ts';
import { unpackStructure } from '../../mail/mime/packed.ts';
import { structureOf } from '../../mail/mime/read-structure.ts';
import type { Part, Structure } from '../../mail/mime/structure.ts';
import { hasText, headerText, parameterTexts, partText } from '../../mail/mime/text.ts';
import type { MessageFacts } from '../mailbox/protocol.ts';
import { folded, FoldedTexts } from './fold.ts';

export interface MessageText {
  /** Of the mail and of its parts: where names of files stand too. */
  readonly header: string;
  readonly content: string;
}

/** Up to here one read costs less than several of its parts. */
const wholeBytesMax = 256 * 1024;
/** Of one text: nobody writes more, and it is in memory several times. */
const partBytesMax = 4 * 1024 * 1024;
/** Of all texts of a mail before decoding, which may leave nothing of them. */
const textBytesMax = 8 * 1024 * 1024;
/** Of all texts of a mail, folded; the same for its headers. */
const charactersMax = 4 * 1024 * 1024;

type Bytes = (from: number, to: number) => Promise<Uint8Array>;

export async function readText(core: Pick<CoreApi, 'readBody'>, message: MessageFacts): Promise<MessageText> {
  const { bytes, structure } = await openMessage(core, message);
  const headers = new FoldedTexts(charactersMax);
  const contents = new FoldedTexts(charactersMax);
  headers.add(headerText(message.prefix));
  // As much encoded words take 0.1 s.
  let headersBytesLeft = headerBytesMax;
  let textBytesLeft = textBytesMax;
  const read = async (part: Part, isAttachedMessage = false): Promise<void> => {
    const headerTo = Math.min(part.contentFrom, part.headerFrom + headersBytesLeft);
    headersBytesLeft -= headerTo - part.headerFrom;
    if (headerTo > part.headerFrom) {
      const header = headerText(await bytes(part.headerFrom, headerTo));
      headers.add(header);
      for (const text of parameterTexts(part)) headers.add(text);
      // The header of an attached message, such as the original in a bounce, belongs to the outer message's body.
      if (isAttachedMessage) contents.add(header);
    }
    for (const inner of part.parts) await read(inner);
    if (part.message !== null) await read(part.message.root, true);
    else if (hasText(part) && !contents.isFull) {
      const to = Math.min(part.contentTo, part.contentFrom + Math.min(partBytesMax, textBytesLeft));
      textBytesLeft -= to - part.contentFrom;
      contents.add(partText(await bytes(part.contentFrom, to), part));
    }
  };
  await read(structure.root);
  return { header: headers.text, content: contents.text };
}

/** Folded values of the fields of that name, the lines of the recipient's own included. @param name in any case */
export async function readField(
  core: Pick<CoreApi, 'readBody'>,
  message: MessageFacts,
  name: string,
): Promise<readonly string[]> {
  const { bytes, structure } = await openMessage(core, message);
  const headers = [message.prefix, await bytes(0, Math.min(structure.root.contentFrom, headerBytesMax))];
  return headers.flatMap((header) =>
    headerFields(header)
      .fields.filter((field) => field.name === name.toLowerCase())
      .map(({ valueFrom, to }) => folded(headerText(header.subarray(valueFrom, to))).trim()),
  );
}

async function openMessage(
  core: Pick<CoreApi, 'readBody'>,
  { body: { hash, sizeBytes }, structure: packed }: MessageFacts,
): Promise<{ readonly bytes: Bytes; readonly structure: Structure }> {
  const known = packed === null ? null : unpackStructure(packed);
  if (known !== null && sizeBytes > wholeBytesMax) {
    const bytes: Bytes = async (from, to) =>
      from >= to ? new Uint8Array(0) : await core.readBody(hash, { offset: from, length: to - from });
    return { bytes, structure: known };
  }
  const whole = sizeBytes === 0 ? new Uint8Array(0) : await core.readBody(hash);
  return { bytes: (from, to) => Promise.resolve(whole.subarray(from, to)), structure: known ?? structureOf(whole) };
}
