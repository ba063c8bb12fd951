/** The tokens with which an operator calls the remote admin API. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { Time } from '../../../common/format.ts';
import { Badge, Card } from '../../../common/layout.ts';
import { loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, muted, rowButton, showSecret, twoLines, wordsOf } from '../parts.ts';

type Token = Answer<'operator-token-list'>[number];

const dayMs = 86_400_000;
const lifetimes = [
  ...['1', '30', '90', '365'].map((days) => ({ value: days, label: days === '1' ? 'In 1 day' : `In ${days} days` })),
  { value: 'never', label: 'Never' },
];

async function createToken(name: string): Promise<void> {
  const created = await askForm({
    title: `New token for ${name}`,
    submitLabel: 'Create token',
    fields: {
      label: { label: 'Label', hint: 'What the token is used for.', input: { required: true, maxLength: 200 } },
      scopes: {
        label: 'Scopes',
        hint: 'Permissions or roles, separated by commas. If empty, the token has all rights of the operator.',
      },
      days: { label: 'Expires', value: '90', options: lifetimes },
    },
    submit: ({ label, scopes, days }) =>
      call('operator-token-create', {
        name,
        label,
        scopes: wordsOf(scopes).length === 0 ? null : wordsOf(scopes),
        expiresInMs: days === 'never' ? null : Number(days) * dayMs,
      }),
  });
  if (created !== null) await showSecret(`Token of ${name}`, 'token', created.token);
}

const revokeToken = (name: string, { id, label }: Token) =>
  askForm({
    title: `Revoke ${label || id}?`,
    text: 'The token stops working at once.',
    submitLabel: 'Revoke token',
    isDanger: true,
    fields: {},
    submit: () => call('operator-token-revoke', { name, id }),
  });

function expiryCell({ isExpired, expiresAtMs }: Token) {
  if (isExpired) return h(Badge, null, 'Expired');
  return expiresAtMs === null ? 'Never' : h(Time, { at: expiresAtMs });
}

export function Tokens({ name }: { readonly name: string }): VNode<any> {
  const may = useMay();
  const load = useLoad(() => call('operator-token-list', { name }), []);
  const columns: Column<Token>[] = [
    { title: 'Token', cell: ({ label, id }) => twoLines(label || muted('No label'), id) },
    { title: 'Scopes', cell: ({ scopes }) => scopes?.join(', ') ?? muted('All rights') },
    { title: 'Created', cell: ({ createdAtMs }) => h(Time, { at: createdAtMs }) },
    { title: 'Expires', cell: expiryCell },
  ];
  if (may('operator-token-revoke')) {
    const cell = (token: Token) =>
      rowButton('Revoke', token.label || token.id, () => revokeToken(name, token).then(load.reload), 'danger');
    columns.push({ title: 'Actions', kind: 'actions', cell });
  }
  return h(
    Card,
    {
      title: 'Tokens',
      description: 'For the remote admin API and the command line with --url.',
      actions:
        may('operator-token-create') &&
        h(Button, { isSmall: true, onClick: () => createToken(name).then(load.reload) }, 'New token'),
    },
    loaded(load, (rows) =>
      table({ label: 'Tokens', columns, rows, keyOf: ({ id }) => id, empty: muted('This operator has no tokens.') }),
    ),
  );
}
