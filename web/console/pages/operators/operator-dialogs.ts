/** The dialogs that add, change and remove operators. Each resolves to null if the operator cancels. */
import { toast } from '../../../common/toast.ts';
import { type Answer, call } from '../endpoints.ts';
import { askForm, showSecret, wordsOf } from '../parts.ts';

export type Operator = Answer<'operator-list'>[number];

async function rightsFields(operator: Operator | null) {
  const options = (await call('role-list', {})).map(({ name, description }) => ({
    value: name,
    label: name,
    hint: description,
  }));
  return {
    roles: { label: 'Roles', value: operator?.roles.join(' ') ?? '', options, isMultiple: true },
    domains: {
      label: 'Limit to domains',
      value: operator?.domains?.join(', ') ?? '',
      hint: 'Separated by commas. Required for domain-admin. If empty, the roles apply to all domains.',
    },
  };
}

function rightsOf(values: { readonly roles: string; readonly domains: string }) {
  const [roles, domains] = [wordsOf(values.roles), wordsOf(values.domains)];
  if (roles.length === 0) throw new Error('Choose at least one role.');
  return { roles, domains: domains.length === 0 ? null : domains };
}

async function report(changed: Answer<'operator-set'> | null, verb: string): Promise<void> {
  if (changed === null) return;
  const { name, password, unhostedDomains } = changed;
  if (password !== null) await showSecret(`Password of ${name}`, 'password', password);
  if (unhostedDomains.length === 0) toast(`${verb} ${name}.`);
  else toast(`${verb} ${name}, but this server does not host ${unhostedDomains.join(', ')}.`, { tone: 'bad' });
}

const passwordField = {
  label: 'Password',
  hint: 'Leave it empty to generate one.',
  input: { type: 'password', autocomplete: 'new-password' },
};

export async function addOperator(): Promise<void> {
  const added = await askForm({
    title: 'Add operator',
    text: 'The operator sets up a second factor at the first sign-in.',
    submitLabel: 'Create operator',
    fields: {
      name: {
        label: 'Name',
        hint: 'Used to sign in, such as ann or ann@example.org. No spaces.',
        input: { required: true, autocomplete: 'off', autocapitalize: 'off' },
      },
      ...(await rightsFields(null)),
      password: passwordField,
    },
    submit: (values) =>
      call('operator-add', { name: values.name.trim(), password: values.password || null, ...rightsOf(values) }),
  });
  await report(added, 'Added');
}

export async function changeRights(operator: Operator): Promise<void> {
  const changed = await askForm({
    title: `Roles of ${operator.name}`,
    submitLabel: 'Save',
    fields: await rightsFields(operator),
    submit: (values) => call('operator-set', { name: operator.name, ...rightsOf(values) }),
  });
  await report(changed, 'Changed the roles of');
}

export async function resetPassword({ name }: Operator): Promise<void> {
  const changed = await askForm({
    title: `Reset the password of ${name}`,
    text: 'This ends the sessions of the operator.',
    submitLabel: 'Reset password',
    fields: { password: passwordField },
    submit: ({ password }) =>
      call('operator-set', password === '' ? { name, generatePassword: true } : { name, password }),
  });
  await report(changed, 'Changed the password of');
}

export const disableOperator = ({ name }: Operator) =>
  askForm({
    title: `Disable ${name}?`,
    text: 'The sessions of the operator end, and its tokens stop working until it is enabled again.',
    submitLabel: 'Disable operator',
    isDanger: true,
    fields: {},
    submit: () => call('operator-set', { name, enabled: false }),
  });

export const removeOperator = ({ name, source }: Operator) =>
  askForm({
    title: `Remove ${name}?`,
    text: `Its tokens, sessions and second factors are deleted, and webhooks whose URL it set are disabled. ${
      source === 'oidc'
        ? 'The next single sign-on creates it again; disable it to keep it out.'
        : 'Its audit records stay.'
    }`,
    submitLabel: 'Remove operator',
    isDanger: true,
    fields: {},
    submit: () => call('operator-remove', { name }),
  });
