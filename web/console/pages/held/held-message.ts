/** One held post or quarantined message: its cells, a preview as plain text, and the decisions on it. No attachment can be opened. */
import { type ComponentChildren, h } from 'preact';
import { Button } from '../../../common/button.ts';
import { confirmed, Dialog, showDialog } from '../../../common/dialog.ts';
import { formatBytes, formatCount } from '../../../common/format.ts';
import { Badge, Facts } from '../../../common/layout.ts';
import { Notice } from '../../../common/states.ts';
import { toast } from '../../../common/toast.ts';
import { type Answer, call } from '../endpoints.ts';
import { askForm, muted, orNull, rowButton } from '../parts.ts';

export type Row = Answer<'held-list'>['rows'][number];

const recipientsShownMax = 3;

const reasons: Readonly<Partial<Record<Row['reason'], string>>> = {
  notAllowed: 'The sender may not post',
  unverified: 'The sender is not verified',
  spam: 'It looks like spam',
  automatic: 'It is an automatic message',
  noMembers: 'The group had no members',
  failed: 'It could not be sent to the members',
};

export const senderOf = ({ from, sender }: Row): string => from || sender || 'No sender';

/** The name in a From field is free text, so a verified address that differs from the field is shown too. */
export function senderCell(row: Row): ComponentChildren {
  const { verifiedSender } = row;
  const shown = senderOf(row);
  const isSame = shown.toLowerCase().replace(/^.*<|>$/g, '') === verifiedSender;
  const note =
    verifiedSender === null
      ? // The quarantine does not record whether an outside sender was authenticated.
        row.quarantine === undefined && h(Badge, { tone: 'warning' }, 'Not verified')
      : !isSame && muted(`sent by ${verifiedSender}`);
  return [h('bdi', { class: 'wraps' }, shown), ' ', note];
}

export function causeOf({ quarantine, reason }: Row): ComponentChildren {
  const cause = quarantine?.cause;
  if (cause === undefined) return [h(Badge, null, 'Post'), ' ', muted(reasons[reason])];
  if (cause.reason === 'spam') return [h(Badge, null, 'Spam'), ' ', muted(`score ${cause.score}`)];
  if (cause.reason === 'virus') return [h(Badge, { tone: 'bad' }, 'Virus'), ' ', muted(cause.virus)];
  if (cause.reason === 'undeliverable') return h(Badge, { tone: 'warning' }, 'Undeliverable');
  return [h(Badge, { tone: 'info' }, 'Rule'), ' ', muted(cause.rule.name)];
}

export function recipientsOf({ quarantine, address }: Row): string {
  if (quarantine?.isOutbound !== true) return address;
  const more = quarantine.recipientCount - recipientsShownMax;
  return (
    quarantine.recipients.slice(0, recipientsShownMax).join(', ') +
    (more > 0 ? ` and ${formatCount(more, 'other')}` : '')
  );
}

/** An owner or another operator may have decided first. */
export function report({ decisions, notes = [] }: Answer<'held-release'>): void {
  for (const { outcome, isChanged, isSenderNotified } of decisions) {
    if (isChanged) toast(`The message is ${outcome}.${isSenderNotified ? ' The sender is notified.' : ''}`);
    else toast(`Nothing changed: the message was already ${outcome}.`, { tone: 'bad' });
  }
  for (const note of notes) toast(note, { tone: 'bad' });
}

async function releasePost({ id, isRestored }: Row): Promise<void> {
  const question = {
    title: 'Release a restored message?',
    text: 'It comes from a backup. If it was released after that backup, the members get it twice.',
    submitLabel: 'Release message',
  };
  if (!isRestored || (await confirmed(question))) report(await call('held-release', { ids: [id], force: isRestored }));
}

async function rejectPost(row: Row): Promise<void> {
  const { id, address, verifiedSender } = row;
  const unverified = verifiedSender === null ? ' The sender is not notified, because the address may be forged.' : '';
  await askForm({
    title: `Reject the message from ${senderOf(row)}?`,
    text: `It is deleted, and no member of ${address} gets it.${unverified}`,
    submitLabel: 'Reject message',
    isDanger: true,
    fields: {
      note: {
        label: 'Note to the sender',
        hint: `Optional. Without a note, ${verifiedSender ?? ''} is not notified.`,
        input: { maxLength: 250 },
        isShown: () => verifiedSender !== null,
      },
    },
    submit: ({ note }) => call('held-reject', { ids: [id], note: orNull(note) }).then(report),
  });
}

export async function release(row: Row): Promise<void> {
  if (row.quarantine === undefined) return await releasePost(row);

  const { id, reason, isRestored } = row;
  const isVirus = reason === 'virus';
  const warnings = [
    isVirus && 'The scanner found a virus in it. Release it only if you are sure that this is a false alarm.',
    isRestored && 'It comes from a backup, so it may have been delivered already.',
  ];
  await askForm({
    title: `Release the message from ${senderOf(row)}?`,
    text: [`It is delivered to ${recipientsOf(row)}.`, ...warnings].filter(Boolean).join(' '),
    submitLabel: isVirus ? 'Release despite the virus' : 'Release message',
    isDanger: isVirus,
    fields: {
      train: {
        label: 'Teach the spam filter that this is not spam',
        input: { type: 'checkbox' },
        isShown: () => reason === 'spam',
      },
    },
    submit: ({ train }) =>
      call('held-release', { ids: [id], force: isVirus || isRestored, train: train !== '' }).then(report),
  });
}

export async function reject(row: Row): Promise<void> {
  if (row.quarantine === undefined) return await rejectPost(row);

  const isNotified = row.verifiedSender !== null && !row.isRestored;
  await askForm({
    title: `Reject the message from ${senderOf(row)}?`,
    text: `It is deleted without being delivered. The sender is ${isNotified ? '' : 'not '}notified.`,
    submitLabel: 'Reject message',
    isDanger: true,
    fields: {
      note: { label: 'Note to the sender', hint: 'Optional.', input: { maxLength: 250 }, isShown: () => isNotified },
    },
    submit: ({ note }) => call('held-reject', { ids: [row.id], note: orNull(note) }).then(report),
  });
}

/** Returns the buttons of a deleted message. */
export function deletedButtons(row: Row, reload: () => void): ComponentChildren {
  const name = `message from ${senderOf(row)}`;
  const ids = [row.id];
  const undelete = async (): Promise<void> => {
    const { changed } = await call('held-undelete', { ids });
    toast(changed.length > 0 ? 'The message waits for a decision again.' : 'Nothing changed.');
  };
  const purge = async (): Promise<void> => {
    const question = {
      title: `Erase the ${name}?`,
      text: 'This cannot be undone.',
      submitLabel: 'Erase message',
      isDanger: true,
    };
    if (await confirmed(question)) await call('held-purge', { ids });
  };
  return [
    rowButton('Undelete', name, () => undelete().finally(reload)),
    rowButton('Erase', name, () => purge().finally(reload), 'danger'),
  ];
}

export async function preview(id: string, mayDecide: boolean): Promise<void> {
  const message = await call('held-show', { id });
  const { subject, attachments, text, hasHtml, isCut } = message;
  const facts = [
    ['From', senderCell(message)],
    ['Envelope sender', message.sender || null],
    ['To', recipientsOf(message)],
    ['Held because', causeOf(message)],
    ['Size', formatBytes(message.sizeBytes)],
    [
      'Attachments',
      attachments.length === 0
        ? null
        : attachments.map(({ name, type }) => h('p', null, h('bdi', null, name), ` (${type})`)),
    ],
  ] as const;
  const decide = await showDialog<typeof release | null>((close) =>
    h(
      Dialog,
      { title: subject || 'No subject', isWide: true, onClose: () => close(null) },
      h(Facts, { facts }),
      // It takes the first focus, so that Enter does not release an unread message.
      h('pre', { tabIndex: 0 }, text || muted('This message has no text.')),
      hasHtml && h(Notice, null, 'Recipients may see an HTML version, which can differ from this text.'),
      isCut && h(Notice, null, 'The message is longer than this preview.'),
      mayDecide &&
        h(
          'div',
          { class: 'row' },
          h(Button, { kind: 'primary', onClick: () => close(release) }, 'Release'),
          h(Button, { kind: 'danger', onClick: () => close(reject) }, 'Reject'),
        ),
    ),
  );
  await decide?.(message);
}
