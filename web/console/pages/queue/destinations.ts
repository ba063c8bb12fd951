/** The queues by destination domain, which can be paused and resumed. */
import { h, type VNode } from 'preact';
import { formatNumber, Time } from '../../../common/format.ts';
import { Badge, Card } from '../../../common/layout.ts';
import { loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Answer, call } from '../endpoints.ts';
import { muted, rowButton } from '../parts.ts';
import { domainOf } from './queue-entries.ts';

type Summary = Answer<'queue-domains'>['domains'][number];

interface Props {
  /** The list is read again when this changes. */
  readonly version: unknown;
  readonly onSelect: (domain: string) => void;
}

export function Destinations({ version, onSelect }: Props): VNode<any> | null {
  const { may, domains: own } = useWhoami();
  const paging = usePaging('');
  const load = useLoad(() => call('queue-domains', { after: paging.cursor ?? null }), [version, paging.cursor]);
  const actions = ({ domain: queue, isPaused }: Summary) => {
    const domain = domainOf(queue);
    const [verb, endpoint] = isPaused ? (['Resume', 'queue-resume'] as const) : (['Pause', 'queue-pause'] as const);
    const show = (): void => {
      onSelect(domain);
      scrollTo(0, 0);
    };
    // A pause holds the mail of all senders, so a domain admin can pause only its own relay domains.
    const mayPause = may(endpoint) && (own?.includes(domain) ?? true);
    return [
      rowButton('Show', domain, show),
      mayPause && rowButton(verb, domain, () => call(endpoint, { domain }).then(load.reload)),
    ];
  };
  const columns: readonly Column<Summary>[] = [
    {
      title: 'Domain',
      cell: ({ domain, isPaused }) => [domain, ' ', isPaused && h(Badge, { tone: 'warning' }, 'Paused')],
    },
    { title: 'Messages', kind: 'number', cell: ({ items }) => formatNumber(items) },
    { title: 'Held', kind: 'number', cell: ({ byState }) => formatNumber(byState.held) },
    { title: 'Oldest', kind: 'number', cell: ({ oldestMs }) => (oldestMs === null ? '–' : h(Time, { at: oldestMs })) },
    { title: 'Actions', kind: 'actions', cell: actions },
  ];
  const hasNothing = !load.value?.domains.length && load.value?.next == null && paging.pageNumber === 1;
  if (hasNothing && load.error === null) return null;
  return h(
    Card,
    { title: 'Destinations' },
    loaded(load, ({ domains, next }) => [
      table({
        label: 'Destinations',
        columns,
        rows: domains,
        keyOf: ({ domain }) => domain,
        empty: muted('No queue on this page has mail.'),
      }),
      pager(paging, next),
    ]),
  );
}
