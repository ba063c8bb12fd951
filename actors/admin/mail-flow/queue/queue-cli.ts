/** `ringpost queue list|show|pause|resume|in-doubt|domains`: inspects and pauses the outbound queue. */
import { formatSize } from '../../../../runtime/base/sizes.ts';
import type { AdminRow } from '../../../../runtime/admin/admin-row.ts';
import type { Cli, CliRow } from '../../../../runtime/cli/cli-row.ts';
import type { Column } from '../../../../runtime/cli/table.ts';
import { formatCount, formatDuration, formatPlural, formatTime, safeText } from '../../../../runtime/cli/units.ts';
import { domainOf } from '../../../delivery/delivery-domain/lanes.ts';
import { type InDoubtEntry, queueStates } from '../../../delivery/delivery-domain/protocol.ts';
import { type TlsRequest, tlsRequestOf } from '../../../mail/tls-request.ts';
import {
  type DomainSummary,
  type ListedItem,
  queueInDoubt,
  queueList,
  queuePause,
  queueResume,
  queueShow,
  queueSummaries,
} from './queue-admin.ts';
import { queueLimitsCli } from './queue-limits.ts';
import type { QueueCursor, QueuePage } from '../../../people/queue/queue-pages.ts';
import { selectionOf, selectionOptions } from './queue-selection.ts';
import { noteIfTestCluster } from './test-cluster-note.ts';
import { accountArgOf, accountOption } from '../../../people/queue/selected-account.ts';

/** Row after row, a page of the node's at a time. */
async function* allRows<Args, Row>(
  cli: Cli,
  row: AdminRow<Args & { after: QueueCursor | null }, QueuePage<Row>>,
  args: Args,
): AsyncGenerator<{ readonly domain: string } & Row, void, undefined> {
  let after: QueueCursor | null = null;
  do {
    const page: QueuePage<Row> = await cli.node.call(row, { ...args, after });
    yield* page.rows;
    after = page.next;
  } while (after !== null);
}

const timeOrNull = (ms: number | null): string | null => (ms === null ? null : formatTime(ms));

/** What scripts get. `id` is the mail's, as in the reply to its sender; `item` is this entry alone. */
const itemJson = (item: ListedItem) => ({
  id: item.mailId,
  item: item.itemId,
  domain: domainOf(item.domain),
  sender: item.sender,
  recipients: item.recipients,
  state: item.state,
  attempts: item.attempts,
  nextAttemptAt: timeOrNull(item.nextAttemptAtMs),
  lastReply: item.lastReply,
  replies: item.replies ?? item.recipients.map(() => item.lastReply),
  queuedAt: formatTime(item.enqueuedAtMs),
  expiresAt: timeOrNull(item.expiresAtMs),
  droppedUntil: timeOrNull(item.droppedUntilMs),
  sizeBytes: item.sizeBytes,
  ...tlsRequestOf(item),
});

const recipientsOf = (recipients: readonly string[]): string =>
  recipients.length <= 1 ? (recipients[0] ?? '-') : `${recipients[0]} and ${recipients.length - 1} more`;

const replyCharactersShown = 100;
const short = (text: string | null): string => (text ?? '-').slice(0, replyCharactersShown);

const itemColumns: readonly Column<ListedItem>[] = [
  { title: 'MESSAGE', cell: (row) => row.mailId },
  { title: 'DOMAIN', cell: (row) => domainOf(row.domain) },
  { title: 'STATE', cell: (row) => (row.droppedUntilMs === null ? row.state : 'dropped') },
  { title: 'ATTEMPTS', align: 'right', cell: (row) => row.attempts },
  { title: 'NEXT', cell: (row) => timeOrNull(row.droppedUntilMs ?? row.nextAttemptAtMs) ?? '-' },
  { title: 'FROM', cell: (row) => row.sender || '<>' },
  { title: 'TO', cell: (row) => recipientsOf(row.recipients) },
  { title: 'LAST REPLY', cell: (row) => short(row.lastReply) },
];

const list: CliRow = {
  name: 'queue list',
  permission: queueList.permission,
  summary: queueList.summary,
  details:
    'Sorted by domain, oldest first. A message has one entry per domain and per 100 recipients. ' +
    'For dropped entries, NEXT is the time of permanent deletion.',
  options: [...selectionOptions, { flags: '--dropped', summary: 'list dropped entries that can still be restored' }],
  examples: [
    'ringpost queue list',
    'ringpost queue list --domain example.com --older 2h',
    'ringpost queue list --json',
  ],
  needs: 'node',
  async run(cli, input) {
    const isDropped = input.flag('dropped');
    await cli.printList<ListedItem>({
      rows: allRows(cli, queueList, { ...selectionOf(cli, input), dropped: isDropped }),
      columns: itemColumns,
      json: itemJson,
      empty: isDropped ? 'No dropped entries can be restored.' : 'No queued messages.',
    });
    if (!isDropped) await noteIfTestCluster(cli);
  },
};

const show: CliRow = {
  name: 'queue show',
  permission: queueShow.permission,
  summary: queueShow.summary,
  args: [{ name: '<id>', summary: 'message id from the SMTP reply, or an entry id' }],
  examples: ['ringpost queue show 01k9zq2v7h3m5n8p4r6s1t0w2x'],
  needs: 'node',
  async run(cli, input) {
    const items = await cli.node.call(queueShow, { id: input.argument('id') });
    if (cli.isJson) return cli.print(items.map(itemJson), () => '');
    await cli.print(items, (all) => all.map(formatItem).join('\n\n'));
  },
};

const tlsRequestWords: Readonly<Record<TlsRequest, string>> = {
  required: 'required by the sender (REQUIRETLS)',
  preferred: 'preferred (a report about a REQUIRETLS message)',
  verified: 'required by a mail rule',
  optional: 'optional (TLS-Required: No)',
};

function formatItem(item: ListedItem): string {
  const facts: readonly (readonly [string, string])[] = [
    [
      'state',
      item.droppedUntilMs === null ? item.state : `dropped, will be deleted at ${formatTime(item.droppedUntilMs)}`,
    ],
    ['from', item.sender || '<>'],
    ...item.recipients.map((recipient): [string, string] => ['to', recipient]),
    ['size', formatSize(item.sizeBytes)],
    ...(item.tlsRequest === undefined ? [] : [['TLS', tlsRequestWords[item.tlsRequest]] as const]),
    ['queued at', formatTime(item.enqueuedAtMs)],
    ['attempts', formatCount(item.attempts)],
    ['next attempt', timeOrNull(item.nextAttemptAtMs) ?? '-'],
    ['expires at', timeOrNull(item.expiresAtMs) ?? '-'],
    ...(item.replies?.map((reply, at) => `${item.recipients[at]}: ${reply}`) ?? [item.lastReply ?? '-']).map(
      (reply): [string, string] => ['last reply', reply],
    ),
    ['entry', item.itemId],
    ['trace', `ringpost trace ${item.mailId}`],
  ];
  const lines = facts.map(([name, value]) => `  ${name.padEnd(14)}${safeText(value)}`);
  return [`${item.mailId} for ${domainOf(item.domain)}`, ...lines].join('\n');
}

const pausing = (verb: 'pause' | 'resume', row: typeof queuePause, details: string, result: string): CliRow => ({
  name: `queue ${verb}`,
  permission: row.permission,
  summary: row.summary,
  details,
  args: [{ name: '<domain>', summary: 'e.g. example.com' }],
  examples: [`ringpost queue ${verb} example.com`],
  needs: 'node',
  async run(cli, input) {
    const answer = await cli.node.call(row, { domain: input.argument('domain') });
    await cli.print(answer, ({ domain, changed, items }) => {
      return `${domain} ${changed ? 'is' : 'was already'} ${result}; its queue has ${formatPlural(items, 'entry', 'entries')}.`;
    });
  },
});

const causes: Readonly<Record<InDoubtEntry['cause'], string>> = {
  timeout: 'timed out without a result',
  courierLost: 'node stopped during the attempt',
  noReply: 'no reply to the final dot',
};

const inDoubt: CliRow = {
  name: 'queue in-doubt',
  permission: queueInDoubt.permission,
  summary: queueInDoubt.summary,
  details:
    'Lists each attempt of the last 30 days whose outcome was lost, and the action taken under the setting queue.inDoubt. ' +
    'To find out whether a message arrived, ask the recipient or check the log of the remote server.',
  options: [{ flags: '--domain <domain>', summary: 'list only attempts to this domain' }, accountOption],
  examples: ['ringpost queue in-doubt', 'ringpost queue in-doubt --json'],
  needs: 'node',
  async run(cli, input) {
    await cli.printList<{ readonly domain: string } & InDoubtEntry>({
      rows: allRows(cli, queueInDoubt, { domain: input.option('domain'), ...accountArgOf(input) }),
      columns: [
        { title: 'TIME', cell: (row) => formatTime(row.atMs) },
        { title: 'MESSAGE', cell: (row) => row.mailId },
        { title: 'DOMAIN', cell: (row) => domainOf(row.domain) },
        { title: 'TO', cell: (row) => recipientsOf(row.recipients) },
        { title: 'CAUSE', cell: (row) => causes[row.cause] },
        { title: 'ACTION', cell: (row) => row.decided },
        { title: 'MX', cell: (row) => row.mx ?? '-' },
      ],
      json: ({ mailId, itemId, entryId, attemptId, atMs, begunAtMs, domain, ...rest }) => ({
        id: mailId,
        item: itemId,
        entry: entryId,
        attempt: attemptId,
        domain: domainOf(domain),
        at: formatTime(atMs),
        begunAt: formatTime(begunAtMs),
        ...rest,
      }),
      empty: 'No deliveries were in doubt in the last 30 days.',
    });
  },
};

async function* allSummaries(
  cli: Cli,
  selection: ReturnType<typeof accountArgOf>,
): AsyncGenerator<DomainSummary, void, undefined> {
  let after: string | null = null;
  do {
    const page: Awaited<ReturnType<typeof queueSummaries.handle>> = await cli.node.call(queueSummaries, {
      ...selection,
      after,
    });
    yield* page.domains;
    after = page.next;
  } while (after !== null);
}

const domains: CliRow = {
  name: 'queue domains',
  permission: queueSummaries.permission,
  summary: queueSummaries.summary,
  details:
    'A domain that the lanes setting splits has one line per sub-queue: example.com, example.com/2 … ' +
    'Mail for an IP pool is listed as example.com/pool-NAME.',
  options: [accountOption],
  examples: ['ringpost queue domains', 'ringpost queue domains --json'],
  needs: 'node',
  async run(cli, input) {
    const nowMs = cli.clock.nowMs();
    const state = (title: string, name: keyof DomainSummary['byState']): Column<DomainSummary> => ({
      title,
      align: 'right',
      cell: (row) => formatCount(row.byState[name]),
    });
    await cli.printList<DomainSummary>({
      rows: allSummaries(cli, accountArgOf(input)),
      columns: [
        { title: 'DOMAIN', cell: (row) => row.domain },
        { title: 'ENTRIES', align: 'right', cell: (row) => formatCount(row.items) },
        ...[state('QUEUED', 'queued'), state('ATTEMPTING', 'attempting')],
        ...[state('HELD', 'held'), state('IN DOUBT', 'inDoubt')],
        { title: 'DROPPED', align: 'right', cell: (row) => formatCount(row.dropped) },
        { title: 'OLDEST', cell: (row) => (row.oldestMs === null ? '-' : formatDuration(nowMs - row.oldestMs)) },
        { title: '', cell: (row) => (row.isPaused ? 'paused' : '') },
      ],
      json: ({ oldestMs, oldestByStateMs, nextDueMs, ...row }) => ({
        ...row,
        oldest: timeOrNull(oldestMs),
        oldestByState: Object.fromEntries(queueStates.map((state) => [state, timeOrNull(oldestByStateMs[state])])),
        nextDue: timeOrNull(nextDueMs),
      }),
      empty: 'No queued messages.',
    });
  },
};

export const queueCli: readonly CliRow[] = [
  list,
  show,
  domains,
  ...queueLimitsCli,
  inDoubt,
  pausing(
    'pause',
    queuePause,
    'Attempts in progress finish. New mail for the domain is accepted and queued.',
    'paused',
  ),
  pausing('resume', queueResume, 'Its messages are retried on their normal schedule.', 'resumed'),
];
