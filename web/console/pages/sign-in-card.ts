/** The second factors and browser sessions of an operator, for one who lost a device. */
import { h, type VNode } from 'preact';
import { Button } from '../../common/button.ts';
import { formatCount, Time } from '../../common/format.ts';
import { Card, Facts } from '../../common/layout.ts';
import { loaded } from '../../common/states.ts';
import { toast } from '../../common/toast.ts';
import { useLoad } from '../../common/use-load.ts';
import { call, useMay } from './endpoints.ts';
import { askForm, muted } from './parts.ts';

interface Props {
  readonly name: string;
  /** The card is read again when this changes, because a new password ends the sessions. */
  readonly version: unknown;
}

export function SignInCard({ name, version }: Props): VNode<any> {
  const may = useMay();
  const who = { name };
  const read = () => Promise.all([call('operator-second-factor-show', who), call('operator-session-list', who)]);
  const load = useLoad(read, [version]);
  const reset = () =>
    askForm({
      title: `Remove the second factors of ${name}?`,
      text: 'Confirm the identity of the user first. All sessions end. The operator sets up a new one at the next sign-in.',
      submitLabel: 'Remove second factors',
      isDanger: true,
      fields: {},
      submit: () => call('operator-second-factor-reset', who),
    }).then(load.reload);
  const endSessions = async (): Promise<void> => {
    const { revoked } = await call('operator-session-revoke', { ...who, id: null });
    toast(`Ended ${formatCount(revoked, 'session')}.`);
    load.reload();
  };
  return h(
    Card,
    { title: 'Sign-in' },
    loaded(load, ([{ totp, passkeys }, sessions]) => {
      const factors = [
        totp && 'Authenticator app',
        passkeys.length > 0 && formatCount(passkeys.length, 'passkey'),
      ].filter(Boolean);
      const [latest] = sessions;
      const buttons = [
        factors.length > 0 &&
          may('operator-second-factor-reset') &&
          h(Button, { isSmall: true, onClick: reset }, 'Reset second factors'),
        latest &&
          may('operator-session-revoke') &&
          h(Button, { isSmall: true, onClick: endSessions }, 'End all sessions'),
      ].filter(Boolean);
      return [
        h(Facts, {
          facts: [
            ['Second factors', factors.join(', ') || muted('None')],
            ['Browser sessions', sessions.length || muted('None')],
            ['Last active', latest && [h(Time, { at: latest.lastSeenAtMs }), ` from ${latest.clientAddress}`]],
          ],
        }),
        buttons.length > 0 && h('div', { class: 'row' }, buttons),
      ];
    }),
  );
}
