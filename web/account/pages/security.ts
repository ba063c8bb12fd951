/** The password, second factors and sessions of the account. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../../common/button.ts';
import { FormDialog } from '../../common/dialog.ts';
import { TextField } from '../../common/form.ts';
import { Card, Page } from '../../common/layout.ts';
import { Link } from '../../common/router.ts';
import { toast } from '../../common/toast.ts';
import { authGet } from '../../sign-in/auth-client.ts';
import { SecondFactors, Sessions } from '../../sign-in/security.ts';
import { useSession } from '../../sign-in/session.ts';
import { own } from '../api.ts';

export function SecurityPage(): VNode<any> {
  const [isChanging, setChanging] = useState(false);
  const appPassword = h(Link, { href: '/account/app-passwords' }, 'app password');
  return h(
    Page,
    { title: 'Your sign-in', description: `Signed in as ${useSession().state.name}.` },
    h(Card, {
      title: 'Password',
      description: 'A new password signs out your other browsers. App passwords keep working.',
      actions: h(Button, { onClick: () => setChanging(true) }, 'Change password'),
    }),
    h(SecondFactors, {
      description: [
        'With a second factor, your password stops working in mail clients. Each then needs an ',
        appPassword,
        '.',
      ],
    }),
    h(Sessions, null),
    isChanging && h(PasswordDialog, { onClose: () => setChanging(false) }),
  );
}

function PasswordDialog({ onClose }: { readonly onClose: () => void }): VNode<any> {
  const { state, update } = useSession();
  const [current, setCurrent] = useState('');
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const onSubmit = async (): Promise<void> => {
    if (password !== repeated) throw new Error('The two new passwords differ. Type them again.');
    await own('password-change', { current, password });
    toast('Your password is changed.');
    update(await authGet('account', 'session'));
  };
  const input = { type: 'password', required: true, autocomplete: 'new-password' };
  return h(
    FormDialog,
    { title: 'Change password', submitLabel: 'Change password', onSubmit, onClose },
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
