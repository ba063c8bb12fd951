/** Renames the X-Spam-Status and X-Spam-Flag fields that came with a message, so that Sieve scripts and clients see only ours. */

/** RFC 5322 §4.5 allows white space before the colon. The group is the first line of the field after `X-`. */
const spamField = /^x-(spam-(?:status|flag)[ \t]*:.*)/gim;

/**
 * @param current the message after all inspectors, which had to see the fields unchanged in case they are signed
 * @param received the message as the client sent it. Fields that a content filter has added since then keep their names.
 * @returns null if there is nothing to rename
 */
export function withForeignSpamFieldsRenamed(
  current: Uint8Array,
  received: Uint8Array,
): Uint8Array<ArrayBuffer> | null {
  const receivedHeader = headerOf(received);
  if (receivedHeader.search(spamField) < 0) return null;
  const header = current === received ? receivedHeader : headerOf(current);
  const foreign = current === received ? null : new Set(receivedHeader.match(spamField)?.map(withoutSpace));
  const renamed = header.replace(spamField, (field, rest: string) =>
    foreign?.has(withoutSpace(field)) === false ? field : `X-Original-${rest}`,
  );
  const bytes = Buffer.allocUnsafeSlow(renamed.length + current.length - header.length);
  bytes.set(current.subarray(header.length), bytes.write(renamed, 'latin1'));
  return bytes;
}

/** A content filter may change the spacing of a field that it keeps. */
const withoutSpace = (field: string): string => field.replace(/[ \t]+/g, '').toLowerCase();

/** Reads the complete header, because a limit would let a long header hide a field. */
function headerOf(bytes: Uint8Array): string {
  const message = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = message[0] === 0x0d ? 0 : message.indexOf('\r\n\r\n');
  return message.toString('latin1', 0, end < 0 ? message.length : end);
}
