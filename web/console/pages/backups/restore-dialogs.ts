/** The steps of restoring a mailbox: choose a backup, see what it would bring back, and start. */
import { h } from 'preact';
import { confirmed } from '../../../common/dialog.ts';
import { formatBytes, formatCount, formatRelative, formatTime } from '../../../common/format.ts';
import { navigate } from '../../../common/router.ts';
import { ErrorNotice } from '../../../common/states.ts';
import { toastError } from '../../../common/toast.ts';
import { type Args, call } from '../endpoints.ts';
import { addressInput, askForm, pathOf } from '../parts.ts';
import { awaitTask, type Outcome, plainError, plainWarnings } from './tasks.ts';

type Terms = Args<'backup-restore-mailbox'>;

export const recoveredFolder = {
  name: 'Recovered',
  field: {
    label: 'Put the mail into the folder “Recovered”',
    hint: 'Otherwise each message returns to the folder that it was in.',
  },
};

/** Returns null if the operator cancels. One unreachable target does not hide the backups of the other. */
async function readBackups() {
  const { targets } = await call('backup-task-list', {});
  const all = [];
  let failure: Error | null = null;
  for (const { which } of targets) {
    const outcome = await awaitTask(
      'Looking for backups',
      which,
      await call('backup-task-start', { which, kind: 'list' }),
    );
    if (outcome === null) return null;
    if (outcome.error !== null) failure = plainError(outcome.error);
    all.push(...(outcome.backups ?? []).map((backup) => ({ ...backup, which })));
  }

  if (failure !== null && all.length === 0) throw failure;
  if (failure !== null) toastError(failure);
  return all.sort((a, b) => b.atMs - a.atMs);
}

/** @throws {Error} if there is nothing to restore, so that the operator can choose another backup */
async function preview(terms: Terms): Promise<{ readonly terms: Terms; readonly outcome: Outcome } | null> {
  const outcome = await awaitTask(
    'Comparing the backup with the mailbox',
    terms.which,
    await call('backup-restore-mailbox', terms),
  );
  if (outcome === null) return null;

  const { error, summary } = outcome;
  if (error?.code === 'addressReassigned' && !terms.isSameOwner) {
    const isSameOwner = await confirmed({
      title: 'Is this the same person?',
      text: `${plainError(error).message} Continue only if the present user may read the mail of the former one.`,
      submitLabel: 'It is the same person',
      isDanger: true,
    });
    return isSameOwner ? await preview({ ...terms, isSameOwner }) : null;
  }

  if (summary !== undefined && summary.restored + summary.repaired > 0) return { terms, outcome };
  if (error !== null) throw plainError(error);
  throw new Error(
    'The mailbox already has every message of this backup, perhaps in another folder such as Trash. Try another backup.',
  );
}

function confirmRestore(terms: Terms, outcome: Outcome): Promise<unknown> {
  const { restored, repaired, restoredBytes, folders } = outcome.summary!;
  const options = folders.map((folder) => ({
    value: folder.name,
    label: `${folder.name}: ${formatCount(folder.restored, 'message')}`,
  }));
  return askForm({
    title: `Restore mail of ${terms.address}?`,
    text:
      `The backup has ${formatCount(restored + repaired, 'message')} (${formatBytes(restoredBytes)}) that the mailbox lacks. ` +
      'That includes mail that was deleted on purpose. Nothing is removed or replaced.',
    details: [
      h(
        'ul',
        null,
        options.slice(0, 8).map(({ label }) => h('li', null, label)),
      ),
      h(ErrorNotice, { error: outcome.error && plainError(outcome.error) }),
      plainWarnings(outcome),
    ],
    submitLabel: 'Restore mail',
    fields: {
      folder: {
        label: 'What to restore',
        hint: 'A folder includes its subfolders.',
        options: [{ value: '', label: 'All folders' }, ...options],
      },
      isApart: { ...recoveredFolder.field, input: { type: 'checkbox' } },
    },
    submit: ({ folder, isApart }) =>
      call('backup-restore-mailbox', {
        ...terms,
        isDryRun: false,
        folder: folder || null,
        into: isApart ? recoveredFolder.name : null,
      }),
  });
}

/** @param given empty to ask for the account */
export async function restoreMailbox(given: string): Promise<void> {
  const backups = await readBackups();
  if (backups === null) return;
  if (backups.length === 0) {
    const text = 'Mail can be restored only from a backup that was made before it was lost.';
    if (await confirmed({ title: 'There is no backup yet', text, submitLabel: 'Go to Backups' }))
      navigate(pathOf('backups'));
    return;
  }

  const options = backups.map(({ atMs, which, isIncomplete }, index) => ({
    value: String(index),
    label: `${formatTime(atMs)} (${formatRelative(atMs)}${which === 'second' ? ', second target' : ''}${isIncomplete ? ', incomplete' : ''})`,
  }));
  const found = await askForm({
    title: 'Restore from a backup',
    text: 'You will see what is missing before anything changes.',
    submitLabel: 'Show what is missing',
    fields: {
      address: { label: 'Account', value: given, input: addressInput, isShown: () => given === '' },
      backup: { label: 'Backup', value: '0', options, hint: 'Choose the last one from before the mail was lost.' },
    },
    submit({ address, backup }) {
      const { which, id: backupId } = backups[Number(backup)]!;
      return preview({
        which,
        backupId,
        address: address.trim(),
        folder: null,
        into: null,
        isDryRun: true,
        isSameOwner: false,
      });
    },
  });
  if (found !== null) await confirmRestore(found.terms, found.outcome);
}
