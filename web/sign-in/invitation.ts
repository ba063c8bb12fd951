/** The page behind an invitation: the new user chooses a password, and is then shown the ways to read mail. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Form, TextField } from '../common/form.ts';
import { hasWebmail } from '../common/shell.ts';
import { loaded } from '../common/states.ts';
import { useLoad } from '../common/use-load.ts';
import { authPost } from './auth-client.ts';
import { Panel } from './sign-in-page.ts';

export function InvitationPage({ token }: { readonly token: string }): VNode<any> {
  const load = useLoad(() => authPost('account', 'invitation', { token }), []);
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const [isDone, setDone] = useState(false);
  if (isDone) {
    return h(
      Panel,
      { title: 'Your account is ready' },
      h('p', { class: 'muted wraps' }, `You are signed in as ${load.value?.name}.`),
      hasWebmail && h('a', { class: 'button primary', href: '/mail' }, 'Open the webmail'),
      h('a', { class: 'button', href: '/account/clients' }, 'Set up a phone or a mail client'),
      h('a', { class: 'button', href: '/account/security' }, 'Add a second factor'),
    );
  }
  const onSubmit = async (): Promise<void> => {
    if (password !== repeated) throw new Error('The two passwords differ. Type them again.');
    await authPost('account', 'invitation/accept', { token, password });
    history.replaceState(null, '', '/account');
    setDone(true);
  };
  const input = { type: 'password', required: true, autocomplete: 'new-password' };
  return h(
    Panel,
    { title: 'Choose your password', footer: h('a', { href: '/account' }, 'Already have a password? Sign in') },
    loaded(load, ({ name }) =>
      h(
        Form,
        { submitLabel: 'Set password', onSubmit },
        h(TextField, {
          label: 'Email address',
          value: name,
          onChange() {},
          input: { readOnly: true, autocomplete: 'username' },
        }),
        h(TextField, {
          label: 'Password',
          value: password,
          onChange: setPassword,
          hint: 'At least 10 characters.',
          input: { ...input, minlength: 10 },
        }),
        h(TextField, { label: 'Repeat the password', value: repeated, onChange: setRepeated, input }),
      ),
    ),
  );
}
