/** The storage of the account, and what happens to its mail. */
import { type ComponentChildren, h, type VNode } from 'preact';
import type { Overview } from '../../../actors/edge/http/self-service/shapes.ts';
import { Button } from '../../common/button.ts';
import { formatBytes, formatCount, formatLastDay, formatNumber } from '../../common/format.ts';
import { Icon, type IconName } from '../../common/icons.ts';
import { Card, Page } from '../../common/layout.ts';
import { Link } from '../../common/router.ts';
import { Empty, loaded, Notice } from '../../common/states.ts';
import { table } from '../../common/table.ts';
import { useLoad } from '../../common/use-load.ts';
import { own } from '../api.ts';

const nearlyFull = 0.9;

const vacationTexts = { off: 'Off', on: 'On', scheduled: 'Starts later', ended: 'Has ended' } as const;

export function OverviewPage(): VNode<any> {
  const load = useLoad(() => own('overview', {}), []);
  const { displayName, address, otherAddresses = [] } = load.value ?? {};
  const also = otherAddresses.length === 0 ? '' : `, also reached at ${otherAddresses.join(', ')}`;
  return h(
    Page,
    { title: displayName || 'Your account', description: address && `${address}${also}` },
    loaded(load, (overview) => [
      awayNotice(overview, load.reload),
      h('div', { class: 'columns' }, settingsCard(overview), storageCard(overview)),
    ]),
  );
}

function awayNotice({ away }: Overview, reload: () => void): ComponentChildren {
  if (away === undefined) return null;

  return h(
    Notice,
    null,
    h('strong', null, `Your administrator has marked you as away through ${formatLastDay(away.untilMs)}.`),
    away.reply !== null && h('p', null, 'Senders get an automatic reply.'),
    away.getsCopies && h('p', null, `${away.deputy} gets a copy of your new mail.`),
    away.mayRead && h('p', null, `${away.deputy} can read your mailbox.`),
    h(Button, { isSmall: true, onClick: () => own('away-end', {}).then(reload) }, 'I am back'),
  );
}

function settingsCard({ forward, vacationState, activeFilters, activeScript, hasSecondFactor }: Overview): VNode<any> {
  const copy = forward?.keepsCopy ? 'keeping a copy' : 'without keeping a copy';
  const filters = activeFilters === 0 ? 'None' : `${formatCount(activeFilters, 'filter')} in use`;
  return h(
    Card,
    { title: 'Settings' },
    h(
      'ul',
      { class: 'items' },
      item(
        'forward',
        'forwarding',
        'Forwarding',
        forward === null ? 'Off' : `To ${forward.targets.join(', ')}, ${copy}`,
      ),
      item('clock', 'vacation', 'Vacation reply', vacationTexts[vacationState]),
      item('filter', 'filters', 'Filters', activeScript === null ? filters : `Your script “${activeScript}” is in use`),
      item('shield', 'security', 'Second factor', hasSecondFactor ? 'On' : 'Off: your password alone opens your mail'),
      item('device', 'clients', 'Mail clients', 'Server names and ports for your computer and phone'),
    ),
  );
}

const item = (icon: IconName, path: string, title: string, detail: string): VNode<any> =>
  h(
    'li',
    null,
    h(Icon, { name: icon }),
    h(
      'div',
      null,
      h('strong', null, h(Link, { href: `/account/${path}` }, title)),
      h('small', { class: 'muted' }, detail),
    ),
  );

function storageCard({ usedBytes, quotaBytes, messages, largestFolders }: Overview): VNode<any> {
  const used =
    quotaBytes === 0
      ? `${formatBytes(usedBytes)} used, with no limit`
      : `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)} used`;
  return h(
    Card,
    { title: 'Storage', description: `${used} · ${formatCount(messages, 'message')}` },
    quotaBytes > 0 && quotaBar(usedBytes / quotaBytes),
    table({
      label: 'Largest folders',
      rows: largestFolders,
      keyOf: ({ name }) => name,
      columns: [
        { title: 'Folder', cell: ({ name }) => name },
        { title: 'Messages', kind: 'number', cell: (folder) => formatNumber(folder.messages) },
        { title: 'Size', kind: 'number', cell: ({ sizeBytes }) => formatBytes(sizeBytes) },
      ],
      empty: h(Empty, { title: 'Your mailbox is empty' }, 'Your largest folders will be listed here.'),
    }),
  );
}

function quotaBar(share: number): ComponentChildren {
  const tone = share >= 1 ? 'bad' : share >= nearlyFull ? 'warning' : 'info';
  const state = share >= 1 ? 'is full, so new mail cannot arrive' : 'is nearly full';
  return [
    h('progress', { class: `quota ${tone}`, max: 1, value: Math.min(1, share), 'aria-label': 'Storage used' }),
    tone !== 'info' && h(Notice, { tone }, `Your mailbox ${state}. Delete large messages, and empty Trash and Junk.`),
  ];
}
