/**
 * The arguments of MAIL and RCPT: a path and ESMTP parameters (RFC 5321 §4.1.1.2, §4.1.1.3, §4.1.2).
 *
 * Accepts the malformed paths that devices and scripts send, as long as they name exactly one address.
 * Leaves to others: what an address is (`mail/address.ts`), which parameters a verb knows.
 */

export interface PathArgument {
  /** Without angle brackets, display name, comment and source route; '' is the null path. */
  readonly path: string;
  /** Upper-case keyword -> value, or null where it has none. */
  readonly parameters: ReadonlyMap<string, string | null>;
}

const none: ReadonlyMap<string, string | null> = new Map();
// RFC 5321 §4.1.2: esmtp-keyword and esmtp-value; RFC 6531 §3.3 adds UTF-8 to the value. Clients also leave `=` unescaped.
const parameterShape = /^([A-Za-z0-9][A-Za-z0-9-]*)(?:=([^\x00-\x20\x7f]+))?$/;
// RFC 5321 §4.1.2, A-d-l: must be accepted, should be ignored.
const sourceRoute = /^@[^\s,:@]+(?:,@[^\s,:@]+)*:/;

/** Text in which angle brackets are quoted or escaped. The alternatives start differently, so matching is linear. */
const text = String.raw`(?:[^"\\<>]|\\.|"(?:[^"\\]|\\.)*")*`;
/** `<address>`, or a whole mailbox in brackets: `<Name <address>>`. */
const bracketed = new RegExp(`^<(${text})(?:<(${text})> *)?>[;,]?`);
/** Without brackets, the path ends at the first unquoted space. */
const unbracketed = /^((?:[^"\\<> ]|\\.|"(?:[^"\\]|\\.)*")+)>?/;
/** Nearly every path has this form, which needs no cleaning. */
const usualPath = /^(?:FROM|TO):<[\w.+=@-]*>(?: |$)/;

/**
 * @param keyword `FROM:` or `TO:`
 * @returns null when the syntax is broken
 */
export function parsePathArgument(keyword: string, argument: string): PathArgument | null {
  if (usualPath.test(argument) && argument.startsWith(keyword)) {
    const end = argument.indexOf('>');
    const parameters = parseParameters(argument.slice(end + 1));
    return parameters && { path: argument.slice(keyword.length + 1, end), parameters };
  }
  if (argument.slice(0, keyword.length).toUpperCase() !== keyword) return null;
  const rest = argument.slice(keyword.length).trimStart();
  const match = bracketed.exec(rest) ?? unbracketed.exec(rest);
  if (match === null) return null;
  const [whole, outer = '', inner] = match;
  const parameters = parseParameters(rest.slice(whole.length));
  // `<a@x <b@y>>` names two addresses.
  const isAmbiguous = inner !== undefined && outer.includes('@') && !outer.includes(inner);
  return parameters === null || isAmbiguous ? null : { path: addressIn(inner ?? outer), parameters };
}

function addressIn(path: string): string {
  // The comment is most often the "(none)" that a host without a domain puts after its name.
  const address = path
    .trim()
    .replace(sourceRoute, '')
    .replace(/(?:\([^()"@]*\)|[;,])$/, '')
    .trimEnd();
  // Quotes around the whole address, or around nothing.
  return /^"([^"\\@]+@[^"\\@]+|)"$/.exec(address)?.[1] ?? address;
}

/** Null when one is malformed, or given twice with different values. */
function parseParameters(words: string): ReadonlyMap<string, string | null> | null {
  if (words.trim() === '') return none;
  if (!words.startsWith(' ')) return null;
  const parameters = new Map<string, string | null>();
  for (const word of words.trim().split(/ +/)) {
    const [, keyword, value = null] = parameterShape.exec(word) ?? [];
    if (keyword === undefined) return null;
    const name = keyword.toUpperCase();
    if (parameters.has(name) && parameters.get(name) !== value) return null;
    parameters.set(name, value);
  }
  return parameters;
}
