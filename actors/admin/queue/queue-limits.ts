/** `ringpost queue providers` and `queue limits`, with their endpoints: the limits of outbound mail, and how much of them is in use. */
import { z } from 'zod';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import type { Column } from '../../../runtime/cli/table.ts';
import { formatCount } from '../../../runtime/cli/units.ts';
import { policyOf } from '../../delivery/delivery-domain/policy.ts';
import {
  deliveryDomains,
  type DueCounts,
  type Priority,
  type QueueShaping,
} from '../../delivery/delivery-domain/protocol.ts';
import { type Provider, providerKey, providersOf } from '../../delivery/delivery-domain/providers.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';
import { query } from '../directory.ts';
import { mapBounded } from '../map-bounded.ts';
import { requireFeature } from '../require-feature.ts';
import { domainsAtOnceMax, queueOf, queuesOf } from './queue-pages.ts';

/** In both limits, 0 means none. */
interface LimitUse extends Pick<QueueShaping, 'connections' | 'slowedPerMinute'> {
  readonly concurrency: number;
  readonly perMinute: number;
}

export interface ProviderLimits extends LimitUse, Pick<Provider, 'name' | 'mx'> {
  readonly appliesTo: 'bulk' | 'all';
  /** Queues that wait for a connection or a permit. */
  readonly waiting: number;
}

export interface DomainLimits extends LimitUse {
  readonly domain: string;
  /** As of the last delivery attempt. */
  readonly provider: string | null;
  readonly due: DueCounts;
}

const providersPerPage = 200;

const shapingOf = (context: AdminContext, queue: string): Promise<QueueShaping> =>
  query(context, deliveryDomains.ref(queue), { kind: 'shaping' });

export const queueProviders = adminRow({
  name: 'queue-providers',
  permission: 'queue.read',
  summary: 'List the mailbox providers whose domains share limits',
  args: z.strictObject({ after: z.string().nullable() }),
  access: { scope: 'cluster' },
  async run(
    context,
    { after },
  ): Promise<{ readonly providers: readonly ProviderLimits[]; readonly next: string | null }> {
    await requireFeature(context, 'sendingAtScale');
    const all = providersOf(await query(context, clusterSettings, { kind: 'all' }));
    const page = [...all.values()].filter(({ name }) => after === null || name > after).slice(0, providersPerPage);
    const providers = await mapBounded(
      page,
      domainsAtOnceMax,
      async ({ isDefault, ...provider }): Promise<ProviderLimits> => {
        const { connections, slowedPerMinute, waiting } = await shapingOf(context, providerKey(provider.name));
        return { ...provider, appliesTo: isDefault ? 'bulk' : 'all', connections, slowedPerMinute, waiting };
      },
    );
    return { providers, next: page.length < providersPerPage ? null : page.at(-1)!.name };
  },
});

export const queueLimits = adminRow({
  name: 'queue-limits',
  permission: 'queue.read',
  summary: 'Show the limits of a destination domain and its due mail',
  args: z.strictObject({ domain: z.string() }),
  access: { scope: 'cluster' },
  async run(context, args): Promise<DomainLimits> {
    await requireFeature(context, 'sendingAtScale');
    const domain = queueOf(args.domain);
    const { concurrency, perMinute } = policyOf(domain, await query(context, clusterSettings, { kind: 'all' }));
    const queues = await Promise.all((await queuesOf(context, domain)).map((queue) => shapingOf(context, queue)));
    const { connections, slowedPerMinute, provider } = queues[0]!;
    const total = (priority: Priority): number => queues.reduce((sum, { due }) => sum + due[priority], 0);
    const due = { transactional: total('transactional'), bulk: total('bulk') };
    return { domain, provider, concurrency, perMinute, connections, slowedPerMinute, due };
  },
});

const limitText = (limit: number): string => (limit === 0 ? '-' : formatCount(limit));

const useColumns: readonly Column<LimitUse>[] = [
  { title: 'CONNECTIONS', align: 'right', cell: (row) => formatCount(row.connections) },
  { title: 'CONCURRENCY', align: 'right', cell: (row) => limitText(row.concurrency) },
  { title: 'PER MINUTE', align: 'right', cell: (row) => limitText(row.perMinute) },
  { title: 'SLOWED TO', align: 'right', cell: (row) => limitText(row.slowedPerMinute ?? 0) },
];

const providers: CliRow = {
  name: 'queue providers',
  permission: queueProviders.permission,
  summary: queueProviders.summary,
  details:
    'Built-in limits apply to bulk mail only. Change them with "ringpost set providers.NAME.concurrency" and ' +
    '"providers.NAME.perMinute". SLOWED TO is the rate per minute after throttling replies. WAITING counts domains.',
  examples: ['ringpost queue providers', 'ringpost queue providers --json'],
  needs: 'node',
  async run(cli) {
    async function* rows(): AsyncGenerator<ProviderLimits, void, undefined> {
      let after: string | null = null;
      do {
        const page: { providers: readonly ProviderLimits[]; next: string | null } = await cli.node.call(
          queueProviders,
          { after },
        );
        yield* page.providers;
        after = page.next;
      } while (after !== null);
    }
    await cli.printList<ProviderLimits>({
      rows: rows(),
      columns: [
        { title: 'PROVIDER', cell: (row) => row.name },
        ...useColumns,
        { title: 'WAITING', align: 'right', cell: (row) => formatCount(row.waiting) },
        { title: 'MAIL', cell: (row) => row.appliesTo },
        { title: 'MX HOSTS IN', cell: (row) => row.mx.join(' ') },
      ],
      empty: 'No providers.',
    });
  },
};

const limits: CliRow = {
  name: 'queue limits',
  permission: queueLimits.permission,
  summary: queueLimits.summary,
  details:
    'The provider is the one that the last delivery attempt found. Its limits are in "ringpost queue providers".',
  args: [{ name: '<domain>', summary: 'the destination domain' }],
  examples: ['ringpost queue limits example.com', 'ringpost queue limits example.com --json'],
  needs: 'node',
  async run(cli, input) {
    const row = await cli.node.call(queueLimits, { domain: input.argument('domain') });
    const slowed =
      row.slowedPerMinute === null ? '' : `, slowed to ${formatCount(row.slowedPerMinute)} by throttling replies`;
    await cli.print(row, () =>
      [
        `Domain:       ${row.domain}`,
        `Provider:     ${row.provider ?? 'none'}`,
        `Connections:  ${formatCount(row.connections)} of ${formatCount(row.concurrency)}`,
        `Per minute:   ${row.perMinute === 0 ? 'no limit' : formatCount(row.perMinute)}${slowed}`,
        `Due:          ${formatCount(row.due.transactional)} transactional, ${formatCount(row.due.bulk)} bulk`,
      ].join('\n'),
    );
  },
};

export const queueLimitsAdmin = [queueProviders, queueLimits];
export const queueLimitsCli: readonly CliRow[] = [providers, limits];
