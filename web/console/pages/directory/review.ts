/** The changes of LDAP and SCIM that wait for an operator, and the warnings of those that ran unattended. */
import { type ComponentChildren, h } from 'preact';
import type { Loss, Warning } from '../../../../actors/operations/directory-review/protocol.ts';
import { Button } from '../../../common/button.ts';
import { capitalized, formatCount, Time } from '../../../common/format.ts';
import { withHelpLinks } from '../../../common/help.ts';
import { Card } from '../../../common/layout.ts';
import type { Column } from '../../../common/table.ts';
import { call, useMay } from '../endpoints.ts';
import { askForm, rowButton, twoLines } from '../parts.ts';
import { changeColumns, Paged } from './run-report.ts';

const sourceNames = { ldap: 'LDAP', scim: 'SCIM', oidc: 'First sign-in' } as const;
const waitingColumns: readonly Column<Loss>[] = [
  ...changeColumns,
  { title: 'From', cell: ({ source }) => sourceNames[source] },
];

export function WaitingCard(props: {
  readonly waiting: readonly Loss[];
  readonly onChange: () => void;
}): ComponentChildren {
  const { waiting, onChange } = props;
  const may = useMay();
  if (waiting.length === 0) return null;

  const list = (label: string): ComponentChildren =>
    h(Paged<Loss>, { label, columns: waitingColumns, rows: waiting, isUntitled: true });
  const text = [
    'Only these changes are applied. No stored mail is deleted.',
    waiting.some(({ kind }) => kind === 'addresses') &&
      'Do not confirm if the directory was rebuilt with new ids: each person would get an empty mailbox.',
    waiting.some(({ needsRetry }) => needsRetry) &&
      'The identity provider must then repeat its failed requests within two days.',
  ];
  // The page keeps refreshing, so the dialog shows the list that it sends.
  const confirm = (): Promise<unknown> =>
    askForm({
      title: `Confirm ${formatCount(waiting.length, 'change')}?`,
      text: text.filter(Boolean).join(' '),
      details: list('Changes to confirm'),
      submitLabel: 'Confirm and apply',
      isDanger: true,
      fields: {},
      async submit() {
        const [problem] = (await call('directory-confirm', { ids: waiting.map(({ id }) => id) })).problems;
        onChange();
        if (problem !== undefined) throw new Error(`${problem.subject}: ${problem.what} ${capitalized(problem.fix)}`);
      },
    });
  return h(
    Card,
    {
      title: 'Changes that wait',
      description:
        'A wrong filter or attribute can look like this. If they are wrong, correct the directory, and they disappear.',
      actions: may('directory-confirm') && h(Button, { kind: 'danger', onClick: confirm }, 'Confirm'),
    },
    list('Changes that wait'),
  );
}

export function WarningsCard(props: {
  readonly notes: readonly Warning[];
  readonly takeOver: ((address: string) => unknown) | null;
  readonly onChange: () => void;
}): ComponentChildren {
  const { notes, takeOver, onChange } = props;
  const mayDismiss = useMay()('directory-dismiss');
  if (notes.length === 0) return null;

  const dismiss = async (ids: string[]): Promise<void> => {
    await call('directory-dismiss', { ids });
    onChange();
  };
  const dismissAll = (): Promise<unknown> =>
    askForm({
      title: `Dismiss ${formatCount(notes.length, 'warning')}?`,
      text: 'They leave this list, and their alert ends.',
      submitLabel: 'Dismiss',
      fields: {},
      submit: () => dismiss(notes.map(({ id }) => id)),
    });
  const columns: readonly Column<Warning>[] = [
    {
      title: 'Entry',
      cell: ({ subject, source, atMs }) => twoLines(subject, [`${sourceNames[source]}, `, h(Time, { at: atMs })]),
    },
    { title: 'Warning', cell: ({ what, fix }) => twoLines(what, withHelpLinks(capitalized(fix))) },
    {
      title: 'Actions',
      kind: 'actions',
      cell: ({ id, source, code, subject }) => [
        source === 'ldap' &&
          code === 'addressConflict' &&
          takeOver &&
          rowButton('Take over', subject, () => takeOver(subject)),
        mayDismiss && rowButton('Dismiss', subject, () => dismiss([id])),
      ],
    },
  ];
  return h(
    Card,
    {
      title: 'Warnings',
      description: 'From changes that ran without an operator.',
      actions: mayDismiss && h(Button, { onClick: dismissAll }, 'Dismiss all'),
    },
    h(Paged<Warning>, { label: 'Warnings', columns, rows: notes, isUntitled: true }),
  );
}
