/** The runtime, the cluster and the library serve any application, so their names and messages do not mention mail. Comments may. */
import { isIn, lineAt, productFiles } from './repository.ts';
import type { Finding, Rule } from './rule.ts';
import { type Node, nodesOf } from './syntax.ts';

const places = ['runtime/', 'cluster/', 'library/'];

const mailWord =
  /^(?:e?mail.*|e?smtp|lmtp|imap|pop3|(?:manage)?sieve|submission|mx\d*|mta|mime|dkim|dmarc|spf|spam|recipient|bounced?|postmaster)s?$/;

/** Released names, which are public, stored or sent between nodes, and so cannot change. */
const exceptions: readonly { readonly in: readonly string[]; readonly names: RegExp; readonly because: string }[] = [
  {
    in: places,
    names: /^(?:keepsMail|takesMail|keepsNoMail)$/,
    because: 'the duties of a node are in the cluster map, a key and an error code',
  },
  {
    in: ['cluster/admin/status/region-losses.ts'],
    names: /^(?:mailAtRisk|defersMail)$/,
    because: 'they are in the JSON of "cluster status"',
  },
  {
    in: ['runtime/lifecycle/drain-progress.ts', 'cluster/admin/cli/drain-wait.ts'],
    names: /^imapSessions$/,
    because: 'it is a field of the endpoint that "drain" polls',
  },
  { in: ['runtime/observe/logs/entries.ts'], names: /^mailId$/, because: 'a truncated log record keeps this field' },
  { in: ['runtime/observe/shipping/'], names: /^mail$/, because: 'it is a syslog facility (RFC 5424 §6.2.1)' },
  {
    in: ['runtime/store/body-locations.ts'],
    names: /^mailbox$/,
    because: 'stored reference counts depend on this kind, so no caller may choose it',
  },
  {
    in: ['runtime/store/compression/chunk-dictionary.ts', 'runtime/store/compression/row-tables.ts'],
    names: /./,
    because: 'stored data is compressed with these dictionaries',
  },
];

export const mailWords: Rule = {
  claim: 'no identifier or string in runtime/, cluster/ or library/ mentions mail',
  fix: 'say "data" or "writes", or let the application supply the value, as actors/admin/cluster-wording.ts does',
  find: (repository) =>
    productFiles(repository)
      .filter(({ path }) => places.some((place) => isIn(path, place)))
      .flatMap((file) => {
        const allowed = exceptions.filter((each) => each.in.some((place) => isIn(file.path, place)));
        return nodesOf(file).flatMap((node) =>
          (textOf(node).match(/[a-z\d]+/gi) ?? [])
            .filter((name) => isAboutMail(name) && !allowed.some(({ names }) => names.test(name)))
            .map((name): Finding => ({ path: file.path, line: lineAt(file.text, node.start), what: `says ${name}` })),
        );
      }),
};

function textOf(node: Node): string {
  if (node.type === 'Identifier' || node.type === 'PrivateIdentifier') return node.name;
  if (node.type === 'TemplateElement') return node.value.cooked ?? '';
  return node.type === 'Literal' ? String(node.value) : '';
}

/** Compares the words of a camel-case name, so that `claimTarget` is not taken for an MTA. */
const isAboutMail = (name: string): boolean =>
  name.split(/(?<=[a-z\d])(?=[A-Z])|(?=[A-Z][a-z])/).some((word) => mailWord.test(word.toLowerCase()));
