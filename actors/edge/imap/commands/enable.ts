/** ENABLE (RFC 9051 §6.3.1, RFC 5161). */
import { command, type Extension } from '../dialogue.ts';

const known: ReadonlySet<string> = new Set<Extension>(['IMAP4REV2', 'UTF8=ACCEPT', 'CONDSTORE', 'QRESYNC']);

export const enable = command({
  needs: 'login',
  parse(reader) {
    const names = reader.isAtEnd ? [] : [reader.atom()];
    while (reader.take(' ')) names.push(reader.atom());
    return names;
  },
  run(dialogue, names) {
    const wanted = names.map((name) => name.toUpperCase()).filter((name) => known.has(name)) as Extension[];
    const fresh = wanted.filter((name) => !dialogue.enabled.has(name));
    for (const name of fresh) dialogue.enable(name);
    // RFC 7162 §3.2.3.
    if (fresh.includes('QRESYNC')) dialogue.enable('CONDSTORE');
    dialogue.untagged(['ENABLED', ...fresh].join(' '));
  },
});
