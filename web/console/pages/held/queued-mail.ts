/** The mail for other servers that is held in the queue. */
import { type ComponentChildren, h } from 'preact';
import { Button } from '../../../common/button.ts';
import { formatCount, Time } from '../../../common/format.ts';
import { Card } from '../../../common/layout.ts';
import { Link } from '../../../common/router.ts';
import { loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, itemLink, pathOf, rowButton, twoLines } from '../parts.ts';
import { runAction, undo, wordings } from '../queue/queue-actions.ts';
import { domainOf, type Entry, keyOf, readEntries, recipientsOf } from '../queue/queue-entries.ts';
import type { SectionProps } from './recall.ts';
import { showResults, useSelection } from './selection.ts';

const shownMax = 50;

const senderOf = ({ sender }: Entry): string => sender || 'No sender';

/** Reads only the queues that hold something. Returns more than `shownMax` entries if there are more. */
async function heldEntries(search: string): Promise<Entry[]> {
  const found: Entry[] = [];
  const read = new Set<string>();
  let after: string | null = null;
  do {
    const page: Answer<'queue-domains'> = await call('queue-domains', { after });
    for (const summary of page.domains) {
      const domain = domainOf(summary.domain);
      if (summary.byState.held === 0 || read.has(domain)) continue;
      read.add(domain);

      const filter = {
        domain,
        search,
        state: 'held',
        dropped: false,
        id: null,
        sender: null,
        olderThanMs: null,
      } as const;
      found.push(...(await readEntries(filter, shownMax + 1)).entries);
      if (found.length > shownMax) return found;
    }
    after = page.next;
  } while (after !== null);
  return found;
}

async function changeSelected(action: 'release' | 'drop', chosen: readonly Entry[], reload: () => void): Promise<void> {
  const { verb, done, effect } = wordings[action];
  const label = `${verb} ${formatCount(chosen.length, 'message')}`;
  const entries = chosen.map(({ domain, itemId }) => ({ domain, itemId }));
  const answer = await askForm({
    title: `${label}?`,
    text: effect,
    submitLabel: label,
    isDanger: action === 'drop',
    fields: {},
    submit: () => call('queue-change', { action, entries }).finally(reload),
  });
  if (answer === null) return;

  const changed = new Set(answer.changed.map(keyOf));
  const results = chosen.map((entry) => ({
    from: senderOf(entry),
    subject: null,
    to: recipientsOf(entry),
    problem: changed.has(keyOf(entry)) ? null : 'It is no longer held, or it also belongs to another domain.',
  }));
  await showResults(
    done,
    results,
    (close) =>
      action === 'drop' && h(Button, { onClick: () => undo('undrop', answer.changed, reload).then(close) }, 'Undo'),
  );
}

export function QueuedMail({ search, revision, onChanged }: SectionProps): ComponentChildren {
  const may = useMay();
  const mayChange = may('queue-change');
  const load = useLoad(() => heldEntries(search), [search, revision]);
  const rows = load.value?.slice(0, shownMax) ?? [];
  const selection = useSelection(rows, keyOf);

  const nameOf = (entry: Entry): string => `message to ${recipientsOf(entry)}`;
  const columns: readonly Column<Entry>[] = [
    {
      title: 'From',
      cell: (entry) => (mayChange ? selection.cell(entry, nameOf(entry), senderOf(entry)) : senderOf(entry)),
    },
    {
      title: 'To',
      cell: (entry) =>
        twoLines(
          may('trace') ? itemLink('trace', entry.mailId, recipientsOf(entry)) : recipientsOf(entry),
          entry.lastReply,
        ),
    },
    { title: 'Queued', cell: ({ enqueuedAtMs }) => h(Time, { at: enqueuedAtMs }) },
    {
      title: 'Actions',
      kind: 'actions',
      cell: (entry) =>
        mayChange && [
          rowButton('Release', nameOf(entry), () => changeSelected('release', [entry], onChanged)),
          rowButton('Drop', nameOf(entry), () => runAction('drop', [entry], onChanged), 'danger'),
        ],
    },
  ];
  return loaded(
    load,
    ({ length }) =>
      length > 0 &&
      h(
        Card,
        { title: 'Held in the queue', description: 'Mail for other servers. It does not expire while it is held.' },
        mayChange &&
          selection.bar({
            Release: () => changeSelected('release', selection.chosen, onChanged),
            Drop: () => changeSelected('drop', selection.chosen, onChanged),
          }),
        table({ label: 'Held in the queue', columns, rows, keyOf, empty: null }),
        length > shownMax &&
          h(Link, { href: `${pathOf('queue')}?state=held` }, `These are the first ${shownMax}. Show all in the queue`),
      ),
  );
}
