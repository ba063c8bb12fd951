/** Reads the preview of a stored message (RFC 8970). Only the beginning of its text is read. */
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { previewOf, previewParts } from '../../../mail/mime/preview.ts';
import type { Structure } from '../../../mail/mime/structure.ts';
import { partText } from '../../../mail/mime/text.ts';
import type { MessageFacts } from '../mirror/selected-folder.ts';

const plainBytesMax = 16 * 1024;
/** Style sheets often come before the first word. */
const htmlBytesMax = 128 * 1024;

/** Empty if the message has no text. @throws {OperationError} `bodyMissing`, `bodyDamaged` */
export async function readPreview(
  core: Pick<CoreApi, 'readBody'>,
  { body }: MessageFacts,
  { root }: Structure,
): Promise<string> {
  for (const part of previewParts(root)) {
    const length = Math.min(part.contentTo - part.contentFrom, part.subtype === 'html' ? htmlBytesMax : plainBytesMax);
    if (length === 0) continue;
    const preview = previewOf(
      partText(await core.readBody(body.hash, { offset: part.contentFrom, length }), part),
      part,
    );
    if (preview !== '') return preview;
  }
  return '';
}
