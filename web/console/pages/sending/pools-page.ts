/** The IP pools with the warm-up of their addresses, and the forms that change their policy. */
import { h, type VNode } from 'preact';
import type { standardWarmUp } from '../../../../actors/delivery/pools/protocol.ts';
import { formatNumber } from '../../../common/format.ts';
import { Badge, Card, Facts, Page } from '../../../common/layout.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, muted, rowButton, twoLines, wordsOf } from '../parts.ts';

type Pool = Answer<'pool-list'>[number];
type Address = Pool['addresses'][number];

/** The browser cannot import the server's list. Its type keeps this one equal to it. */
const standardSchedule: typeof standardWarmUp = [
  50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000, 1_000_000,
];

function alternativeText(action: string): string {
  if (action === 'wait') return 'Keep the mail queued';
  return action === 'default' ? 'Send from the usual address' : `Send from the pool ${action.replace('pool:', '')}`;
}

function scheduleOf(text: string): number[] {
  if (text.trim() === 'auto') return [...standardSchedule];
  const days = wordsOf(text);
  const bad = days.find((day) => !/^[1-9]\d*$/.test(day));
  if (bad !== undefined) throw new Error(`"${bad}" is not a number of messages. Enter whole numbers from 1, or auto.`);
  return days.map(Number);
}

function editPool(pool: Pool, pools: readonly Pool[]) {
  const others = pools.filter(({ name }) => name !== pool.name).map(({ name }) => `pool:${name}`);
  const actions = new Set(['default', 'wait', ...others, pool.fallback, pool.overflow]);
  const options = [...actions].map((value) => ({ value, label: alternativeText(value) }));
  return askForm({
    title: `Edit the pool ${pool.name}`,
    submitLabel: 'Save',
    fields: {
      fallback: { label: 'While its nodes are down', value: pool.fallback, options },
      warmUp: {
        label: 'Warm-up',
        value: pool.warmUp.join(' '),
        hint: `Messages per address for each day, such as 50 200 1000. Enter auto for the standard ${standardSchedule.length} days, or nothing for no warm-up.`,
      },
      overflow: { label: 'Above the allowance', value: pool.overflow, options },
    },
    submit: ({ warmUp, ...policy }) => call('pool-set', { pool: pool.name, ...policy, warmUp: scheduleOf(warmUp) }),
  });
}

const changeDay = (pool: Pool, { address, warmUp }: Address) =>
  askForm({
    title: `Warm-up of ${address}`,
    submitLabel: 'Save',
    fields: {
      day: {
        label: 'Continue at',
        value: String(warmUp?.day ?? 'done'),
        options: [
          ...pool.warmUp.map((allowance, index) => ({
            value: String(index + 1),
            label: `Day ${index + 1}: ${formatNumber(allowance)} messages`,
          })),
          { value: 'done', label: 'Done: no limit' },
        ],
      },
    },
    submit: ({ day }) => call('pool-warm-up', { ip: address, day: day === 'done' ? null : Number(day) }),
  });

function warmUpCell({ warmUp: schedule }: Pool, { warmUp }: Address) {
  if (warmUp === null) return schedule.length === 0 ? muted('Off') : 'Done';
  const { day, sent, allowance } = warmUp;
  return twoLines(`Day ${day} of ${schedule.length}`, `${formatNumber(sent)} of ${formatNumber(allowance)} sent today`);
}

interface PoolProps {
  readonly pool: Pool;
  readonly pools: readonly Pool[];
  readonly reload: () => void;
}

function PoolCard({ pool, pools, reload }: PoolProps): VNode<any> {
  const may = useMay();
  const hasWarmUp = pool.warmUp.length > 0;
  const columns: Column<Address>[] = [
    { title: 'Address', cell: ({ address }) => address },
    { title: 'Node', cell: ({ node }) => node },
    { title: 'State', cell: ({ isUp }) => h(Badge, { tone: isUp ? 'good' : 'bad' }, isUp ? 'Up' : 'Down') },
    { title: 'Warm-up', cell: (row) => warmUpCell(pool, row) },
  ];
  if (hasWarmUp && may('pool-warm-up')) {
    const cell = (row: Address) =>
      rowButton('Change day', `of ${row.address}`, () => changeDay(pool, row).then(reload));
    columns.push({ title: 'Actions', kind: 'actions', cell });
  }
  return h(
    Card,
    {
      title: pool.name,
      actions: may('pool-set') && rowButton('Edit', pool.name, () => editPool(pool, pools).then(reload)),
    },
    h(Facts, {
      facts: [
        ['While its nodes are down', alternativeText(pool.fallback)],
        ['Daily allowances', hasWarmUp ? pool.warmUp.map(formatNumber).join(' · ') : null],
        ['Above the allowance', hasWarmUp ? alternativeText(pool.overflow) : null],
      ],
    }),
    table({
      label: `Addresses of ${pool.name}`,
      columns,
      rows: pool.addresses,
      keyOf: ({ node, address }) => `${node} ${address}`,
      empty: muted('No node has an address of this pool in courier.sources.'),
    }),
  );
}

export function PoolsPage(): VNode<any> {
  const load = useLoad(() => call('pool-list', {}), [], { everyMs: 5_000 });
  const empty = h(
    Empty,
    { title: 'No IP pools yet', icon: 'cluster' },
    'Define one with courier.sources in the configuration of a node.',
  );
  return h(
    Page,
    { title: 'IP pools', description: 'The source addresses of outbound mail, and their warm-up.' },
    loaded(load, (pools) =>
      pools.length === 0
        ? h(Card, null, empty)
        : pools.map((pool) => h(PoolCard, { key: pool.name, pool, pools, reload: load.reload })),
    ),
  );
}
