/** Changes the password: in a dialog, or in place of all pages while the password must be changed. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../common/button.ts';
import { Form, TextField } from '../common/form.ts';
import { toast } from '../common/toast.ts';
import { authGet } from '../sign-in/auth-client.ts';
import { useSession } from '../sign-in/session.ts';
import { Panel } from '../sign-in/sign-in-page.ts';
import { own } from './api.ts';

export function RequiredPasswordChange(): VNode<any> {
  const { state, signOut } = useSession();
  return h(
    Panel,
    { title: 'Choose a new password', footer: h(Button, { kind: 'quiet', onClick: signOut }, 'Sign out') },
    h(
      'p',
      { class: 'muted wraps' },
      `An administrator set the password of ${state.name}. Replace it to use your mail.`,
    ),
    h(PasswordForm, { onClose: null }),
  );
}

export function PasswordForm({ onClose }: { readonly onClose: (() => void) | null }): VNode<any> {
  const { state, update } = useSession();
  const [current, setCurrent] = useState('');
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const onSubmit = async (): Promise<void> => {
    if (password !== repeated) throw new Error('The two new passwords differ. Type them again.');
    await own('password-change', { current, password });
    toast('Your password is changed.');
    update(await authGet('account', 'session'));
    onClose?.();
  };
  const input = { type: 'password', required: true, autocomplete: 'new-password' };
  return h(
    Form,
    { submitLabel: 'Change password', onSubmit, actions: onClose && h(Button, { onClick: onClose }, 'Cancel') },
    // Tells a password manager which entry to update.
    h('input', { hidden: true, autocomplete: 'username', value: state.name, readOnly: true }),
    h(TextField, {
      label: 'Current password',
      value: current,
      onChange: setCurrent,
      input: { ...input, autocomplete: 'current-password' },
    }),
    h(TextField, {
      label: 'New password',
      value: password,
      onChange: setPassword,
      hint: 'At least 10 characters.',
      input: { ...input, minlength: 10 },
    }),
    h(TextField, { label: 'Repeat the new password', value: repeated, onChange: setRepeated, input }),
  );
}
