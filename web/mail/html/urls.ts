/** Decides which URLs of a message may be loaded or opened, and whether the text of a link misleads. */

/** For a base, an id or a Content-ID, which is copied into each element that refers to it. */
export const referenceCharactersMax = 1_000;

/** Types that no browser runs as a document. SVG is not one of them. */
export const isRasterType = (type: string): boolean => /^image\/(?:png|p?jpe?g|gif|webp|avif|bmp)$/i.test(type);

export function isRasterData(url: string): boolean {
  const type = /^data:([\w/]{1,20});base64,[\w+/=%\s]*$/i.exec(url)?.[1];
  return type !== undefined && isRasterType(type);
}

/** A URL without a scheme is refused, because it would resolve against our own origin. */
function parsed(text: string, base?: string): URL | null {
  try {
    return new URL(text.trim().replace(/^\/\//, 'https://'), base);
  } catch {
    return null;
  }
}

/** Completes a URL with the message's base element. Without one, "www.example.org" is taken for a site. */
export function absoluteUrl(text: string, base: string | undefined): string {
  if (/^(?:$|#|[a-z][a-z\d+-]*:)/i.test(text)) return text;
  return parsed(text, base)?.href ?? text.replace(/^(?=www\.)/i, 'https://');
}

const hostOf = (url: URL): string => url.hostname.replace(/\.$/, '');

/** An http or https URL on another host. The port does not count, because cookies ignore it. */
export function remoteUrl(text: string, ownHost: string): string | null {
  const url = parsed(text);
  return url !== null && /^https?:$/.test(url.protocol) && hostOf(url) !== ownHost.replace(/\.$/, '') ? url.href : null;
}

export function linkUrl(text: string, ownHost: string): string | null {
  const url = parsed(text);
  return url !== null && /^(?:mailto|tel|sms|callto|xmpp|ftp):$/.test(url.protocol)
    ? url.href
    : remoteUrl(text, ownHost);
}

export function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** The Content-ID that a `cid:` URL names (RFC 2392). */
export const cidOf = (url: string): string | null => (/^cid:/i.test(url) ? percentDecoded(url.slice(4)) : null);

/** Endings that make a dotted word a site. Others, as in "report.pdf" and "Node.js", need "www." or a scheme. */
const siteEnding =
  /\.(?:com|net|org|edu|gov|mil|int|info|biz|app|dev|bank|shop|store|online|site|cloud|xyz|top|example|test|xn--.+|рф|(?!js|ts|md|py|sh|rs|gz|db|cs|rb)[a-z]{2})$/;
/** Letters that pass for Latin ones: dotless i, phonetic letters, Greek, Cyrillic, Armenian and Cherokee. */
const lookAlike = /[\u0131\u01c0-\u01c3\u0250-\u02af\u0370-\u058f\u13a0-\u13ff\u1d00-\u1d7f]/;

function sitesNamedIn(text: string): string[] {
  const plain = text
    .normalize('NFKC')
    .replace(/\p{Default_Ignorable_Code_Point}/gu, '')
    .toLowerCase();
  return plain.split(/\s+/).flatMap((word) => {
    const scheme = /https?:\/\//.exec(word);
    const rest = scheme === null ? word.replace(/^[^@/]*@/, '') : word.slice(scheme.index + scheme[0].length);
    const authority = rest.split('/', 1)[0]!.replace(/[。\ua4f8\u0660]/g, '.');
    const names = authority.split(/[^\p{L}\p{M}\p{N}.-]+/u).map((name) => name.split('.').filter(Boolean).join('.'));
    const isSite = (name: string): boolean =>
      name.includes('.') &&
      (scheme !== null ||
        name.startsWith('www.') ||
        siteEnding.test(name) ||
        (lookAlike.test(name) && /[a-z]/.test(name)));
    return names.find(isSite) ?? [];
  });
}

export interface Deception {
  /** The host that the link opens, in ASCII, so that look-alike letters show. */
  readonly host: string;
  /** The site that a reader would expect. */
  readonly named: string;
}

/** Returns null for an honest link. A site may link to its own subdomains, and the reverse. */
export function deceptionOf(text: string, href: string): Deception | null {
  const url = parsed(href);
  if (url === null || !/^(?:https?|ftp):$/.test(url.protocol)) return null;
  const host = hostOf(url);
  const actual = host.replace(/^www\./, '');
  const misleads = (name: string): boolean => {
    if (lookAlike.test(name) && /[a-z]/.test(name.replace(/^www\./, ''))) return true;
    const named = (parsed(`http://${name}`)?.hostname ?? name).replace(/^www\./, '');
    return !`.${actual}`.endsWith(`.${named}`) && !named.endsWith(`.${actual}`);
  };
  // A right-to-left override shows "moc.knab" as "bank.com".
  const shown = text.includes('\u202e') ? `${text} ${Array.from(text).reverse().join('')}` : text;
  const named = sitesNamedIn(shown).find(misleads) ?? (url.username.includes('.') ? url.username : undefined);
  return named === undefined ? null : { host, named: named.slice(0, 100) };
}
