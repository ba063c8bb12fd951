/** The user's quarantined spam. A message is shown as plain text only, and only a button releases it. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { HeldCursor, HeldPost } from '../../../actors/edge/http/self-service/shapes.ts';
import { Button } from '../../common/button.ts';
import { confirmed, Dialog, FormDialog } from '../../common/dialog.ts';
import { CheckField } from '../../common/form.ts';
import { formatCount, formatTime, Time } from '../../common/format.ts';
import { Card, Facts, Page } from '../../common/layout.ts';
import { Empty, loaded, Notice } from '../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../common/table.ts';
import { toast } from '../../common/toast.ts';
import { useLoad } from '../../common/use-load.ts';
import { own } from '../api.ts';

const subjectOf = ({ subject }: HeldPost): string => subject || '(no subject)';
const senderOf = ({ from, sender }: HeldPost): VNode<any> =>
  h('bdi', { class: 'wraps' }, from || sender || 'No sender');

export function QuarantinePage(): VNode<any> {
  const paging = usePaging<HeldCursor>('');
  const after = paging.cursor ?? null;
  const load = useLoad(() => own('quarantine-list', { after }), [after]);
  const [shown, setShown] = useState<HeldPost | null>(null);
  const [released, setReleased] = useState<HeldPost | null>(null);
  const finish = (text: string): void => {
    toast(text);
    setShown(null);
    load.reload();
  };
  const remove = async (messages: readonly HeldPost[]): Promise<void> => {
    const count = formatCount(messages.length, 'message');
    const text = 'Only an administrator can undo this.';
    if (!(await confirmed({ title: `Delete ${count}?`, text, submitLabel: 'Delete', isDanger: true }))) return;
    await own('quarantine-delete', { ids: messages.map(({ id }) => id) });
    finish(`Deleted ${count}.`);
  };
  const actions = (row: HeldPost): VNode<any> =>
    h(
      'div',
      { class: 'row' },
      h(Button, { isSmall: true, label: `Release ${subjectOf(row)}`, onClick: () => setReleased(row) }, 'Release'),
      h(
        Button,
        { isSmall: true, kind: 'danger', label: `Delete ${subjectOf(row)}`, onClick: () => remove([row]) },
        'Delete',
      ),
    );
  const columns: Column<HeldPost>[] = [
    {
      title: 'Message',
      cell: (row) => [
        h('button', { type: 'button', class: 'held-subject', onClick: () => setShown(row) }, subjectOf(row)),
        h('div', { class: 'muted' }, senderOf(row)),
      ],
    },
    { title: 'Received', cell: ({ heldMs }) => h(Time, { at: heldMs }) },
    { title: 'Expires', cell: ({ expiresMs }) => h(Time, { at: expiresMs }) },
    { title: 'Actions', kind: 'actions', cell: actions },
  ];
  const all = load.value?.rows ?? [];
  const empty = (isOn: boolean): VNode<any> =>
    h(
      Empty,
      { title: 'Your quarantine is empty', icon: 'check' },
      isOn ? 'You get a message when there is something new.' : 'This server puts spam into your Junk folder.',
    );
  return h(
    Page,
    {
      title: 'Quarantine',
      description: 'These messages look like spam, so they were not delivered. They are deleted when they expire.',
      actions: all.length > 1 && h(Button, { onClick: () => remove(all) }, `Delete these ${all.length}`),
    },
    h(
      Card,
      null,
      loaded(load, ({ rows, next, isOn }) => [
        table({ label: 'Quarantined messages', columns, rows, keyOf: ({ id }) => id, empty: empty(isOn) }),
        pager(paging, next),
      ]),
    ),
    shown !== null &&
      released === null &&
      h(
        Dialog,
        { title: subjectOf(shown), isWide: true, onClose: () => setShown(null) },
        h(Preview, { message: shown }),
        actions(shown),
      ),
    released !== null && h(Release, { message: released, finish, onClose: () => setReleased(null) }),
  );
}

function Preview({ message }: { readonly message: HeldPost }): VNode<any> {
  const load = useLoad(() => own('quarantine-show', { id: message.id }), [message.id]);
  // It takes the first focus, which would otherwise go to a button.
  return h(
    'div',
    { class: 'stack', tabIndex: 0, role: 'group', 'aria-label': 'Preview' },
    h(Notice, { tone: 'warning' }, 'This looks like spam. The sender may be forged.'),
    loaded(load, ({ text, isCut, hasHtml, attachments }) => [
      h(Facts, {
        facts: [
          ['From', senderOf(message)],
          ['Received', formatTime(message.heldMs)],
          ['Attachments', attachments.map(({ name, type }) => name || type).join(', ') || null],
        ],
      }),
      h('pre', { class: 'held-text' }, text || '(no text)'),
      isCut && h('p', { class: 'muted' }, 'The rest is not shown.'),
      hasHtml && h('p', { class: 'muted' }, 'The message has an HTML version, which can differ from this text.'),
    ]),
  );
}

interface ReleaseProps {
  readonly message: HeldPost;
  readonly finish: (text: string) => void;
  readonly onClose: () => void;
}

function Release({ message, finish, onClose }: ReleaseProps): VNode<any> {
  const [train, setTrain] = useState(true);
  const { id, isRestored } = message;
  const onSubmit = async (): Promise<void> => {
    const [decision] = (await own('quarantine-release', { ids: [id], force: isRestored, train })).decisions;
    finish(decision?.isChanged ? 'The message is released.' : `The message was already ${decision?.outcome}.`);
  };
  return h(
    FormDialog,
    { title: 'Release this message?', submitLabel: 'Release', onSubmit, onClose },
    h('p', null, 'The message from ', senderOf(message), ' goes to your inbox. Your filters apply to it.'),
    isRestored && h(Notice, { tone: 'warning' }, 'It comes from a backup, so you may already have it.'),
    h(CheckField, { label: 'Teach the spam filter that this is not spam', value: train, onChange: setTrain }),
  );
}
