/**
 * The allow lists. A client's address is proven by the connection, so it is allowed before any other check. A sender is only a claim:
 * it is allowed if sender authentication confirms it, and only after the DMARC verdict, which it therefore cannot override.
 */
import { networkMatcher } from '../../../../runtime/base/ip-networks.ts';
import type { SettingReader } from '../../../base/live-settings.ts';
import type { Findings } from '../findings.ts';
import type { Inspector, Verdict } from '../inspector.ts';

const allowed = (result: string, detail: string): Verdict => ({
  kind: 'accept',
  findings: { isAllowed: true },
  reasons: [{ check: 'allow', result, detail }],
});

/** Returns the parsed entries of a list setting. They are parsed again only after a change. */
function parsedList<Parsed>(setting: SettingReader, key: string, parse: (entries: string[]) => Parsed): () => Parsed {
  let last: { readonly text: string; readonly parsed: Parsed } | undefined;
  return () => {
    const text = setting(key);
    if (last?.text !== text) last = { text, parsed: parse(text.split(' ')) };
    return last.parsed;
  };
}

export function allowedClients(setting: SettingReader): Inspector {
  const matcher = parsedList(setting, 'inbound.allowClients', networkMatcher);
  return {
    name: 'allow',
    open: ({ address }) => ({ connect: () => (matcher()(address) ? allowed('client', address) : null) }),
  };
}

export const senderDomainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1).toLowerCase();

/** Returns a function that finds the entry of `inbound.allowSenders` that matches a confirmed sender of a transaction. */
export function senderMatcher(setting: SettingReader): (reversePath: string, findings: Findings) => string | null {
  const entries = parsedList(setting, 'inbound.allowSenders', (all) => new Set(all));
  return (reversePath, { isSpfPass, authenticatedAuthor }) => {
    const confirmed = [authenticatedAuthor ?? '', isSpfPass === true ? reversePath : ''];
    const names = confirmed.filter((text) => text !== '').flatMap((text) => [text.toLowerCase(), senderDomainOf(text)]);
    return names.find((name) => entries().has(name)) ?? null;
  };
}

export function allowedSenders(setting: SettingReader): Inspector {
  const match = senderMatcher(setting);
  return {
    name: 'allow',
    open: () => ({
      data({ envelope }, { findings }) {
        const entry = match(envelope.reversePath, findings);
        return entry === null ? null : allowed('sender', entry);
      },
    }),
  };
}
