/** What the reader and the printer need to know about a message's content. */
import { preferences } from '../account/preferences.ts';
import { send } from '../../common/api.ts';
import { blobUrl } from '../data/jmap.ts';
import { store } from '../data/store.ts';
import type { Address, BodyPart, Email, Message, Role } from '../data/objects.ts';
import { contentTypeOf } from '../html/text.ts';
import { isAuthenticated } from '../origin/parts.ts';
import { words } from '../words.ts';
import { isTextPart } from './files.ts';

const wholeBytesMax = 20_000_000;

export const isIn = (email: Email, role: Role): boolean =>
  Object.keys(email.mailboxIds).some((id) => store.folder(id)?.role === role);

/** The sender whose images may always load. Anyone can write a From field, so it must be authenticated. */
export function trustableSender(message: Message, email: Email | null): string | null {
  if (email === null || isIn(email, 'junk') || message.from?.length !== 1 || !isAuthenticated(message)) return null;
  return message.from[0]!.email.toLowerCase();
}

/** The messages whose images the user has asked for, until the page is closed. */
export const remoteAllowed = new WeakSet<Message>();

export const isAlwaysAllowed = (message: Message, email: Email | null): boolean =>
  preferences().remoteSenders.includes(trustableSender(message, email) ?? '');

export const allowsRemote = (message: Message, email: Email | null): boolean =>
  remoteAllowed.has(message) || isAlwaysAllowed(message, email);

/** The address fields that have a value, with their names. */
export function addressFields(message: Message): [string, readonly Address[]][] {
  const isAuthor = ({ email }: Address): boolean => message.from?.some((from) => from.email === email) === true;
  return (['from', 'sender', 'replyTo', 'to', 'cc', 'bcc'] as const).flatMap((field) => {
    const addresses = message[field] ?? [];
    const isRepeated = (field === 'sender' || field === 'replyTo') && addresses.every(isAuthor);
    return addresses.length === 0 || isRepeated ? [] : [[words.read.fields[field], addresses]];
  });
}

/** Downloads at most `bytesMax` bytes of a blob. */
export async function readStart(accountId: string, blobId: string, bytesMax: number) {
  const response = await send('GET', blobUrl(accountId, blobId, 'part', 'application/octet-stream'));
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  let size = 0;
  const reader = response.body!.getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    chunks.push(next.value);
    if ((size += next.value.length) > bytesMax) await reader.cancel();
  }
  return { bytes: await new Blob(chunks).slice(0, bytesMax).arrayBuffer(), isTruncated: size > bytesMax };
}

function decoderOf(part: BodyPart): TextDecoder {
  try {
    // Text that claims to be ASCII and is not, is mostly UTF-8.
    return new TextDecoder(/charset\s*=\s*"?(?!us-ascii)([\w:.-]+)/i.exec(contentTypeOf(part))?.[1]);
  } catch {
    return new TextDecoder();
  }
}

/** The texts of the body, with the truncated ones downloaded. */
export async function wholeValues(message: Message): Promise<Message['bodyValues']> {
  const values = { ...message.bodyValues };
  for (const part of message.htmlBody.filter(isTextPart)) {
    if (!values[part.partId!]?.isTruncated) continue;
    const { bytes, isTruncated } = await readStart(message.accountId, part.blobId!, wholeBytesMax);
    values[part.partId!] = { value: decoderOf(part).decode(bytes), isTruncated };
  }
  return values;
}
