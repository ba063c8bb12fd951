/** The newest messages in the inbox of an account. Reading them is audited, so it takes a click. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../../../common/button.ts';
import { formatBytes, Time } from '../../../common/format.ts';
import { Card } from '../../../common/layout.ts';
import { type Column, table } from '../../../common/table.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { itemLink, muted, twoLines } from '../parts.ts';

type Page = Answer<'mailbox-list'>;
type Message = Page['messages'][number];

const shownMax = 20;

/** The server lists by ascending UID, and deletions leave gaps. So the range at the end grows until it has enough messages. */
async function newestMessages(address: string): Promise<readonly Message[]> {
  const inbox = (await call('mailbox-summary', { address })).folders.find(({ name }) => name === 'INBOX');
  if (inbox === undefined) return [];
  for (let span = shownMax; ; span *= 4) {
    const uid = Math.max(0, inbox.uidNext - 1 - span);
    let found: readonly Message[] = [];
    let after: Page['next'] = { folderId: inbox.folderId, uid };
    while (after !== null) {
      const page: Page = await call('mailbox-list', { address, folder: 'INBOX', after, limit: 200 });
      found = [...found, ...page.messages].slice(-shownMax);
      after = page.next;
    }
    if (uid === 0 || found.length >= Math.min(shownMax, inbox.messages)) return found.toReversed();
  }
}

export function RecentMessages({ address }: { readonly address: string }): VNode<any> {
  const may = useMay();
  const [rows, setRows] = useState<readonly Message[] | null>(null);
  const show = async (): Promise<void> => setRows(await newestMessages(address));
  const columns: readonly Column<Message>[] = [
    {
      title: 'Subject',
      cell: ({ subject, from }) => h('span', { class: 'wraps' }, twoLines(subject || muted('No subject'), from)),
    },
    { title: 'Received', cell: ({ receivedAtMs }) => h(Time, { at: receivedAtMs }) },
    { title: 'Size', kind: 'number', cell: ({ size }) => formatBytes(size) },
    { title: 'Actions', kind: 'actions', cell: ({ mailId }) => may('trace') && itemLink('trace', mailId, 'Timeline') },
  ];
  return h(
    Card,
    {
      title: 'Inbox',
      description: 'Showing the subjects is recorded in the audit log.',
      actions: h(Button, { isSmall: true, onClick: show }, rows === null ? 'Show recent messages' : 'Refresh'),
    },
    rows &&
      table({ label: 'Recent messages', columns, rows, keyOf: ({ uid }) => uid, empty: muted('The inbox is empty.') }),
  );
}
