/** The text of a message, contact or appointment that Outlook has saved as a .msg file ([MS-OXMSG]). */
import { codePageText } from '../../../mail/charsets.ts';
import { expandRtf } from '../../../mail/mime/containers/compressed-rtf.ts';
import { unwrapped } from '../wrapped-words.ts';
import type { Storage } from '../../../mail/compound-file.ts';
import type { FileReading } from './file-text.ts';

export const propertiesStream = '__properties_version1.0';

/** Subject, body, names and addresses, file names, and the details of a contact ([MS-OXPROPS]). The last digit is the type. */
const textStream = /^__substg1\.0_(?:0037|0042|0c1a|0c1f|0e0[234]|1000|300[13]|370[47]|39fe|3a..|5d0[12])001([ef])$/;
const tags = { messageCodePage: 0x3ffd_0003, internetCodePage: 0x3fde_0003 };
const rtfBytesMax = 16 * 2 ** 20;

/** @param item also a recipient or an attachment */
export async function* outlookText(item: Storage, reading: FileReading, outerCodePage = 1252): AsyncGenerator<string> {
  const codePage = codePageOf(item.stream(propertiesStream) ?? Buffer.alloc(0)) ?? outerCodePage;
  const property = (tag: string): Buffer | null => item.stream(`__substg1.0_${tag}`);
  for (const name of item.names.toSorted()) {
    const type = textStream.exec(name)?.[1];
    if (type === undefined) continue;
    const bytes = item.stream(name)!;
    yield `${unwrapped(type === 'f' ? bytes.toString('utf16le') : codePageText(bytes, codePage))}\n`;
  }

  // Without a body in Unicode, the HTML or RTF is the only one, or the only one that states its charset.
  const hasBody = (property('1000001f')?.length ?? 0) > 0;
  const html = hasBody ? null : (property('10130102') ?? property('1013001e'));
  const rtf = hasBody ? null : property('10090102');
  if (html !== null) yield* reading.embeddedFile(() => html);
  else if (rtf !== null) yield* reading.embeddedFile(() => expandRtf(rtf, rtfBytesMax) ?? rtf);

  const attached = property('37010102');
  if (attached !== null) yield* reading.embeddedFile(() => attached);
  for (const name of item.storages) {
    if (name.startsWith('__nameid')) continue;
    yield* reading.embedded(() => {
      const inner = item.storage(name);
      if (!inner.names.includes(propertiesStream)) throw new Error('the attachment is an OLE object');
      return outlookText(inner, reading, codePage);
    });
  }
}

/** The stream ends in entries of 16 bytes: a tag, flags and a value. */
function codePageOf(properties: Buffer): number | undefined {
  const values = new Map<number, number>();
  for (let at = properties.length - 16; at >= 8; at -= 16)
    values.set(properties.readUInt32LE(at), properties.readUInt32LE(at + 8));
  return values.get(tags.messageCodePage) ?? values.get(tags.internetCodePage);
}
