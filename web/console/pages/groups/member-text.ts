/** Reads members from the text that mail clients and spreadsheets produce. The server validates each address. */

/**
 * Returns the addresses of a pasted To field or of spreadsheet rows, without the names beside them.
 *
 * @throws if an entry has text but no address, which is probably a typing error
 */
export function pastedAddresses(text: string): string[] {
  // A quoted name can contain a comma, or look like an address.
  const bare = text.replaceAll(/"[^"\r\n]*" *</g, '<');
  const found = bare.split(/[\r\n,;]+/).flatMap((entry) => {
    const addresses = entry.split(/[\s<>()"]+/).filter((word) => word.includes('@'));
    if (addresses.length === 0 && entry.trim() !== '')
      throw new Error(`"${entry.trim()}" has no address. Correct or delete it.`);
    return addresses.map((address) => address.replace(/^mailto:/i, ''));
  });
  return [...new Set(found)];
}

/** Excel saves UTF-8, UTF-16 with a byte order mark, or Windows-1252. */
export function textOfFile(bytes: Uint8Array): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder('utf-16le').decode(bytes);
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder('utf-16be').decode(bytes);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder('windows-1252').decode(bytes);
  }
}
