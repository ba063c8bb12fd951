/** The posts that wait for the owners of a group. A post is shown as plain text only. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { HeldCursor, HeldDecisions, HeldPost } from '../../actors/edge/http/self-service/shapes.ts';
import { Button } from '../common/button.ts';
import { confirmed, Dialog, FormDialog } from '../common/dialog.ts';
import { TextField } from '../common/form.ts';
import { formatCount, formatTime, Time } from '../common/format.ts';
import { Card, Facts } from '../common/layout.ts';
import { Empty, loaded, Notice } from '../common/states.ts';
import { type Column, pager, table, usePaging } from '../common/table.ts';
import { toast } from '../common/toast.ts';
import { useLoad } from '../common/use-load.ts';
import { own } from './api.ts';

const reasons: Readonly<Record<string, string>> = {
  notAllowed: 'The sender may not post',
  unverified: 'The sender may be forged',
  spam: 'Looks like spam',
  automatic: 'Automatic message',
  noMembers: 'The group had no members',
  failed: 'Could not be delivered',
};

const subjectOf = ({ subject }: HeldPost): string => subject || '(no subject)';
const reasonOf = ({ reason }: HeldPost): string => reasons[reason] ?? reason;

export function HeldPosts({ group }: { readonly group: string }): VNode<any> {
  const paging = usePaging<HeldCursor>(group);
  const after = paging.cursor ?? null;
  const load = useLoad(() => own('held-list', { group, after }), [after]);
  const [shown, setShown] = useState<HeldPost | null>(null);
  const [rejected, setRejected] = useState<readonly HeldPost[] | null>(null);
  const report = ({ decisions }: HeldDecisions): void => {
    const earlier = decisions.find(({ isChanged }) => !isChanged);
    if (earlier !== undefined) toast(`A post was already ${earlier.outcome}.`);
    else
      toast(
        `${decisions[0]!.outcome === 'released' ? 'Released' : 'Rejected'} ${formatCount(decisions.length, 'post')}.`,
      );
    setShown(null);
    load.reload();
  };
  const release = async ({ id, isRestored }: HeldPost): Promise<void> => {
    const text = 'This post comes from a backup. If it was released after the backup was made, members get it twice.';
    if (isRestored && !(await confirmed({ title: 'Release a restored post?', text, submitLabel: 'Release' }))) return;
    report(await own('held-release', { group, ids: [id], force: isRestored }));
  };
  const actions = (post: HeldPost): VNode<any> =>
    h(
      'div',
      { class: 'row' },
      h(Button, { isSmall: true, label: `Release ${subjectOf(post)}`, onClick: () => release(post) }, 'Release'),
      h(
        Button,
        { isSmall: true, kind: 'danger', label: `Reject ${subjectOf(post)}`, onClick: () => setRejected([post]) },
        'Reject',
      ),
    );
  const columns: Column<HeldPost>[] = [
    {
      title: 'Post',
      cell: (post) => [
        h('button', { type: 'button', class: 'held-subject', onClick: () => setShown(post) }, subjectOf(post)),
        h('div', { class: 'muted' }, post.from || post.sender),
      ],
    },
    { title: 'Reason', cell: reasonOf },
    { title: 'Held', cell: ({ heldMs }) => h(Time, { at: heldMs }) },
    { title: 'Actions', kind: 'actions', cell: actions },
  ];
  const posts = load.value?.rows ?? [];
  const empty = h(Empty, { title: 'No held posts', icon: 'check' }, 'You get a message when a post waits for you.');
  return h(
    Card,
    {
      title: 'Held posts',
      actions: posts.length > 1 && h(Button, { onClick: () => setRejected(posts) }, `Reject these ${posts.length}`),
    },
    loaded(load, ({ rows, next }) => [
      table({ label: 'Held posts', columns, rows, keyOf: ({ id }) => id, empty }),
      pager(paging, next),
    ]),
    shown !== null &&
      h(
        Dialog,
        { title: subjectOf(shown), isWide: true, onClose: () => setShown(null) },
        h(Preview, { group, post: shown }),
        actions(shown),
      ),
    rejected !== null && h(Rejection, { group, posts: rejected, report, onClose: () => setRejected(null) }),
  );
}

function Preview({ group, post }: { readonly group: string; readonly post: HeldPost }): VNode<any> {
  const load = useLoad(() => own('held-show', { group, id: post.id }), [post.id]);
  // It takes the first focus, which would otherwise go to the button that releases the post.
  return h(
    'div',
    { class: 'stack', tabIndex: 0, role: 'group', 'aria-label': 'Preview' },
    post.verifiedSender === null && h(Notice, { tone: 'warning' }, 'The sender is not verified, and may be forged.'),
    loaded(load, ({ text, isCut, hasHtml, attachments }) => [
      h(Facts, {
        facts: [
          ['From', post.from || post.sender],
          ['Reason', reasonOf(post)],
          ['Expires', formatTime(post.expiresMs)],
          ['Attachments', attachments.map(({ name, type }) => name || type).join(', ') || null],
        ],
      }),
      h('pre', { class: 'held-text' }, text || '(no text)'),
      isCut && h('p', { class: 'muted' }, 'The rest is not shown.'),
      hasHtml && h('p', { class: 'muted' }, 'Members may see an HTML version, which can differ from this text.'),
    ]),
  );
}

interface RejectionProps {
  readonly group: string;
  readonly posts: readonly HeldPost[];
  readonly report: (answer: HeldDecisions) => void;
  readonly onClose: () => void;
}

function Rejection({ group, posts, report, onClose }: RejectionProps): VNode<any> {
  const [note, setNote] = useState('');
  const sender = posts.length === 1 ? posts[0]!.verifiedSender : null;
  const onSubmit = async (): Promise<void> =>
    report(await own('held-reject', { group, ids: posts.map(({ id }) => id), note: note.trim() || null }));
  return h(
    FormDialog,
    { title: `Reject ${formatCount(posts.length, 'post')}?`, submitLabel: 'Reject', isDanger: true, onSubmit, onClose },
    h('p', null, 'A rejected post is deleted. Only an administrator can undo this.'),
    sender !== null &&
      h(TextField, {
        label: 'Note to the sender',
        value: note,
        onChange: setNote,
        hint: `Without a note, ${sender} is not notified.`,
        input: { maxlength: 250 },
      }),
  );
}
