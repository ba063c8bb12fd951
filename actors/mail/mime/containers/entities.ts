/** Writes what a container holds as MIME entities. The same content always gives the same bytes. */
import { createHash } from 'node:crypto';
import { formatParameter } from '../../header-writer.ts';
import { bytesEntity, type Entity, multipartEntity } from '../write-entity.ts';

export interface ContainedFile {
  readonly bytes: Uint8Array;
  readonly name: string | null;
  readonly type?: string | null;
  readonly cid?: string | null;
  readonly location?: string | null;
}

/** In one container, with all that is nested in it. The structure reader takes 1,000 parts. */
export const filesMax = 500;
const nameCharactersMax = 255;
const untyped = 'application/octet-stream';

/** Always base64, so that no content counts against the structure reader's limit on lines that look like boundaries. */
const leaf = (header: string, bytes: Uint8Array): Entity => bytesEntity(header, untyped, bytes);

/** @param subtype with further parameters, if any */
export const textLeaf = (subtype: string, text: string): Entity =>
  leaf(`Content-Type: text/${subtype}; charset=utf-8\r\n`, Buffer.from(text));

/** Labels that are not valid in a header are left out. */
export function fileLeaf({ bytes, name, type, cid, location }: ContainedFile): Entity {
  const validType = type && /^(?!multipart\/)[\w.+-]{1,40}\/[\w.+-]{1,100}$/i.test(type) ? type.toLowerCase() : untyped;
  const baseName = name && shortName(name);
  const id = /^<?([ -;=?-~]{1,900})>?$/.exec(cid ?? '')?.[1];

  let header = `Content-Type: ${validType}\r\n`;
  header += `Content-Disposition: attachment${baseName ? formatParameter('filename', baseName) : ''}\r\n`;
  if (id !== undefined) header += `Content-ID: <${id}>\r\n`;
  if (location && /^[ -~]{1,900}$/.test(location)) header += `Content-Location: ${location}\r\n`;
  return validType === 'message/rfc822' ? bytesEntity(header, validType, bytes) : leaf(header, bytes);
}

/** The end of a long name tells what the file is. Windows drops dots and spaces there. */
function shortName(path: string): string {
  let end = path.length;
  if (end > nameCharactersMax) while (path[end - 1] === '.' || path[end - 1] === ' ') end--;
  return path
    .slice(Math.max(0, end - nameCharactersMax), end)
    .split(/[/\\]/)
    .at(-1)!;
}

/** Returns a single part as it is, and an empty text for no parts. */
export function grouped(subtype: string, parts: readonly Entity[]): Entity {
  if (parts.length < 2) return parts[0] ?? textLeaf('plain', '');

  // No part can contain its own hash.
  const hash = createHash('sha256');
  for (const { header, content } of parts) for (const piece of [header, ...content]) hash.update(piece);
  const boundary = `=_${hash.digest('hex').slice(0, 32)}`;
  return multipartEntity(`Content-Type: multipart/${subtype};\r\n boundary="${boundary}"\r\n`, boundary, parts);
}

export const entityBytes = ({ header, content }: Entity): Buffer =>
  Buffer.concat([Buffer.from(`${header}\r\n`), ...content]);
