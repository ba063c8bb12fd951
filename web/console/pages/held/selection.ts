/** Selects several held messages, decides on them, and shows the result for each. One failure does not stop the others. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../../../common/api.ts';
import { Button } from '../../../common/button.ts';
import { Dialog, showDialog } from '../../../common/dialog.ts';
import { CheckField } from '../../../common/form.ts';
import { formatCount } from '../../../common/format.ts';
import { Badge } from '../../../common/layout.ts';
import { type Column, table } from '../../../common/table.ts';
import { asError } from '../../../common/use-load.ts';
import { type Answer, call } from '../endpoints.ts';
import { askForm, twoLines } from '../parts.ts';
import { recipientsOf, type Row, senderOf } from './held-message.ts';

export interface Selection<Item> {
  /** Only rows that are shown, so that no decision reaches a message that a filter hides. */
  readonly chosen: readonly Item[];
  readonly cell: (item: Item, name: string, content: ComponentChildren) => VNode<any>;
  readonly bar: (actions: Readonly<Record<string, () => Promise<unknown>>>) => ComponentChildren;
}

export function useSelection<Item>(items: readonly Item[], keyOf: (item: Item) => string): Selection<Item> {
  const [keys, setKeys] = useState<readonly string[]>([]);
  const chosen = items.filter((item) => keys.includes(keyOf(item)));
  if (chosen.length < keys.length) setKeys(chosen.map(keyOf));

  return {
    chosen,
    cell(item, name, content) {
      const key = keyOf(item);
      const checked = keys.includes(key);
      const onChange = (): void => setKeys(checked ? keys.filter((each) => each !== key) : [...keys, key]);
      return h(
        'div',
        { class: 'check' },
        h('input', { type: 'checkbox', 'aria-label': `Select ${name}`, checked, onChange }),
        h('div', null, content),
      );
    },
    bar: (actions) =>
      items.length > 0 &&
      h(
        'div',
        { class: 'row' },
        h(CheckField, {
          label: 'Select all shown',
          value: chosen.length === items.length,
          onChange: (isOn) => setKeys(isOn ? items.map(keyOf) : []),
        }),
        Object.entries(actions).map(
          ([verb, onClick]) =>
            chosen.length > 0 && h(Button, { isSmall: true, onClick }, `${verb} ${chosen.length} selected`),
        ),
      ),
  };
}

interface Result {
  readonly from: string;
  readonly subject: string | null;
  readonly to: string;
  /** Null if the message was changed. */
  readonly problem: string | null;
}

/** @param done such as `Released` */
export function showResults(
  done: string,
  results: readonly Result[],
  actions?: (close: () => void) => ComponentChildren,
): Promise<void> {
  const failed = results.filter(({ problem }) => problem !== null);
  const rows = [...failed, ...results.filter(({ problem }) => problem === null)];
  const title = `${done} ${rows.length - failed.length} of ${formatCount(rows.length, 'message')}`;
  const columns: readonly Column<Result>[] = [
    {
      title: 'Message',
      cell: ({ from, subject }) =>
        twoLines(h('bdi', { class: 'wraps' }, from), subject && h('bdi', { class: 'wraps' }, subject)),
    },
    { title: 'To', cell: ({ to }) => h('span', { class: 'wraps' }, to) },
    {
      title: 'Result',
      cell: ({ problem }) =>
        problem === null
          ? h(Badge, { tone: 'good' }, done)
          : twoLines(h(Badge, { tone: 'warning' }, 'Skipped'), problem),
    },
  ];
  return showDialog((close) => {
    const onClose = (): void => close();
    return h(
      Dialog,
      { title, isWide: true, onClose },
      table({ label: 'Results', columns, rows, keyOf: (row) => rows.indexOf(row), empty: null }),
      h(
        'div',
        { class: 'row form-actions' },
        h(Button, { kind: 'primary', onClick: onClose }, 'Done'),
        actions?.(onClose),
      ),
    );
  });
}

const refusals: Readonly<Record<string, string>> = {
  heldMailInfected: 'It has a virus. If that is a false alarm, use Release in its row.',
  heldMailRestored: 'It comes from a backup, and may have been delivered. Use Release in its row.',
  heldGroupRemoved: 'Its group has been removed.',
  heldOwnerRemoved: 'Its group or account has been removed.',
  heldRecipientRemoved:
    'Its group is empty, its recipients have been removed, or a rule or a block keeps it from them.',
  noSuchHeldMessage: 'It is no longer held.',
  notAllowed: 'Your role does not allow this. Ask an operator of the whole server.',
};

const problemOf = (error: unknown): string =>
  (error instanceof ApiError ? refusals[error.code] : undefined) ?? asError(error).message;

const problemsOf = ({ decisions }: Answer<'held-reject'>): Result['problem'][] =>
  decisions.map(({ isChanged, outcome }) => (isChanged ? null : `It was already ${outcome}.`));

async function oneByOne(
  ids: readonly string[],
  decide: (ids: string[]) => Promise<Result['problem'][]>,
): Promise<Result['problem'][]> {
  const problems: Result['problem'][] = [];
  for (const id of ids) problems.push(...(await decide([id]).catch((error: unknown) => [problemOf(error)])));
  return problems;
}

const rejectAll = (ids: string[]) => call('held-reject', { ids }).then(problemsOf);

const decisions = {
  Release: {
    done: 'Released',
    text: 'They are delivered to their recipients. A message with a virus or from a backup stays held.',
    run: (all: string[], train: boolean) =>
      oneByOne(all, (ids) => call('held-release', { ids, train }).then(problemsOf)),
  },
  Reject: {
    done: 'Rejected',
    text: 'They are not delivered. Senders on this server may be notified. "Show deleted mail" has the messages for a while.',
    // Together, so that the server sees the size of the deletion and reports a large one.
    run: (all: string[]) => rejectAll(all).catch(() => oneByOne(all, rejectAll)),
  },
  Undelete: {
    done: 'Undeleted',
    text: 'They wait for a decision again.',
    run: (all: string[]) =>
      oneByOne(all, async (ids) => [
        (await call('held-undelete', { ids })).changed.length > 0 ? null : 'It is no longer among the deleted mail.',
      ]),
  },
};

export async function decideSelected(
  verb: keyof typeof decisions,
  chosen: readonly Row[],
  reload: () => void,
): Promise<void> {
  const { done, text, run } = decisions[verb];
  // The oldest goes first, so that a reply does not arrive before its question.
  const rows = chosen.toReversed();
  const label = `${verb} ${formatCount(rows.length, 'message')}`;
  const problems = await askForm({
    title: `${label}?`,
    text,
    submitLabel: label,
    isDanger: verb === 'Reject',
    fields: {
      train: {
        label: 'Teach the spam filter that these are not spam',
        input: { type: 'checkbox' },
        isShown: () => verb === 'Release' && rows.some(({ reason }) => reason === 'spam'),
      },
    },
    submit: ({ train }) =>
      run(
        rows.map(({ id }) => id),
        train !== '',
      ).finally(reload),
  });
  if (problems === null) return;

  await showResults(
    done,
    rows.map((row, at) => ({
      from: senderOf(row),
      subject: row.subject,
      to: recipientsOf(row),
      problem: problems[at] ?? null,
    })),
  );
}
