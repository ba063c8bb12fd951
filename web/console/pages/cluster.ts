/** A live picture of the cluster: its nodes, the leader and state of every shard, and its problems. */
import { type ComponentChildren, h, type VNode } from 'preact';
import type { ClusterStatus } from '../../../cluster/admin/endpoints.ts';
import type { MemberAnswer } from '../../../cluster/admin/operations/orders.ts';
import { admin } from '../../common/api.ts';
import { Button } from '../../common/button.ts';
import { confirmed } from '../../common/dialog.ts';
import { capitalized, formatCount, formatDuration, formatNumber, Time } from '../../common/format.ts';
import { Badge, Card, Facts, Page, Stat, type Tone } from '../../common/layout.ts';
import { loaded, Notice } from '../../common/states.ts';
import { table } from '../../common/table.ts';
import { toast } from '../../common/toast.ts';
import { useWhoami } from '../whoami.ts';
import { problemItem, useClusterStatus, verdictOf } from './cluster-status.ts';
import { nodeColor, ShardMap } from './shard-map.ts';

type Member = ClusterStatus['nodes'][number];

export function ClusterPage(): VNode<any> {
  const load = useClusterStatus(2_000);
  const mayDrain = useWhoami().may('node-drain');
  // The last picture stays during an outage, but must not look current.
  const isStale = load.error !== null;
  const description =
    load.value &&
    (isStale
      ? `The last state that ${load.value.self} reported. It may be out of date.`
      : `As ${load.value.self} sees it. This page updates every two seconds.`);
  return h(
    Page,
    { title: 'Cluster', description },
    loaded(load, (status) =>
      h(
        'div',
        { class: isStale ? 'stack stale' : 'stack' },
        summary(status, isStale),
        problems(status),
        h(
          'div',
          { class: 'nodes' },
          status.nodes
            .filter(({ state }) => state !== 'removed')
            .map((node) => nodeCard(node, status, mayDrain && !isStale ? load.reload : null)),
        ),
        h(ShardMap, { status }),
        regionLosses(status),
        failovers(status),
      ),
    ),
  );
}

function summary(status: ClusterStatus, isStale: boolean): VNode<any> {
  const { nodeCounts, shards, faultTolerance, problems: all, goal } = status;
  const { text, tone } = verdictOf(status);
  return h(
    'div',
    { class: 'stats' },
    isStale
      ? h(Stat, { label: 'State', value: 'Unknown', detail: `was ${text.toLowerCase()}` })
      : h(Stat, {
          label: 'State',
          value: text,
          tone,
          detail: all.length > 0 ? formatCount(all.length, 'problem') : 'no problems',
        }),
    h(Stat, {
      label: 'Nodes up',
      value: `${nodeCounts.alive} of ${nodeCounts.total}`,
      detail: faultTolerance === 0 ? 'no failure is tolerated' : `tolerates ${formatCount(faultTolerance, 'failure')}`,
    }),
    h(Stat, {
      label: 'Shards available',
      value: `${shards.served} of ${shards.total}`,
      detail: 'with a leader that serves',
    }),
    h(Stat, {
      label: 'Fully replicated',
      value: `${shards.fullyReplicated} of ${shards.total}`,
      detail: goal === null ? null : `with ${formatCount(goal, 'replica')} up`,
    }),
  );
}

function problems({ problems: all, warnings, says, faultTolerance, nodes }: ClusterStatus): ComponentChildren {
  const titleOf = (text: string): string => (nodes.some(({ id }) => text.startsWith(id)) ? text : capitalized(text));
  const items = [
    ...all.map(({ code, text, cure }) =>
      problemItem(['nodeUnfit', 'diskSlow'].includes(code) ? 'warning' : 'bad', titleOf(text), cure),
    ),
    ...warnings.map(({ text, cure }) => problemItem('warning', titleOf(text), cure)),
  ];
  return [
    items.length > 0 && h(Card, { title: 'Needs attention' }, h('ul', { class: 'items' }, items)),
    faultTolerance === 0 && says.length > 0 && h(Notice, null, says.join(' ')),
  ];
}

function regionLosses({ regions }: ClusterStatus): ComponentChildren {
  const items = regions?.losses.map(({ region, text }) => h('li', { key: region }, capitalized(text))) ?? [];
  return items.length > 0 && h(Card, { title: 'Regions' }, h('ul', { class: 'items' }, items));
}

function stateOf(node: Member, isUnfit: boolean): readonly [string, Tone] {
  if (node.isRunning && !node.isReachable)
    return node.alive ? ['Up, no direct link', 'warning'] : ['Running, no link', 'bad'];
  if (node.state === 'admitted') return ['Not started', 'neutral'];
  if (!node.alive) return ['Down', 'bad'];
  if (node.state === 'leaving') return ['Leaving', 'warning'];
  if (isUnfit) return [node.leads > 0 ? 'Handing over' : 'Not leading', 'warning'];
  return node.catchingUp > 0 ? ['Catching up', 'warning'] : ['Up', 'good'];
}

/** @param onDrain null if the operator may not drain */
function nodeCard(node: Member, status: ClusterStatus, onDrain: (() => void) | null): VNode<any> {
  const { id } = node;
  // A drained node reports itself as unfit to lead, as does one with a stalled disk.
  const isUnfit = status.problems.some(({ code, nodes }) => code === 'nodeUnfit' && nodes.includes(id));
  const [state, tone] = stateOf(node, isUnfit);
  const role = node.isWitness ? 'witness' : node.keepsMail ? null : 'edge node';
  const action = isUnfit ? 'End drain' : 'Drain';
  const onClick = async (): Promise<void> => {
    await (isUnfit ? undrain(id) : drain(id));
    onDrain?.();
  };
  return h(
    'section',
    { key: id, class: 'card node', 'aria-label': `Node ${id}` },
    h(
      'div',
      { class: 'row' },
      h('i', { class: `swatch ${nodeColor(status, id)}` }),
      h('h2', null, id),
      h(Badge, { tone }, state),
      h('small', { class: 'muted' }, [role, node.isSelf && 'serves this page'].filter(Boolean).join(', ')),
      onDrain && node.isReachable && h(Button, { isSmall: true, label: `${action} ${id}`, onClick }, action),
    ),
    h(Facts, {
      facts: [
        ['Leads', formatCount(node.leads, 'shard')],
        ['Replicas', formatNumber(node.replicas)],
        ['Load', node.load === null ? null : `${node.load}%`],
        [
          node.isReachable ? 'Came up' : node.isRunning ? 'Link lost' : 'Went down',
          node.since && h(Time, { at: node.since }),
        ],
        ['Address', node.address],
        ['Region', node.region || null],
        ['Zone', node.zone || null],
        ['Version', node.version],
      ],
    }),
  );
}

async function drain(node: string): Promise<void> {
  const { plan } = await admin<MemberAnswer>('node-drain', { node, isDrained: true, isPlan: true });
  const effect =
    `${node} hands over the ${formatCount(plan.leaders, 'shard')} that it leads, and refuses new mail connections. ` +
    'Its replicas stay. The drain lasts until you end it or the node restarts.';
  const warnings = plan.warnings.map((warning) => h(Notice, { tone: 'warning' }, warning));
  const text = h('div', { class: 'stack' }, h('p', null, effect), warnings);
  if (!(await confirmed({ title: `Drain ${node}?`, text, submitLabel: 'Drain', isDanger: warnings.length > 0 })))
    return;
  await admin('node-drain', { node, isDrained: true, isPlan: false });
  toast(`Draining ${node}.`);
}

async function undrain(node: string): Promise<void> {
  await admin('node-drain', { node, isDrained: false, isPlan: false });
  toast(`${node} is no longer drained.`);
}

function failovers({ takeovers }: ClusterStatus): ComponentChildren {
  if (takeovers.length === 0) return null;
  return h(
    Card,
    { title: 'Recent failovers' },
    table({
      label: 'Recent failovers',
      rows: takeovers,
      keyOf: ({ node, at }) => `${node} ${at}`,
      empty: null,
      columns: [
        { title: 'Failed node', cell: ({ node }) => node },
        { title: 'When', cell: ({ at }) => h(Time, { at }) },
        { title: 'Shards moved', kind: 'number', cell: ({ shards, shardsBack }) => `${shardsBack} of ${shards}` },
        {
          title: 'Took',
          kind: 'number',
          cell: ({ backMs }) => (backMs === null ? 'in progress' : formatDuration(backMs)),
        },
      ],
    }),
  );
}
