/** `ringpost queue retry|hold|release|drop|undrop|reroute|purge`: previews a change, then applies it once it is confirmed. */
import { z } from 'zod';
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import type { Cli, CliRow } from '../../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { confirm } from '../../../../runtime/cli/io.ts';
import { formatPlural } from '../../../../runtime/cli/units.ts';
import { requireFeature } from '../../../../runtime/node/feature-check.ts';
import { DomainView } from '../../../operations/calls/domain-view.ts';
import { domainOf } from '../../../delivery/delivery-domain/lanes.ts';
import { deliveryDomains, type ItemFilter } from '../../../delivery/delivery-domain/protocol.ts';
import { sendLimits } from '../../../directory/send-limit/protocol.ts';
import { formatRouteTarget, parseRouteTarget, routeSince } from '../../../mail/host-port.ts';
import { noSuchQueued } from '../../../operations/calls/codes.ts';
import { ask } from '../../../operations/calls/directory.ts';
import { type Counts, queueImpacts } from './impacts.ts';
import { ownItemsByQueue } from '../../../people/queue/own-entries.ts';
import {
  controlMsMax,
  locate,
  queueDomains,
  queueOf,
  queueSelection,
  type QueueSelection,
  queuesOf,
} from '../../../people/queue/queue-pages.ts';
import { selectionOf, selectionOptions } from './queue-selection.ts';
import { noteIfTestCluster } from './test-cluster-note.ts';
import { type AdminContext, adminRow } from '../../endpoints/admin-context.ts';
import { selectAccount, type SelectedAccount } from '../../../people/queue/selected-account.ts';

const actions = ['retry', 'hold', 'release', 'drop', 'undrop', 'reroute', 'purge'] as const;
export type QueueAction = (typeof actions)[number];

const sendingActions: readonly QueueAction[] = ['retry', 'release', 'undrop', 'reroute'];

/** Domains that one call goes through. */
const domainsPerCall = 20;
const countedPagesMax = 25;
const itemsPerCommand = 100;

const controlArgs = z.strictObject({
  ...queueSelection,
  action: z.enum(actions),
  /** For `reroute`: host:port, or null for the usual way. */
  route: z.string().nullable(),
  preview: z.boolean(),
  /** The last domain of the call before. */
  after: z.string().nullable(),
});

const queueControl = adminRow({
  name: 'queue-control',
  permission: 'queue.write',
  summary: 'Change queue entries, or count those that would change',
  args: controlArgs,
  auditFields: ['route'],
  async impacts(context, args) {
    const { action, preview, after } = args;
    // The first call counts for the later ones too.
    if (preview || after !== null) return [];
    return await queueImpacts(
      context,
      args,
      () => countSelected(context, args),
      () => countAll(context, action),
    );
  },
  run: controlPage,
});

async function countSelected(context: AdminContext, args: z.output<typeof controlArgs>): Promise<Counts> {
  let count = 0;
  let next: string | null = null;
  for (let pages = 0; pages === 0 || (next !== null && pages < countedPagesMax); pages++) {
    const page: ControlPage = await controlPage(context, { ...args, preview: true, after: next });
    count += page.domains.reduce((sum, each) => sum + each.count, 0);
    next = page.next;
  }
  return { now: count, soon: count, isLowerBound: next !== null };
}

export function countAll(context: AdminContext, action: QueueAction): Promise<Counts> {
  const selection = { domain: null, id: null, sender: null, olderThanMs: null, state: null };
  return countSelected(context, controlArgs.parse({ ...selection, action, route: null, preview: true, after: null }));
}

interface ControlPage extends Pick<Outcome, 'domains' | 'unplaced'> {
  readonly next: string | null;
}

async function controlPage(
  context: AdminContext,
  { action, route, preview, after, ...selection }: z.output<typeof controlArgs>,
): Promise<ControlPage> {
  // Not the endpoint's `since`, because its impacts are counted here too.
  const level = action === 'purge' ? '0.3.0' : routeSince(route);
  if (level !== null) await requireFeature(context, level);

  const account = await selectAccount(context, selection.account);
  if (account !== null && !preview && after === null && endsAccountHold(action, selection))
    await ask(context, sendLimits.ref(account.accountId), { kind: 'releaseAccepted' });
  const targets = await targetsOf(context, selection, after, account);
  const counts = new Map<string, number>();
  for (const { domain, itemIds } of targets.domains) {
    const filter = { ...filterOf(selection, itemIds), ...(account && { accountId: account.accountId }) };
    const command = { kind: 'control', action, filter, preview, route } as const;
    const options = { principal: context.principal, timeoutMs: controlMsMax };
    const { count } = await context.core.ask(deliveryDomains.ref(domain), command, options);
    if (count > 0) counts.set(domain, (counts.get(domain) ?? 0) + count);
  }
  const domains = [...counts].map(([domain, count]) => ({ domain, count }));
  return { domains, next: targets.next, unplaced: targets.unplaced ?? 0 };
}

export const queueControlAdmin = [queueControl];

/** Releasing all mail of an account also covers the mail that has not reached a queue yet. */
const endsAccountHold = (action: QueueAction, { account, ...filters }: QueueSelection): boolean =>
  action === 'release' && account != null && Object.values(filters).every((given) => given === null);

interface Targets {
  readonly domains: readonly { readonly domain: string; readonly itemIds?: readonly string[] }[];
  readonly next: string | null;
  readonly unplaced?: number;
}

async function targetsOf(
  context: AdminContext,
  { domain, id, sender }: QueueSelection,
  after: string | null,
  account: SelectedAccount | null,
): Promise<Targets> {
  // A filter must not confirm a sender that is hidden from the caller.
  if ((await DomainView.of(context)).masked(sender) !== sender) return { domains: [], next: null };
  if (id !== null) {
    const { places, unplaced } = await locate(context, id);
    if (places.length + unplaced === 0) throw noSuchQueued(id);
    const owned = places.filter(({ isPartial }) => isPartial !== true);
    if (owned.length === 0 && places.length > 0) throw notEntirelyOwned(id);
    const byDomain = Map.groupBy(owned, (place) => place.domain);
    const wanted = [...byDomain].filter(([name]) => domain === null || domainOf(name) === queueOf(domain));
    return {
      domains: wanted.map(([name, there]) => ({ domain: name, itemIds: there.map(({ itemId }) => itemId) })),
      next: null,
      unplaced,
    };
  }
  if (context.caller.domains !== null) return await ownTargets(context, domain, account);
  if (domain !== null) {
    return { domains: (await queuesOf(context, domain)).map((queue) => ({ domain: queue })), next: null };
  }
  const names = await queueDomains(context, after, domainsPerCall);
  const next = names.length < domainsPerCall ? null : (names.at(-1) ?? null);
  return { domains: names.map((name) => ({ domain: name })), next };
}

const notEntirelyOwned = (id: string): OperationError =>
  refused('notAllowed', {
    problem: `The queue entry of ${id} also has recipients that do not belong to your domains.`,
    fix: 'ask an operator who is not limited to domains.',
  });

/** Names the entries of a caller that is limited to domains, in batches that fit into one turn. */
async function ownTargets(
  context: AdminContext,
  named: string | null,
  account: SelectedAccount | null,
): Promise<Targets> {
  const domains: { readonly domain: string; readonly itemIds: readonly string[] }[] = [];
  for await (const { domain, items } of ownItemsByQueue(context, { domain: named, after: null, account }, 'change')) {
    for (let at = 0; at < items.length; at += itemsPerCommand) {
      domains.push({ domain, itemIds: items.slice(at, at + itemsPerCommand).map(({ itemId }) => itemId) });
    }
  }
  return { domains, next: null };
}

function filterOf({ sender, olderThanMs, state }: QueueSelection, itemIds: readonly string[] | undefined): ItemFilter {
  return {
    ...(itemIds === undefined ? {} : { itemIds }),
    ...(sender === null ? {} : { sender }),
    ...(olderThanMs === null ? {} : { olderThanMs }),
    ...(state === null ? {} : { state }),
  };
}

interface Outcome {
  readonly action: QueueAction;
  /** False: this is what would happen. */
  readonly done: boolean;
  readonly count: number;
  readonly domains: readonly { readonly domain: string; readonly count: number }[];
  /** Of a mail that is named by its id: as in `Whereabouts`. */
  readonly unplaced: number;
}

interface Wording {
  readonly summary: string;
  readonly details: string;
  /** `3 entries would be …`, `3 entries are …` */
  readonly result: string;
  readonly example: string;
}

const undoHint = '"ringpost queue list --dropped" shows all dropped mail, and until when it can be restored.';

const wordings: Readonly<Record<QueueAction, Wording>> = {
  retry: {
    summary: 'Retry queued messages now',
    details: 'This includes messages in doubt, which may then be delivered twice.',
    result: 'retried',
    example: '--domain example.com',
  },
  hold: {
    summary: 'Hold queued messages until they are released',
    details: 'Held messages do not expire. Attempts in progress are stopped only with --account.',
    result: 'held',
    example: '--account ann@example.org',
  },
  release: {
    summary: 'Release held messages',
    details: 'They are retried immediately.',
    result: 'released',
    example: '--all',
  },
  drop: {
    summary: 'Remove messages from the queue without delivery or a bounce',
    details: 'To undo this, run "ringpost queue undrop" before the time that "ringpost queue list --dropped" shows.',
    result: 'dropped',
    example: '--older 2d --domain example.com',
  },
  undrop: {
    summary: 'Restore dropped messages to the queue',
    details: 'They are retried immediately.',
    result: 'restored',
    example: '--domain example.com',
  },
  purge: {
    summary: 'Erase dropped messages permanently',
    details: 'This cannot be undone, and works on a full disk.',
    result: 'erased',
    example: '--all',
  },
  reroute: {
    summary: 'Send queued messages through another server',
    details:
      'Affects only messages that are queued now. To route all mail for a domain, run "ringpost set routes.DOMAIN HOST:PORT".',
    result: 'rerouted',
    example: '--domain example.com --to mx2.example.com:25',
  },
};

const confirmHelp =
  'The command first counts the matching entries. It changes them after you confirm on a terminal, or with --yes.';

const routeOption = {
  flags: '--to <host:port>',
  summary: 'the next hop, with lmtp:// for LMTP, or none for normal routing',
};

const controlCli = (action: QueueAction): CliRow => {
  const { summary, details, example } = wordings[action];
  return {
    name: `queue ${action}`,
    permission: queueControl.permission,
    summary,
    details: `${details} ${confirmHelp}`,
    options: [
      ...(action === 'reroute' ? [routeOption] : []),
      ...selectionOptions,
      { flags: '--all', summary: 'select all messages of all domains' },
      { flags: '--yes', summary: 'do not ask for confirmation' },
    ],
    examples: [`ringpost queue ${action} --id 01k9zq2v7h3m5n8p4r6s1t0w2x`, `ringpost queue ${action} ${example} --yes`],
    needs: 'node',
    run: (cli, input) => runControl(cli, input, action),
  };
};

async function runControl(cli: Cli, input: Input, action: QueueAction): Promise<void> {
  const selection = selectionOf(cli, input);
  if (Object.values(selection).every((given) => given === null) && !input.flag('all')) {
    throw wrongUsage('Select messages with --domain, --id, --sender, --account, --older, --state or --all.');
  }
  const route = routeOf(input, action);
  const control = (preview: boolean): Promise<Outcome> => controlAll(cli, { ...selection, action, route, preview });
  const planned = await control(true);
  const isMeant =
    planned.count > 0
      ? input.flag('yes') || (await isAgreed(cli, planned))
      : input.flag('yes') && endsAccountHold(action, selection);
  const outcome = isMeant ? await control(false) : planned;
  await cli.print(outcome, formatOutcome);
  if (outcome.count > 0 && sendingActions.includes(action)) await noteIfTestCluster(cli);
}

async function isAgreed(cli: Cli, planned: Outcome): Promise<boolean> {
  // Nobody is asked in a script: it gets the count, and how to go on.
  if (cli.isJson) return false;
  return await confirm(cli.io, {
    question: `${countLine(planned)}. Type yes to confirm:`,
    word: 'yes',
    withoutTerminal: 'refuse',
  });
}

type ControlArgs = QueueSelection & {
  readonly action: QueueAction;
  readonly route: string | null;
  readonly preview: boolean;
};

async function controlAll(cli: Cli, args: ControlArgs): Promise<Outcome> {
  const counts = new Map<string, number>();
  let after: string | null = null;
  let unplaced = 0;
  do {
    const call: ControlArgs & { readonly after: string | null } = { ...args, after };
    const page = await cli.node.call(queueControl, call);
    for (const { domain, count } of page.domains) {
      const name = domainOf(domain);
      counts.set(name, (counts.get(name) ?? 0) + count);
    }
    unplaced += page.unplaced;
    after = page.next;
  } while (after !== null);
  const domains = [...counts].map(([domain, count]) => ({ domain, count }));
  const count = domains.reduce((sum, each) => sum + each.count, 0);
  return { action: args.action, done: !args.preview, count, domains, unplaced };
}

function routeOf(input: Input, action: QueueAction): string | null {
  if (action !== 'reroute') return null;
  const text = input.option('to');
  if (text === null) throw wrongUsage('Specify the next hop with --to HOST:PORT, or --to none for normal routing.');
  if (text === 'none') return null;
  const route = parseRouteTarget(text);
  if (route === null)
    throw wrongUsage(`"${text}" is not a valid HOST:PORT, such as mx2.example.com:25 or lmtp://192.0.2.1:24.`);
  return formatRouteTarget(route);
}

const domainsNamed = 3;

function countLine({ action, done, count, domains }: Outcome): string {
  const named = domains.slice(0, domainsNamed).map(({ domain, count: ofDomain }) => `${domain} ${ofDomain}`);
  const more = domains.length > domainsNamed ? ` and ${domains.length - domainsNamed} more domains` : '';
  const verb = done ? (count === 1 ? 'was' : 'were') : 'would be';
  return `${formatPlural(count, 'entry', 'entries')} ${verb} ${wordings[action].result} (${named.join(', ')}${more})`;
}

function formatOutcome(outcome: Outcome): string {
  if (outcome.unplaced === 0) return formatCount(outcome);
  const who = formatPlural(outcome.unplaced, 'recipient', 'recipients');
  const warning = `Not included: ${who} of this message not yet in a queue or mailbox. Unless the message was a duplicate for them, repeat the command in a moment.`;
  return `${formatCount(outcome)}\n${warning}`;
}

function formatCount(outcome: Outcome): string {
  const { action, done, count } = outcome;
  if (count === 0) return `No queue entries match; nothing was ${wordings[action].result}.`;
  if (!done) return `${countLine(outcome)}. Nothing was changed. To apply, repeat the command with --yes.`;
  return `${countLine(outcome)}.${action === 'drop' ? `\n${undoHint}` : ''}`;
}

export const queueControlCli: readonly CliRow[] = actions.map(controlCli);
