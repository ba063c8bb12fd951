/** Takes the picture or document out of an OLE object ([MS-OLEDS]), as Outlook makes of what is pasted into rich text. */
import { decodeText } from '../../charsets.ts';
import { compoundFile, type Storage } from '../../compound-file.ts';
import type { ContainedFile } from './entities.ts';

/** An object with such a stream is a complete document. */
const endingsByStream = { worddocument: 'doc', workbook: 'xls', 'powerpoint document': 'ppt' };
const endingsByMember = { 'word/document.xml': 'docx', 'xl/workbook.xml': 'xlsx', 'ppt/presentation.xml': 'pptx' };

/** Returns an unknown or damaged object as it is. */
export function oleFile(bytes: Buffer, name: string | null): ContainedFile {
  if (bytes.toString('hex', 0, 4) !== 'd0cf11e0') return { bytes, name };
  try {
    return contentOf(bytes, compoundFile(bytes), name ?? 'object') ?? { bytes, name };
  } catch {
    return { bytes, name };
  }
}

function contentOf(object: Buffer, root: Storage, title: string): ContainedFile | null {
  const file = (bytes: Buffer, ending: string): ContainedFile => ({ bytes, name: `${title}.${ending}` });
  for (const [stream, ending] of Object.entries(endingsByStream))
    if (root.names.includes(stream)) return file(object, ending);

  const native = root.stream('\x01ole10native')?.subarray(4);
  const content = root.stream('package') ?? root.stream('contents') ?? native;
  if (content === undefined) return null;

  const start = content.toString('latin1', 0, 5);
  if (start.startsWith('BM')) return file(content, 'bmp');
  if (start === '%PDF-') return file(content, 'pdf');
  if (content === native) return packagedFile(native);

  const ending = Object.entries(endingsByMember).find(([member]) => content.includes(member))?.[1];
  return ending === undefined ? null : file(content, ending);
}

/** The Windows packager writes a label, the path of an icon, a type, a temporary path and the file. */
function packagedFile(native: Buffer): ContainedFile | null {
  const pathFrom = native.indexOf(0, 2) + 1;
  const pathTo = native.indexOf(0, pathFrom);
  const isEmbedded = native.readUInt16LE() === 2 && native.readUInt16LE(pathTo + 3) === 3;
  if (!isEmbedded) return null;

  const sizeAt = pathTo + 9 + native.readUInt32LE(pathTo + 5);
  const bytes = native.subarray(sizeAt + 4).subarray(0, native.readUInt32LE(sizeAt));
  const label = decodeText(native.subarray(2, pathFrom - 1), null);
  const temporaryPath = decodeText(native.subarray(pathTo + 9, sizeAt - 1), null);
  // The path may be shortened to eight letters, but the label may be any text.
  const hasSameEnding = label.slice(-4).toLowerCase() === temporaryPath.slice(-4).toLowerCase();
  return { bytes, name: hasSameEnding ? label : temporaryPath };
}
