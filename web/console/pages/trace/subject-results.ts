/** The messages that a search by subject has found in mailboxes and in the held mail. */
import { h, type VNode } from 'preact';
import { Time } from '../../../common/format.ts';
import { Card } from '../../../common/layout.ts';
import { Link } from '../../../common/router.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call } from '../endpoints.ts';
import { itemLink, orNull, pathOf, sinceMsOf, twoLines } from '../parts.ts';

type Hit = Answer<'trace-subjects'>['hits'][number];

const heldLink = (address: string): VNode<any> =>
  h(Link, { href: `${pathOf('held')}?address=${encodeURIComponent(address)}` }, 'Waits for a decision');

const columns: readonly Column<Hit>[] = [
  { title: 'Time', cell: ({ atMs }) => h(Time, { at: atMs }) },
  {
    title: 'Message',
    cell: ({ subject, from }) => twoLines(h('bdi', { class: 'wraps' }, subject), h('bdi', { class: 'wraps' }, from)),
  },
  {
    title: 'Where',
    cell: ({ address, folder }) => twoLines(address, folder === 'INBOX' ? 'Inbox' : (folder ?? heldLink(address))),
  },
  { title: 'Actions', kind: 'actions', cell: ({ traceId }) => itemLink('trace', traceId, 'Timeline') },
];

export function SubjectResults({
  search: { subject, from, to, hours },
}: {
  readonly search: Readonly<Record<'subject' | 'from' | 'to' | 'hours', string>>;
}): VNode<any> {
  const paging = usePaging(subject);
  const after = paging.cursor ?? null;
  const load = useLoad(
    () =>
      call('trace-subjects', {
        matching: subject,
        from: orNull(from),
        to: orNull(to),
        sinceMs: sinceMsOf(hours),
        after,
      }),
    [after],
  );

  const empty = h(
    Empty,
    { title: 'No subject matches', icon: 'search' },
    'Refused and deleted mail is not found by its subject. Search for its sender instead.',
  );
  return h(
    Card,
    {
      title: 'Results',
      description:
        'From the mailboxes and the held mail, for at most 30 days back. This search is recorded in the audit log.',
    },
    loaded(load, ({ hits, isCut, unsearched, next }) => [
      unsearched.length > 0 &&
        h(
          Notice,
          { tone: 'warning' },
          `These mailboxes could not be searched: ${unsearched.join(', ')}. Try again later.`,
        ),
      isCut && h(Notice, null, 'More messages may match. Add a word, a sender or a shorter period.'),
      next !== null && h(Notice, null, 'Some mailboxes are not searched yet. Choose Next, or name the recipient.'),
      table({
        label: 'Messages',
        columns,
        rows: hits.toSorted((a, b) => b.atMs - a.atMs),
        keyOf: (hit) => hits.indexOf(hit),
        empty: next === null && unsearched.length === 0 && empty,
      }),
      pager(paging, next),
    ]),
  );
}
