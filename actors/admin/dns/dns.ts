/** `ringpost dns`: what to put into the DNS for a domain, and whether it is there. */
import { z } from 'zod';
import { type AdminContext, adminRow } from '../../../runtime/cli/admin-row.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { clusterPort } from '../../../runtime/node/cluster-port.ts';
import { safeText } from '../../../runtime/cli/units.ts';
import { localDomains } from '../../local-domain/protocol.ts';
import { parseDomain } from '../../mail/address.ts';
import { clusterSettings } from '../../settings/protocol.ts';
import { dnsIncomplete } from '../codes.ts';
import { ifUnknown, query, requireDomain } from '../directory.ts';
import { type CheckedRecord, checkRecords, isComplete } from './dns-check.ts';
import { dnsLookup } from './dns-lookup.ts';
import { type DnsRecord, type DomainFacts, recordsToPublish, zoneLine } from './dns-records.ts';

const shownMax = 60;

const domainArgs = z.strictObject({ domain: z.string() });

const dnsRecords = adminRow({
  name: 'dns-records',
  permission: 'dns.read',
  summary: 'Show what to put into the DNS for a domain',
  args: domainArgs,
  async run(context, args) {
    const facts = await factsOf(context, args.domain);
    return { ...summaryOf(facts, context), records: recordsToPublish(facts) };
  },
});

const dnsCheck = adminRow({
  name: 'dns-check',
  permission: 'dns.read',
  summary: 'Look up whether the DNS has what a domain needs',
  args: domainArgs,
  async run(context, args) {
    const facts = await factsOf(context, args.domain);
    const records = await checkRecords(recordsToPublish(facts), dnsLookup(context.dnsServers), facts.relay);
    return { ...summaryOf(facts, context), isComplete: isComplete(records), records };
  },
});

export const dnsAdmin = [dnsRecords, dnsCheck];

async function factsOf(context: AdminContext, text: string): Promise<DomainFacts> {
  const domain = parseDomain(text);
  await requireDomain(context, domain);
  const { keys } = await query(context, localDomains.ref(domain), { kind: 'keys' });
  const settings = await query(context, clusterSettings, { kind: 'all' });
  const hostname = context.hostname.toLowerCase();
  const relay = settings['relay']?.value ?? '';
  // A relay has addresses of its own.
  const sources = relay === '' ? sourcesOf(settings) : [];
  const services = context.clientServices;
  const nowMs = context.clock.nowMs();
  return { domain, hostname, ...(await hostsOf(context, hostname)), relay, sources, keys, services, nowMs };
}

function sourcesOf(settings: Readonly<Record<string, { readonly value: string }>>): readonly string[] {
  const named = Object.entries(settings).filter(([key]) => /^(?:queue|domains\..+)\.source$/.test(key));
  return [...new Set(named.map(([, { value }]) => value).filter((name) => name !== ''))].sort();
}

async function hostsOf({ core }: AdminContext, own: string): Promise<Pick<DomainFacts, 'mxHosts' | 'sendingHosts'>> {
  const nodes = (await clusterPort.publicHosts.call(core).catch(ifUnknown)) ?? [];
  const taking = [...new Set(nodes.filter(({ takesMail }) => takesMail).map(({ hostname }) => hostname))].sort();
  // Before any node has said so, or where none listens yet.
  const mxHosts = taking.length === 0 ? [own] : taking.sort((a, b) => Number(b === own) - Number(a === own));
  const others = nodes.map(({ hostname }) => hostname).filter((host) => !mxHosts.includes(host));
  return { mxHosts, sendingHosts: [...new Set(others)].sort() };
}

function summaryOf(
  { domain, hostname, mxHosts, sendingHosts, sources, keys }: DomainFacts,
  { isOpenToMail }: Pick<AdminContext, 'isOpenToMail'>,
) {
  const notes: string[] = [];
  const hosts = [...mxHosts, ...sendingHosts];
  for (const host of hosts.filter(isUnknownElsewhere)) {
    notes.push(
      `the name of a machine, ${host}, is none that others can look up: set hostname in ringpost.toml in its node's data ` +
        'directory (or in its --config file), and restart it',
    );
  }
  // Of the other nodes only these themselves know it.
  if (!isOpenToMail && mxHosts.includes(hostname)) {
    notes.push(
      `others bring mail to port 25 of ${hostname} only, and this node does not listen there: set smtp.listen = ":25" in ` +
        'ringpost.toml in its data directory (or in its --config file) and restart it, or forward that port to it',
    );
  }
  if (sources.length > 0) {
    notes.push(
      `mail leaves from the addresses named ${sources.join(', ')}, too (courier.sources of each node), which the SPF record ` +
        'above does not list: add ip4: or ip6: with each of them before its last term',
    );
  }
  if (!keys.some(({ state }) => state === 'active')) {
    notes.push(`mail of ${domain} is not signed: ringpost dkim rotate ${domain}, then ringpost dkim activate`);
  }
  notes.push(
    ...hosts.map(
      (host) =>
        `the reverse name (PTR) of the address of ${host} ought to be ${host}; whoever gave the address sets it`,
    ),
    `for mail programs that read no SRV records: server ${hostname}, the whole address as user name`,
  );
  return { domain, hostname, notes };
}

const isUnknownElsewhere = (host: string): boolean =>
  !/^[^.]+\..*[a-z]/.test(host) || /(?:^|\.)(?:localhost|localdomain|local|internal)$/.test(host);

type Listed<Row extends DnsRecord> = ReturnType<typeof summaryOf> & { readonly records: readonly Row[] };

function formatZone({ domain, records, notes }: Listed<DnsRecord>): string {
  return [
    `; For ${domain}, as lines of a zone file. Forms on the web take a text without quotes and in one piece.`,
    ...records.map(zoneLines),
    '',
    ...notes.map((note) => `; note: ${note}`),
  ].join('\n');
}

/** What is not known stays a comment, so that the whole is a zone file that can be loaded. */
function zoneLines(record: DnsRecord): string {
  const { isNeeded, why, value } = record;
  return `\n; ${isNeeded ? '' : 'optional: '}${why}\n${value === null ? '; ' : ''}${zoneLine(record)}`;
}

function formatCheck({ records, notes }: Listed<CheckedRecord>): string {
  const width = Math.max(...records.map(({ name }) => name.length));
  const lines = records.flatMap(({ state, type, name, found, cure, isNeeded }) => {
    const all = safeText(found.join(' | '));
    // A key that is right need not fill the screen.
    const shown = state === 'published' && all.length > shownMax ? `${all.slice(0, shownMax)}…` : all;
    const rest = isNeeded ? shown : `${shown} (optional)`.trimStart();
    const line = `${state.padEnd(9)}  ${type.padEnd(4)}  ${name.padEnd(width)}  ${rest}`.trimEnd();
    return cure === null ? [line] : [line, `${' '.repeat(11)}cure: ${safeText(cure)}`];
  });
  return [...lines, '', ...notes.map((note) => `note: ${note}`)].join('\n');
}

export const dnsCli: readonly CliRow[] = [
  {
    name: 'dns',
    permission: dnsRecords.permission,
    summary: 'Show what to put into the DNS for a domain, or check that it is there',
    details:
      'DMARC begins with p=none: nothing is refused for it, and postmaster gets reports of who sends in the name of the ' +
      'domain. Raise it to quarantine, then reject, when they show that all of your own mail passes.\n\n' +
      'With --check each record is looked up by the node that is asked. It ends with status 1 when a record that is ' +
      'needed is missing, differs or could not be looked up or judged; optional ones only show. Another policy of DMARC, further ' +
      'MX hosts, and an SPF that names all senders in another way are fine. Without a relay it also looks up the reverse name ' +
      '(PTR) of each host address.',
    args: [{ name: '<domain>', summary: 'a domain of this server' }],
    options: [{ flags: '--check', summary: 'look up what is there, and say what is missing' }],
    examples: [
      'ringpost dns example.org',
      'ringpost dns example.org --check',
      'ringpost dns example.org --check --json',
    ],
    needs: 'node',
    async run(cli, input) {
      const domain = input.argument('domain');
      if (!input.flag('check')) return cli.print(await cli.node.call(dnsRecords, { domain }), formatZone);
      const checked = await cli.node.call(dnsCheck, { domain });
      await cli.print(checked, formatCheck);
      if (!checked.isComplete) throw dnsIncomplete(checked.domain);
    },
  },
];
