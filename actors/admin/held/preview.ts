/** A held message as text that is safe to show in a terminal or a page: no markup, no remote content and no control characters. */
import type { BodyRef } from '../../../runtime/actor/actor.ts';
import { visibleText } from '../../../runtime/cli/units.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { bodyListsOf, fileNameOf } from '../../mail/mime/body-lists.ts';
import { htmlText } from '../../mail/mime/html-text.ts';
import { openBytes, readAll } from '../../mail/mime/open-message.ts';
import { partText } from '../../mail/mime/text.ts';

const charactersMax = 10_000;
const partBytesMax = 256 * 1024;
const partsMax = 20;

export interface Preview {
  readonly text: string;
  /** The message has more text or attachments than are shown. */
  readonly isCut: boolean;
  /** Members may see an HTML version, which can differ from this text. */
  readonly hasHtml: boolean;
  readonly attachments: readonly { readonly name: string; readonly type: string }[];
}

export async function previewOf(core: Pick<CoreApi, 'readBody'>, body: BodyRef): Promise<Preview> {
  const bytes = await readAll(core, body);
  const { textBody, htmlBody, attachments } = bodyListsOf(openBytes(bytes).root);
  const parts = textBody.filter(({ type }) => type === 'text');
  const texts = parts.slice(0, partsMax).map((part) => {
    const text = partText(bytes.subarray(part.contentFrom, part.contentTo).subarray(0, partBytesMax), part);
    return part.subtype === 'html' ? htmlText(text) : text;
  });
  const text = texts.join('\n').trim();
  const lines = text.slice(0, charactersMax).split(/\r?\n/);
  return {
    text: lines.map(visibleText).join('\n'),
    isCut:
      text.length > charactersMax ||
      Math.max(parts.length, attachments.length) > partsMax ||
      parts.some(({ contentFrom, contentTo }) => contentTo - contentFrom > partBytesMax),
    hasHtml: htmlBody.some(({ subtype }) => subtype === 'html'),
    attachments: attachments.slice(0, partsMax).map((part) => ({
      name: visibleText((fileNameOf(part) ?? '').slice(0, 255)),
      type: visibleText(`${part.type}/${part.subtype}`.slice(0, 255)),
    })),
  };
}
