/** The checksum of the Sieve scripts that the account page writes, and the script that stores the blocked senders of an account. */
import { digest } from '../fingerprint.ts';

export const blockScriptName = 'blocked-senders';

const notice = '# Written by the account page. If you edit this script, the page will no longer show or change it.';
const layout = /^[^\n]*\n# checksum: (\S+)\n([^]*)$/;

/** RFC 5228 §2.4.2. */
export const quoted = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;

export const list = (texts: readonly string[]): string => `[${texts.map(quoted).join(', ')}]`;

export const sealed = (content: string): string => `${notice}\n# checksum: ${digest([content])}\n${content}\n`;

/** Returns null for a script that was not written here, or that was edited since. */
export function contentOf(source: string): string | null {
  // An editor that only opens and saves a script may change its line ends.
  const text = source.replaceAll('\r\n', '\n').trimEnd();
  const [, checksum, content = ''] = layout.exec(text) ?? [];
  return text.startsWith(`${notice}\n`) && checksum === digest([content]) ? content : null;
}

/**
 * `stop` also ends the script that includes this one (RFC 6609 §3.2).
 * @param senders at least one address, domain (which includes its subdomains) or `*.domain`
 */
export function scriptOfBlocked(senders: readonly string[]): string {
  const lines = (texts: readonly string[]): string => `[\n${texts.map(quoted).join(',\n')}\n]`;
  const addresses = senders.filter((sender) => sender.includes('@'));
  const domains = senders.filter((sender) => !sender.includes('@'));
  // These share one line, so that they are not read back as entries.
  const subdomains = domains.filter((domain) => !domain.startsWith('*')).map((domain) => `*.${domain}`);
  const tests = [
    addresses.length > 0 && `address :is "from" ${lines(addresses)}`,
    domains.length > 0 && `address :domain :matches "from" ${lines(domains)}`,
    subdomains.length > 0 && `address :domain :matches "from" ${list(subdomains)}`,
  ].filter((test) => test !== false);
  return sealed(`# blocked senders
require ["fileinto", "mailbox", "special-use"];
if ${tests.length === 1 ? tests[0] : `anyof (${tests.join(', ')})`} {
  fileinto :specialuse "\\\\Junk" :create "Junk";
  stop;
}`);
}

/** Returns null for any other script, and for one that was edited. */
export function blockedOfScript(source: string): string[] | null {
  const lines = contentOf(source)?.split('\n');
  if (lines?.[0] !== '# blocked senders') return null;
  return lines.flatMap((line) => /^"(.*)",?$/s.exec(line)?.[1]?.replace(/\\(.)/gs, '$1') ?? []);
}
