/** The cards in which operators and mail users manage their own second factors and sessions. */
import { type ComponentChildren, h, type VNode } from 'preact';
import type { Factors, ListedSession, SignInMethod } from '../../actors/admin/sign-in/shapes.ts';
import { Button } from '../common/button.ts';
import { confirmed } from '../common/dialog.ts';
import { formatCount, formatRelative, formatTime, Time } from '../common/format.ts';
import { Icon, type IconName } from '../common/icons.ts';
import { Badge, Card } from '../common/layout.ts';
import { loaded, Notice } from '../common/states.ts';
import { type Column, table } from '../common/table.ts';
import { toast } from '../common/toast.ts';
import { useLoad } from '../common/use-load.ts';
import { authGet, authPost, canUsePasskeys } from './auth-client.ts';
import { enrolPasskey, enrolTotp, showRecoveryCodes } from './enrolment.ts';
import { type Session, useSession } from './session.ts';

interface SecondFactorsProps {
  readonly description?: ComponentChildren;
  /** Called after a factor may have been added or removed. */
  readonly onChange?: () => void;
}

/** Wraps a change in a click handler that reloads the list afterwards. */
type Changing = (change: () => Promise<unknown>) => () => Promise<void>;

export function SecondFactors({ description, onChange }: SecondFactorsProps): VNode<any> {
  const session = useSession();
  const { realm, state, update } = session;
  const load = useLoad(() => authGet(realm, 'factors'), []);
  const changing: Changing = (change) => async () => {
    await change();
    load.reload();
    update(await authGet(realm, 'session'));
    onChange?.();
  };
  const resetAtMs = state.factorsResetAtMs;
  return h(
    Card,
    { title: 'Second factors', description: description ?? 'With a second factor, a stolen password is not enough.' },
    resetAtMs !== null &&
      h(Notice, { tone: 'warning' }, `An administrator removed your second factors on ${formatTime(resetAtMs)}.`),
    loaded(load, (factors) => h('ul', { class: 'items' }, factorItems(factors, session, changing))),
  );
}

function factorItems(factors: Factors, { realm, update }: Session, changing: Changing): ComponentChildren[] {
  const { totp, passkeys, recoveryCodesLeft } = factors;
  const remove = (name: string, act: () => Promise<unknown>): VNode<any> => {
    const question = { title: `Remove ${name}?`, text: 'You will no longer be able to sign in with it.' };
    const onClick = changing(
      async () => (await confirmed({ ...question, submitLabel: 'Remove', isDanger: true })) && act(),
    );
    return h(Button, { isSmall: true, kind: 'danger', label: `Remove ${name}`, onClick }, 'Remove');
  };
  const button = (text: string, act: () => Promise<unknown>): VNode<any> =>
    h(Button, { isSmall: true, onClick: changing(act) }, text);
  const replaceCodes = async (): Promise<void> => {
    const text = 'Your current recovery codes will stop working.';
    if (!(await confirmed({ title: 'Replace the recovery codes?', text, submitLabel: 'Replace' }))) return;
    await showRecoveryCodes((await authPost(realm, 'recovery-codes', {})).recoveryCodes);
  };
  return [
    totp === null
      ? item(
          'device',
          'Authenticator app',
          'Not set up',
          button('Set up', () => enrolTotp(realm, update)),
        )
      : item(
          'device',
          'Authenticator app',
          `Added ${formatRelative(totp.createdAtMs)}`,
          remove('the authenticator app', () => authPost(realm, 'totp/remove', {})),
        ),
    passkeys.map(({ id, label, rpId, lastUsedAtMs }) =>
      item(
        'key',
        label,
        `Passkey for ${rpId}, ${lastUsedAtMs === null ? 'never used' : `last used ${formatRelative(lastUsedAtMs)}`}`,
        remove(`the passkey ${label}`, () => authPost(realm, 'passkeys/remove', { id })),
      ),
    ),
    item(
      'key',
      passkeys.length === 0 ? 'Passkey' : 'Another passkey',
      canUsePasskeys
        ? 'Sign in with a fingerprint, your face or a security key'
        : 'Needs a current browser, and a host name instead of an IP address in the URL',
      canUsePasskeys && button('Add a passkey', () => enrolPasskey(realm, update)),
    ),
    (totp !== null || passkeys.length > 0) &&
      item('list', 'Recovery codes', `${formatCount(recoveryCodesLeft, 'code')} left`, button('Replace', replaceCodes)),
  ];
}

const item = (icon: IconName, title: string, detail: string, action: ComponentChildren): VNode<any> =>
  h(
    'li',
    null,
    h(Icon, { name: icon }),
    h('div', null, h('strong', null, title), h('small', { class: 'muted' }, detail)),
    action,
  );

const methodNames: Readonly<Record<SignInMethod, string>> = {
  password: 'password',
  oidc: 'identity provider',
  link: 'one-time link',
  totp: 'authenticator app',
  passkey: 'passkey',
  recoveryCode: 'recovery code',
};

export function Sessions(): VNode<any> {
  const { realm, state } = useSession();
  const load = useLoad(() => authGet(realm, 'sessions'), [state]);
  const revoke = (id: string | null) => async (): Promise<void> => {
    const { revoked } = await authPost(realm, 'sessions/revoke', { id });
    toast(`Ended ${formatCount(revoked, 'session')}.`);
    load.reload();
  };
  const columns: Column<ListedSession>[] = [
    { title: 'Browser', cell: ({ userAgent }) => h('span', { title: userAgent }, browserOf(userAgent)) },
    { title: 'Address', cell: ({ clientAddress }) => clientAddress },
    { title: 'Signed in with', cell: ({ methods }) => methods.map((method) => methodNames[method]).join(' and ') },
    { title: 'Last active', cell: ({ lastSeenAtMs }) => h(Time, { at: lastSeenAtMs }) },
    {
      title: 'Actions',
      kind: 'actions',
      cell: ({ id }) =>
        id === load.value?.currentId
          ? h(Badge, { tone: 'info' }, 'This session')
          : h(Button, { isSmall: true, onClick: revoke(id) }, 'End session'),
    },
  ];
  const hasOthers = (load.value?.sessions.length ?? 0) > 1;
  return h(
    Card,
    {
      title: 'Sessions',
      description: 'The browsers in which you are signed in.',
      actions: hasOthers && h(Button, { onClick: revoke(null) }, 'End all other sessions'),
    },
    loaded(load, ({ sessions }) =>
      table({ label: 'Sessions', columns, rows: sessions, keyOf: ({ id }) => id, empty: null }),
    ),
  );
}

/** The first match counts, because browsers also name those that they descend from. */
const browsers = { 'Edg/': 'Edge', Firefox: 'Firefox', Chrome: 'Chrome', Safari: 'Safari' };
const systems = {
  Android: 'Android',
  iPhone: 'iOS',
  iPad: 'iPadOS',
  Windows: 'Windows',
  'Mac OS': 'macOS',
  Linux: 'Linux',
};

function browserOf(userAgent: string): string {
  const names = [browsers, systems].flatMap(
    (known) => Object.entries(known).find(([word]) => userAgent.includes(word))?.[1] ?? [],
  );
  return names.join(' on ') || 'Unknown';
}
