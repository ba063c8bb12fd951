/** One square per shard, coloured by its leader or its state. The same facts are available as a table. */
import { h, type VNode } from 'preact';
import type { ClusterStatus } from '../../../cluster/admin/endpoints.ts';
import { formatNumber } from '../../common/format.ts';
import { Badge, Card, Tabs, type Tone } from '../../common/layout.ts';
import { useQuery } from '../../common/router.ts';
import { type Column, pager, table, usePaging } from '../../common/table.ts';

type Shard = ClusterStatus['shardList'][number];

/** Red and amber are kept for trouble. */
const nodeColors = ['blue', 'teal', 'violet', 'green', 'pink', 'slate'];

export const nodeColor = ({ nodes }: ClusterStatus, id: string): string =>
  nodeColors[nodes.findIndex((node) => node.id === id) % nodeColors.length] ?? 'slate';

const states: Readonly<Record<Shard['state'], { label: string; color: string; tone: Tone }>> = {
  ok: { label: 'Healthy', color: 'green', tone: 'good' },
  moving: { label: 'Moving', color: 'blue', tone: 'info' },
  degraded: { label: 'Degraded', color: 'amber', tone: 'warning' },
  leaderless: { label: 'Electing a leader', color: 'pink', tone: 'bad' },
  stopped: { label: 'No quorum', color: 'red', tone: 'bad' },
  damaged: { label: 'Corrupt', color: 'violet', tone: 'bad' },
};

const views = [
  { value: 'leader', label: 'By leader' },
  { value: 'state', label: 'By state' },
  { value: 'table', label: 'Table' },
];

export function ShardMap({ status }: { readonly status: ClusterStatus }): VNode<any> {
  const [view, setView] = useQuery('shards', 'leader');
  const { leader } = status.metadata;
  return h(
    Card,
    {
      title: 'Shards',
      description: `Mailboxes and queues are spread over the shards. The cluster map ${leader ? `is led by ${leader}` : 'has no leader'}.`,
      actions: h(Tabs, { label: 'View of the shards', value: view, options: views, onChange: setView }),
    },
    view === 'table' ? h(ShardTable, { shards: status.shardList }) : squares(status, view === 'state'),
  );
}

function squares(status: ClusterStatus, isByState: boolean): VNode<any>[] {
  const groupOf = ({ state, leader }: Shard): { label: string; color: string } => {
    if (isByState) return states[state];
    return leader === null ? { label: 'No leader', color: 'red' } : { label: leader, color: nodeColor(status, leader) };
  };
  const groups = [...Map.groupBy(status.shardList, (shard) => groupOf(shard).label)].sort(([a], [b]) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
  const square = (shard: Shard): VNode<any> => {
    const title = `Shard ${shard.shard}: ${states[shard.state].label}\nLeader: ${shard.leader ?? 'none'}\nReplicas: ${replicasOf(shard)}`;
    return h('i', { class: `swatch ${groupOf(shard).color}`, title });
  };
  const label = `Shards: ${groups.map(([name, shards]) => `${name} ${shards.length}`).join(', ')}`;
  return [
    h('div', { class: 'shards', role: 'img', 'aria-label': label }, status.shardList.map(square)),
    h(
      'div',
      { class: 'legend' },
      groups.map(([name, shards]) =>
        h(
          'span',
          null,
          h('i', { class: `swatch ${groupOf(shards[0] as Shard).color}` }),
          name,
          h('strong', null, shards.length),
        ),
      ),
    ),
  ];
}

const replicasOf = ({ voters }: Shard): string => voters?.join(', ') ?? 'unknown';

const columns: readonly Column<Shard>[] = [
  { title: 'Shard', cell: ({ shard }) => shard },
  { title: 'State', cell: ({ state }) => h(Badge, { tone: states[state].tone }, states[state].label) },
  { title: 'Leader', cell: ({ leader }) => leader ?? 'none' },
  { title: 'Replicas', cell: replicasOf },
  { title: 'Term', kind: 'number', cell: ({ term }) => term ?? '–' },
  { title: 'Committed', kind: 'number', cell: ({ committed }) => (committed === null ? '–' : formatNumber(committed)) },
];

const pageSize = 20;

/** Shards that are not healthy come first. */
function ShardTable({ shards }: { readonly shards: readonly Shard[] }): VNode<any> {
  const paging = usePaging<number>('');
  const [start, end] = [paging.cursor ?? 0, (paging.cursor ?? 0) + pageSize];
  const rows = shards.toSorted((a, b) => Number(a.state === 'ok') - Number(b.state === 'ok')).slice(start, end);
  return h(
    'div',
    { class: 'stack' },
    table({ label: 'Shards', columns, rows, keyOf: ({ shard }) => shard, empty: null }),
    pager(paging, end < shards.length ? end : null),
  );
}
