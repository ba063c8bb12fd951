/** `ringpost trace`: the history of a message, from the events that actors record in the same write as each change. */
import { z } from 'zod';
import { OperationError, tryLater } from '../../../runtime/base/errors.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { formatTime, safeText } from '../../../runtime/cli/units.ts';
import { accountDomains, seesDomain } from '../access/scope.ts';
import { EventView } from '../access/visible-events.ts';
import { mailboxBehind, onwardTargets } from '../../directory/address/protocol.ts';
import { domainOf } from '../../delivery/delivery-domain/lanes.ts';
import { deliveryDomains } from '../../delivery/delivery-domain/protocol.ts';
import { type Address, parseAddress } from '../../mail/address.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { loggedTraces } from '../logs/logged-traces.ts';
import { isMailSearch, mailSearchOptions, searchMail } from '../logs/mail-search.ts';
import { mapBounded } from '../map-bounded.ts';
import { noTrace } from '../codes.ts';
import { domainPolicy, mainAddressOf, query, targetOf } from '../directory.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';

/** An element of what `core.inspect('events', { subject })` answers, oldest first. */
export interface InspectedEvent {
  readonly subject: string;
  readonly kind: string;
  readonly atMs: number;
  readonly shard: number;
  /** Kind and key of who recorded it. */
  readonly actor: string;
  readonly key: string;
  readonly detail: Readonly<Record<string, string | number | boolean | null>>;
}

export interface MessageTrace {
  readonly mailId: string;
  /** False: some shards did not answer, and what they know is missing. */
  readonly isWhole: boolean;
  /** The current relay host of each relay domain that the message was queued for. Absent if there is none. */
  readonly relayHosts?: Readonly<Record<string, string>>;
  readonly events: readonly (Omit<InspectedEvent, 'atMs' | 'subject'> & { readonly at: string })[];
}

/** Descriptions of outbound events. */
const outboundWords: Readonly<Record<string, (domain: string) => string>> = {
  queued: (domain) => `queued for ${domain}`,
  attempted: (domain) => `delivery attempt to ${domain} started`,
  deferred: (domain) => `delivery to ${domain} deferred, will retry`,
  delivered: (domain) => `accepted by ${domain}`,
  failed: (domain) => `delivery to ${domain} failed permanently`,
  expired: (domain) => `expired in the queue for ${domain}`,
  inDoubt: (domain) => `unknown whether ${domain} accepted it`,
  dropped: (domain) => `dropped from the queue for ${domain}`,
  undropped: (domain) => `restored to the queue for ${domain}`,
  held: (domain) => `held in the queue for ${domain}`,
  released: (domain) => `released for delivery to ${domain}`,
  retried: (domain) => `immediate retry to ${domain} requested`,
  rerouted: (domain) => `route to ${domain} changed`,
};

function verdictWords({ verdict, enforced }: InspectedEvent['detail']): string {
  return enforced === true || verdict === 'accept'
    ? `verdict ${verdict}`
    : `would ${verdict}, but inbound.enforce is false`;
}

/** The descriptions include these details, so they are not printed again. */
const detailsInWords: ReadonlySet<string> = new Set(['domain', 'verdict', 'enforced']);

const tracesAtOnceMax = 8;
/** Mails that a Message-ID may name: a resend after a day, a mail to several spools. */
const foundMax = 20;
/** All events may have to be read. Less than an inspection may take. */
const searchMsMax = 20_000;

const trace = adminRow({
  name: 'trace',
  permission: 'trace.read',
  summary: 'Trace a message, or search mail by sender, recipient, time and outcome',
  args: z.strictObject({ subject: z.string().min(1).max(1_000), limit: z.int().min(1).max(100) }),
  async run(context, { subject, limit }): Promise<readonly MessageTrace[]> {
    const view = await EventView.of(context);
    const visible = (traces: readonly MessageTrace[]): readonly MessageTrace[] =>
      traces.map((one) => view.trace(one)).filter(({ events }) => events.length > 0);
    const stored = await storedTraces(context, subject, limit).then(visible, async (error: unknown) => {
      const logged = isOutage(error) ? visible(await loggedTraces(context.core, subject, false)) : [];
      if (logged.length === 0) throw error;
      return logged;
    });
    const traces = stored.length > 0 ? stored : visible(await loggedTraces(context.core, subject, true));
    if (traces.length === 0) throw noTrace(subject);
    return traces;
  },
});

export const traceAdmin = [trace];

const isOutage = (error: unknown): boolean => error instanceof OperationError && error.code === 'listIncomplete';

async function storedTraces(context: AdminContext, subject: string, limit: number): Promise<readonly MessageTrace[]> {
  const mailIds = await mailIdsOf(context, subject, limit);
  const read = (isWhole: boolean): Promise<readonly MessageTrace[]> =>
    mapBounded(mailIds, tracesAtOnceMax, (mailId) => traceOf(context, mailId, isWhole));
  const traces = await read(true).catch((error: unknown) => {
    // During an outage a partial trace is useful, as long as it is marked as partial.
    if (isOutage(error)) return read(false);
    throw error;
  });
  return traces.filter((one) => one.events.length > 0);
}

async function mailIdsOf(context: AdminContext, subject: string, limit: number): Promise<readonly string[]> {
  const isBracketed = /^<.*>$/.test(subject);
  if (!isBracketed && !subject.includes('@')) return [subject];
  const recent = isBracketed ? null : await recentMail(context, subject, limit);
  if (recent !== null) return recent;
  // `core.inspect('findEvents', …)` answers the subjects of the events whose detail names that Message-ID.
  const messageId = subject.replace(/^<|>$/g, '');
  const search = { messageId, limit: foundMax, withinMs: searchMsMax };
  try {
    return (await context.core.inspect('findEvents', search)) as readonly string[];
  } catch (error) {
    if (!(error instanceof OperationError) || error.code !== 'searchUnfinished') throw error;
    throw tryLater('searchUnfinished', {
      problem: 'There are too many events to search within the time limit.',
      fix: 'look up the message by the ID in its 250 reply.',
    });
  }
}

/**
 * Returns null unless the text is a local address that the caller may see. It may then be a Message-ID without its brackets.
 * @param seen the aliases that led here, because two of them may name each other
 */
async function recentMail(
  context: AdminContext,
  text: string,
  limit: number,
  seen: ReadonlySet<string> = new Set(),
): Promise<readonly string[] | null> {
  const address = addressOrNull(text);
  if (address === null || seen.has(address.normalised)) return null;
  const domains = context.caller.domains === null ? [] : await accountDomains(context, text);
  if (!domains.every((domain) => seesDomain(context.caller, domain))) return null;
  const target = await targetOf(context, address);
  const through = new Set([...seen, address.normalised]);
  if (target === null)
    return await recentMail(context, (await mainAddressOf(context, address)).normalised, limit, through);
  const mailboxId = mailboxBehind(target);
  const mails = mailboxId === null ? [] : await query(context, mailboxes.ref(mailboxId), { kind: 'recentMail', limit });
  const ids = mails.map(({ mailId }) => mailId);
  const onward = onwardTargets(target);
  if (onward.length === 0) return [...new Set(ids)];
  const each = await Promise.all(onward.map((one) => recentMail(context, one, limit, through)));
  return [...new Set([...ids, ...each.flatMap((some) => some ?? [])])].sort().reverse().slice(0, limit);
}

function addressOrNull(text: string): Address | null {
  try {
    return parseAddress(text);
  } catch {
    // Message-IDs have forms that no address has.
    return null;
  }
}

async function traceOf(context: AdminContext, mailId: string, isWhole: boolean): Promise<MessageTrace> {
  const events = (await context.core.inspect('events', { subject: mailId, isWhole })) as readonly InspectedEvent[];
  const inOrder = [...events].sort((a, b) => a.atMs - b.atMs);
  // A partial trace must not fail because the shard of a domain is unavailable.
  const relayHosts = isWhole ? await relayHostsOf(context, events) : [];
  return {
    mailId,
    isWhole,
    ...(relayHosts.length === 0 ? {} : { relayHosts: Object.fromEntries(relayHosts) }),
    events: inOrder.map(({ kind, atMs, shard, actor, key, detail }) => {
      return { kind, at: formatTime(atMs), shard, actor, key, detail };
    }),
  };
}

async function relayHostsOf(context: AdminContext, events: readonly InspectedEvent[]): Promise<[string, string][]> {
  const domains = new Set(events.filter(({ actor }) => actor === deliveryDomains.kind).map(({ key }) => domainOf(key)));
  const found = await mapBounded([...domains], tracesAtOnceMax, async (domain): Promise<[string, string][]> => {
    const relay = (await domainPolicy(context, domain))?.relay;
    return relay == null ? [] : [[domain, relay.to]];
  });
  return found.flat();
}

const inPart = '  This trace may be incomplete: some shards are unavailable. See "ringpost cluster status".';

function formatTrace({ mailId, isWhole, events, relayHosts = {} }: MessageTrace): string {
  const width = Math.max(...events.map(({ kind }) => kind.length));
  const lines = events.map(({ at, kind, actor, key, detail }) => {
    const outbound = actor === deliveryDomains.kind ? outboundWords[kind]?.(key) : undefined;
    const words = kind === 'checked' ? verdictWords(detail) : outbound;
    const facts = Object.entries(detail).filter(([name, value]) => {
      return name !== 'traceId' && value !== null && value !== '' && !(words !== undefined && detailsInWords.has(name));
    });
    const named = facts.map(([name, value]) => `${name} ${safeText(String(value))}`);
    const text = [...(words === undefined ? [] : [safeText(words)]), ...named].join(' · ');
    return `  ${at}  ${kind.padEnd(width)}  ${text}`.trimEnd();
  });
  const relays = Object.entries(relayHosts).map(
    ([domain, host]) => `  ${domain} is a relay domain; its relay host is ${host}.`,
  );
  const traceId = events.find(({ detail }) => 'traceId' in detail)?.detail['traceId'];
  const title = traceId === undefined ? mailId : `${mailId}  traceId ${safeText(String(traceId))}`;
  return [title, ...lines, ...relays, ...(isWhole ? [] : [inPart])].join('\n');
}

export const traceCli: readonly CliRow[] = [
  {
    name: 'trace',
    permission: trace.permission,
    summary: trace.summary,
    details:
      'Identify a message by the id in the SMTP reply ("250 … id=…") or by its Message-ID in angle brackets. A message that the ' +
      'inbound checks refused or deferred also has an id in its reply. An address shows the latest messages in its mailbox; ' +
      'use --to for mail that was discarded or sent on. Without an argument, the options search the log stores ' +
      'of all nodes, refused mail included, and list the id and the latest matching event for each recipient.',
    args: [{ name: '[id-or-address]', summary: 'message id, "<Message-ID>", or a local address' }],
    options: [
      { flags: '--last <count>', summary: 'number of recent messages (default: 10 for an address, 50 for a search)' },
      ...mailSearchOptions,
    ],
    examples: [
      'ringpost trace 01k9zq2v7h3m5n8p4r6s1t0w2x',
      "ringpost trace '<a1b2@example.net>'",
      'ringpost trace ann@example.org --last 3',
      'ringpost trace --from example.net --to ann@example.org --since 2h',
      'ringpost trace --outcome refused --since 1d',
    ],
    needs: 'node',
    async run(cli, input) {
      const subject = input.argumentOr('id-or-address', null);
      if (subject === null) {
        if (isMailSearch(input)) return await searchMail(cli, input);
        throw wrongUsage({
          problem: 'There is nothing to trace.',
          fix: 'give a message id or an address, or search with --from, --to, --since, --until or --outcome.',
        });
      }
      if (isMailSearch(input)) {
        throw wrongUsage({
          problem: `The search options cannot be combined with the argument "${subject}".`,
          fix: 'give an address with --from or --to, or leave out the options.',
        });
      }
      const limit = Math.min(100, input.wholeNumber('last', 1) ?? 10);
      const traces = await cli.node.call(trace, { subject, limit });
      await cli.print(traces, (all) => all.map(formatTrace).join('\n\n'));
    },
  },
];
