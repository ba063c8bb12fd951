/** Runs queue actions: one entry at once, many after a preview. Hold and drop offer an undo of exactly what they changed. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { FormDialog, showDialog } from '../../../common/dialog.ts';
import { formatCount, formatNumber } from '../../../common/format.ts';
import { Notice } from '../../../common/states.ts';
import { table } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { muted } from '../parts.ts';
import {
  type Action,
  applies,
  type Changed,
  changeEntries,
  domainOf,
  type Entry,
  type Filter,
  readEntries,
} from './queue-entries.ts';

interface Wording {
  readonly verb: string;
  readonly done: string;
  readonly effect: string;
  readonly undoneBy?: Action;
}

export const wordings: Readonly<Record<Action, Wording>> = {
  retry: { verb: 'Retry', done: 'Retrying', effect: 'Delivery is attempted now. This cannot be undone.' },
  hold: {
    verb: 'Hold',
    done: 'Held',
    effect: 'Held messages are not sent and do not expire until you release them.',
    undoneBy: 'release',
  },
  release: { verb: 'Release', done: 'Released', effect: 'Delivery is attempted now. This cannot be undone.' },
  drop: {
    verb: 'Drop',
    done: 'Dropped',
    effect: 'Dropped messages are neither delivered nor bounced. You can restore them for one day.',
    undoneBy: 'undrop',
  },
  undrop: {
    verb: 'Restore',
    done: 'Restored',
    effect: 'Delivery is attempted now, even for messages that were held before.',
  },
};

/** Bounds the memory of the page and the duration of one action. */
const bulkMax = 10_000;
const groupsShown = 8;

export async function undo(action: Action, changed: Changed, reload: () => void): Promise<void> {
  const entries = changed.map(({ wasHeld, ...entry }) => ({ ...entry, staysHeld: wasHeld }));
  let count = 0;
  await changeEntries(action, entries, (batch) => (count += batch.length)).finally(reload);
  toast(`Undone for ${formatCount(count, 'message')}.`);
}

export async function runAction(
  action: Action,
  entries: readonly Entry[],
  reload: () => void,
  onProgress?: (count: number) => void,
): Promise<void> {
  const { done, undoneBy } = wordings[action];
  const changed: Changed = [];
  try {
    const listed = entries.map(({ domain, itemId }) => ({ domain, itemId }));
    await changeEntries(action, listed, (batch) => {
      changed.push(...batch);
      onProgress?.(changed.length);
    });
    if (changed.length === 0) toast('Nothing changed, because the queue has moved on since it was shown.');
  } finally {
    // After a failure, the batches before it can still be undone.
    const options =
      undoneBy === undefined ? {} : { action: { label: 'Undo', run: () => undo(undoneBy, changed, reload) } };
    if (changed.length > 0) toast(`${done} ${formatCount(changed.length, 'message')}.`, options);
    reload();
  }
}

export async function previewAction(action: Action, filter: Filter, reload: () => void): Promise<void> {
  const { entries, next } = await readEntries(filter, bulkMax, undefined, (entry) => applies(action, entry));
  if (entries.length === 0)
    return void toast(`There is nothing to ${wordings[action].verb.toLowerCase()} with this filter.`);
  await showDialog((close) => h(Preview, { action, entries, hasMore: next !== null, reload, onClose: () => close() }));
}

interface PreviewProps {
  readonly action: Action;
  readonly entries: readonly Entry[];
  readonly hasMore: boolean;
  readonly reload: () => void;
  readonly onClose: () => void;
}

function Preview({ action, entries, hasMore, reload, onClose }: PreviewProps): VNode<any> {
  const [progress, setProgress] = useState<number | null>(null);
  const { verb, effect } = wordings[action];
  const label = `${verb} ${formatCount(entries.length, 'message')}`;
  const groups = [...Map.groupBy(entries, ({ sender, domain }) => `${sender} ${domainOf(domain)}`).values()];
  const rows = groups.sort((a, b) => b.length - a.length).slice(0, groupsShown);
  const others = entries.length - rows.flat().length;
  const inDoubt = action === 'retry' ? entries.filter(({ state }) => state === 'inDoubt').length : 0;
  return h(
    FormDialog,
    {
      title: `${label}?`,
      submitLabel: label,
      isDanger: action === 'drop',
      isWide: true,
      onClose,
      onSubmit: () => runAction(action, entries, reload, setProgress),
    },
    h('p', null, effect),
    table({
      label: 'Affected messages',
      columns: [
        { title: 'Sender', cell: ([first]) => first?.sender || muted('No sender') },
        { title: 'Destination', cell: ([first]) => domainOf(first?.domain ?? '') },
        { title: 'Messages', kind: 'number', cell: (group) => formatNumber(group.length) },
      ],
      rows,
      keyOf: (group) => rows.indexOf(group),
      empty: null,
    }),
    others > 0 && muted(`And ${formatCount(others, 'message')} of other senders or destinations.`),
    inDoubt > 0 &&
      h(Notice, { tone: 'warning' }, `${formatCount(inDoubt, 'message')} in doubt may be delivered twice.`),
    hasMore &&
      h(Notice, null, `More messages match. Repeat the action for those after the first ${formatNumber(bulkMax)}.`),
    progress !== null && h('progress', { 'aria-label': 'Progress', value: progress, max: entries.length }),
  );
}
