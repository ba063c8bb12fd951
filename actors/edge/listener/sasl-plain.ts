/** Parses SASL PLAIN (RFC 4616) for all edges. */

export interface PlainNames {
  readonly login: string;
  readonly password: string;
}

/** RFC 4616 §2: authorization identity, authentication identity, password, NUL between them. Null when it is none of ours. */
export function parsePlain(response: string): PlainNames | null {
  const [authorization, login, password, ...rest] = response.split('\0');
  if (!login || !password || rest.length > 0) return null;
  // To act for another account is nothing that we grant.
  const isSelf = authorization === '' || authorization?.toLowerCase() === login.toLowerCase();
  return isSelf ? { login, password } : null;
}

/** Null when it is none, blanks and missing `=` included. */
export function decodeBase64(text: string): string | null {
  const isBase64 = text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text);
  return isBase64 ? Buffer.from(text, 'base64').toString('utf8') : null;
}
