/** The built-in roles, and the custom roles that operators compose from permissions. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { formatCount } from '../../../common/format.ts';
import { Badge, Card } from '../../../common/layout.ts';
import { loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, rowButton, twoLines, wordsOf } from '../parts.ts';

type Role = Answer<'role-list'>[number];

const risks = {
  content: 'Can expose messages.',
  secrets: 'Can expose secrets.',
  accounts: 'Can open an account, with a notice to its user.',
};

/** @param role null adds a role */
async function editRole(role: Role | null): Promise<unknown> {
  const options = (await call('permission-list', {})).map(({ name, summary, exposes }) => ({
    value: name,
    label: name,
    hint: `${summary}. ${exposes === null ? '' : risks[exposes]}`,
  }));
  return await askForm({
    title: role === null ? 'Add role' : `Edit ${role.name}`,
    submitLabel: role === null ? 'Create role' : 'Save',
    isWide: true,
    fields: {
      name: {
        label: 'Name',
        value: role?.name ?? '',
        input: { required: true, readOnly: role !== null, autocapitalize: 'off' },
      },
      description: { label: 'Description', value: role?.description ?? '' },
      permissions: { label: 'Permissions', value: role?.permissions.join(' ') ?? '', options, isMultiple: true },
    },
    submit({ name, description, permissions: chosen }) {
      const permissions = wordsOf(chosen);
      if (permissions.length === 0) throw new Error('Choose at least one permission.');
      return call(role === null ? 'role-add' : 'role-set', { name: name.trim(), description, permissions });
    },
  });
}

const removeRole = ({ name }: Role) =>
  askForm({
    title: `Remove ${name}?`,
    text: 'A role can be removed only while no operator has it.',
    submitLabel: 'Remove role',
    isDanger: true,
    fields: {},
    submit: () => call('role-remove', { name }),
  });

const permissionsCell = ({ permissions }: Role): VNode<any> =>
  h(
    'details',
    null,
    h('summary', { class: 'nowrap' }, formatCount(permissions.length, 'permission')),
    h('small', { class: 'reply' }, permissions.join(', ')),
  );

export function Roles(): VNode<any> {
  const may = useMay();
  const load = useLoad(() => call('role-list', {}), []);
  const actionsCell = (role: Role) =>
    role.isBuiltIn
      ? h(Badge, null, 'Built in')
      : [
          may('role-set') && rowButton('Edit', role.name, () => editRole(role).then(load.reload)),
          may('role-remove') && rowButton('Remove', role.name, () => removeRole(role).then(load.reload), 'danger'),
        ];
  const columns: readonly Column<Role>[] = [
    { title: 'Role', cell: ({ name, description }) => twoLines(h('strong', null, name), description) },
    { title: 'Permissions', cell: permissionsCell },
    { title: 'Actions', kind: 'actions', cell: actionsCell },
  ];
  return h(
    Card,
    {
      title: 'Roles',
      actions:
        may('role-add') && h(Button, { isSmall: true, onClick: () => editRole(null).then(load.reload) }, 'Add role'),
    },
    loaded(load, (rows) => table({ label: 'Roles', columns, rows, keyOf: ({ name }) => name, empty: null })),
  );
}
