/** The operators of the cluster, and the roles that they can have. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { Card, Page } from '../../../common/layout.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { call, useMay } from '../endpoints.ts';
import { itemLink } from '../parts.ts';
import { addOperator, type Operator } from './operator-dialogs.ts';
import { OperatorPage, operatorFacts } from './operator-page.ts';
import { Roles } from './roles.ts';

export function OperatorsPage({ rest: [name] }: PageProps): ComponentChildren {
  return name === undefined ? h(OperatorList, null) : h(OperatorPage, { key: name, name });
}

const columns: readonly Column<Operator>[] = [
  { title: 'Name', cell: ({ name }) => itemLink('operators', name) },
  ...operatorFacts,
];

function OperatorList(): VNode<any> {
  const may = useMay();
  const load = useLoad(() => call('operator-list', {}), []);
  const empty = h(
    Empty,
    { title: 'No operators yet', icon: 'shield' },
    'Add one for each person, so that the audit log shows who did what.',
  );
  return h(
    Page,
    {
      title: 'Operators',
      description: 'The people and programs that administer this cluster.',
      actions:
        may('operator-add') &&
        h(Button, { kind: 'primary', onClick: () => addOperator().then(load.reload) }, 'Add operator'),
    },
    h(
      Card,
      null,
      loaded(load, (rows) => table({ label: 'Operators', columns, rows, keyOf: ({ id }) => id, empty })),
    ),
    may('role-list') && h(Roles, null),
  );
}
