/** The dialogs that end one item of an account, secure the account or offboard it. Each shows its effect first. */
import { type ComponentChildren, h, type VNode } from 'preact';
import type { Item } from '../../../../actors/admin/life-cycle/holding.ts';
import type { LifeCycleAnswer } from '../../../../actors/admin/life-cycle/shapes.ts';
import type { ListedHolding } from '../../../../actors/admin/life-cycle/walk.ts';
import { Button, Copyable } from '../../../common/button.ts';
import { Dialog, showDialog } from '../../../common/dialog.ts';
import { Facts } from '../../../common/layout.ts';
import { Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { call } from '../endpoints.ts';
import { askForm, muted, orNull, twoLines } from '../parts.ts';
import { mustChangeField } from './account-dialogs.ts';

interface Row {
  readonly kind: string;
  readonly id: string;
  readonly title: string;
  readonly label: string;
}

export async function endItem(
  address: string,
  { kind, title }: ListedHolding,
  { id, label, ending }: Item,
  verb: string,
): Promise<void> {
  const facts = [
    [title, h('bdi', null, label)],
    ['Effect', ending?.effect],
    ['To undo', ending && undoView(ending.undo)],
  ] as const;
  await askForm({
    title: `Change ${address}?`,
    details: h(Facts, { facts }),
    submitLabel: verb,
    isDanger: true,
    fields: {},
    submit: () => call('account-end', { address, kind, id }),
  });
}

export async function secureAccount(address: string): Promise<void> {
  // The result has the only copy of the password, so it is also shown if the dialog is closed during the request.
  const requests: Promise<LifeCycleAnswer | null>[] = [];
  await askForm({
    title: `Secure ${address}?`,
    text: 'This ends all that an intruder could have set up. It deletes no mail or script.',
    details: report(await call('account-secure', { address, dryRun: true })),
    submitLabel: 'Secure account',
    isDanger: true,
    isWide: true,
    fields: { mustChange: mustChangeField },
    submit({ mustChange }) {
      const request = call('account-secure', { address, mustChange: mustChange !== '' });
      requests.push(request.catch(() => null));
      return request;
    },
  });
  const answer = (await requests.at(-1)) ?? null;
  if (answer !== null) await showResult('secured', answer);
}

export async function offboardAccount(address: string, mayHandOver: boolean): Promise<void> {
  const preview = await askForm({
    title: `Offboard ${address}`,
    text: 'This secures and disables the account, and takes it off lists. Its mail is kept.',
    submitLabel: 'Preview',
    fields: {
      handTo: {
        label: 'Hand the mail to',
        hint: mayHandOver
          ? 'Optional. This colleague gets the new mail and can read the old.'
          : 'This needs the permission mail.read.',
        input: { disabled: !mayHandOver, autocomplete: 'off', autocapitalize: 'off', inputMode: 'email' },
      },
      reply: { label: 'Automatic reply', hint: 'Optional. Senders get this text.', input: { rows: 3 } },
    },
    async submit({ handTo, reply }) {
      const args = { address, handTo: orNull(handTo), reply: orNull(reply) };
      return { args, plan: await call('account-offboard', { ...args, dryRun: true }) };
    },
  });
  if (preview === null) return;
  const answer = await askForm({
    title: `Offboard ${address}?`,
    details: report(preview.plan),
    submitLabel: 'Offboard account',
    isDanger: true,
    isWide: true,
    fields: {},
    submit: () => call('account-offboard', preview.args),
  });
  if (answer !== null) await showResult('offboarded', answer);
}

function showResult(state: string, answer: LifeCycleAnswer): Promise<void> {
  const { address, password, failures } = answer;
  return showDialog((close) => {
    const onClose = (): void => close();
    return h(
      Dialog,
      { title: `${address} is ${failures.length === 0 ? '' : 'only partly '}${state}`, isWide: true, onClose },
      password !== null && [
        h('p', null, 'Copy the new password now. It is not shown again.'),
        h(Copyable, { text: password, label: 'password' }),
      ],
      report(answer),
      h('div', { class: 'row' }, h(Button, { kind: 'primary', onClick: onClose }, 'Done')),
    );
  });
}

/** Shows the plan of a dry run, or the result with the undo of each change. */
function report({ dryRun, changes, kept, failures }: LifeCycleAnswer): ComponentChildren {
  const keptItems = kept.flatMap(({ kind, title, items }) => items.map((item) => ({ ...item, kind, title })));
  const effect: Column<(typeof changes)[number]> = { title: 'Effect', cell: (change) => change.effect };
  const undo: typeof effect = { title: 'To undo', cell: (change) => undoView(change.undo) };
  return [
    failures.length > 0 &&
      h(
        Notice,
        { tone: 'bad' },
        h('strong', null, dryRun ? 'These parts could not be read.' : 'These parts failed. Run it again to finish.'),
        failures.map(({ title, problem }) => h('p', null, `${title}: ${problem}`)),
      ),
    dryRun ? section('Planned changes', changes, [effect]) : section('Changes made', changes, [effect, undo]),
    keptItems.length > 0 && section('Not changed', keptItems, [{ title: 'Reason', cell: (item) => item.keptBecause }]),
  ];
}

function section<Each extends Row>(label: string, rows: readonly Each[], more: readonly Column<Each>[]): VNode<any> {
  const item: Column<Each> = { title: 'Item', cell: (row) => twoLines(row.title, h('bdi', null, row.label)) };
  const keyOf = (row: Each): string => `${row.kind} ${row.id} ${row.label}`;
  return h(
    'div',
    { class: 'stack holdings' },
    h('h3', null, label),
    table({ label, columns: [item, ...more], rows, keyOf, empty: muted('None') }),
  );
}

/** An undo is a sentence, a command, or a sentence that ends in a command. */
function undoView(undo: string): ComponentChildren {
  const start = undo.indexOf('ringpost ');
  return start < 0 ? undo : [undo.slice(0, start), h('code', null, undo.slice(start))];
}
