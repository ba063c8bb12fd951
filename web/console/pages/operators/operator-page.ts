/** One operator: its rights, sign-in and tokens. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { Badge, Card, Facts, Page } from '../../../common/layout.ts';
import { Link, navigate } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import type { Column } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { call, useMay } from '../endpoints.ts';
import { muted, pathOf } from '../parts.ts';
import { SignInCard } from '../sign-in-card.ts';
import { changeRights, disableOperator, type Operator, removeOperator, resetPassword } from './operator-dialogs.ts';
import { Tokens } from './tokens.ts';

export const operatorFacts: readonly Column<Operator>[] = [
  { title: 'Roles', cell: ({ roles }) => roles.join(', ') },
  { title: 'Domains', cell: ({ domains }) => domains?.join(', ') ?? muted('All') },
  {
    title: 'Signs in with',
    cell: ({ source, hasPassword }) =>
      source === 'oidc' ? 'Single sign-on' : hasPassword ? 'Password' : 'Tokens only',
  },
  {
    title: 'Status',
    cell: ({ enabled }) => h(Badge, { tone: enabled ? 'good' : 'warning' }, enabled ? 'Active' : 'Disabled'),
  },
];

function Actions({
  operator,
  reload,
}: {
  readonly operator: Operator;
  readonly reload: () => void;
}): ComponentChildren {
  const may = useMay();
  const { name, enabled, source } = operator;
  const toggle = () =>
    (enabled ? disableOperator(operator) : call('operator-set', { name, enabled: true })).then(reload);
  const remove = async (): Promise<void> => {
    if ((await removeOperator(operator)) === null) return;
    toast(`Removed ${name}.`);
    navigate(pathOf('operators'));
  };
  // The identity provider decides the roles and checks the password of its operators.
  const isEditable = may('operator-set') && source === 'local';
  return [
    isEditable && h(Button, { onClick: () => changeRights(operator).then(reload) }, 'Change roles'),
    isEditable && h(Button, { onClick: () => resetPassword(operator).then(reload) }, 'Reset password'),
    may('operator-set') && h(Button, { onClick: toggle }, enabled ? 'Disable' : 'Enable'),
    may('operator-remove') && h(Button, { kind: 'danger', onClick: remove }, 'Remove'),
  ];
}

export function OperatorPage({ name }: { readonly name: string }): VNode<any> {
  const may = useMay();
  const load = useLoad(async () => (await call('operator-list', {})).find((each) => each.name === name) ?? null, []);
  const activity = may('audit')
    ? h(Link, { href: `${pathOf('audit')}?actor=${encodeURIComponent(name)}` }, 'Show in the audit log')
    : null;
  const cards = (operator: Operator) => [
    h(
      Card,
      { title: 'Operator' },
      h(Facts, {
        facts: [...operatorFacts.map(({ title, cell }) => [title, cell(operator)] as const), ['Activity', activity]],
      }),
    ),
    h(SignInCard, { name, version: operator }),
    may('operator-token-list') && h(Tokens, { name }),
  ];
  return h(
    Page,
    {
      title: name,
      description: h(Link, { href: pathOf('operators') }, 'All operators'),
      actions: load.value && h(Actions, { operator: load.value, reload: load.reload }),
    },
    loaded(load, (operator) =>
      operator === null
        ? h(Card, null, h(Empty, { title: 'There is no such operator', icon: 'shield' }))
        : cards(operator),
    ),
  );
}
