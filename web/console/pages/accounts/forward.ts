/** The dialogs that set the forward of an account, and its card on the account's page. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { Card, Facts } from '../../../common/layout.ts';
import { toast } from '../../../common/toast.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { addressInput, askForm, itemLink, muted, pastedAddresses } from '../parts.ts';

type Account = Answer<'account-show'>;

const keepField = (isOn: boolean) => ({
  label: 'Keep a copy in the mailbox',
  value: isOn ? 'on' : '',
  hint: 'Filters and automatic replies work only with a copy.',
  input: { type: 'checkbox' },
});

async function setForward(address: string, targets: string[], keep: string): Promise<void> {
  const { forward } = await call('account-set', { address, forward: { targets, keepsCopy: keep !== '' } });
  toast(`Mail for ${address} is ${forward === null ? 'not forwarded' : `forwarded to ${forward.targets.join(', ')}`}.`);
}

/** Adds targets to those that the account already has. */
export const addForward = () =>
  askForm({
    title: 'Add forward',
    text: 'It lasts until you end it, and the owner gets a notice. For one with an end date, open the account and choose Mark as away.',
    submitLabel: 'Create forward',
    fields: {
      account: {
        label: 'Account',
        hint: 'For an address without a mailbox, use Add alias on the page Accounts.',
        input: addressInput,
      },
      targets: { label: 'Forward to', hint: 'One or more addresses, separated by commas.', input: addressInput },
      keep: keepField(true),
    },
    async submit({ account, targets, keep }) {
      const typed = account.trim().toLowerCase();
      const { address, forward } = await call('account-show', { address: typed });
      if (address !== typed)
        throw new Error(
          `${typed} belongs to the account ${address}. Enter that address to forward all its mail, or edit the alias on the page Accounts.`,
        );
      // Setting a forward would also resume the targets that a suspension has paused.
      if (forward?.isPaused === true)
        throw new Error(`${address} has a paused forward. Change it on the page of the account.`);

      await setForward(address, [...(forward?.targets ?? []), ...(await pastedAddresses(targets))], keep);
    },
  });

const changeForward = ({ address, forward }: Account) =>
  askForm({
    title: `Forward of ${address}`,
    text: 'It lasts until you end it, and the owner gets a notice.',
    submitLabel: 'Save',
    fields: {
      targets: {
        label: 'Forward to',
        value: forward?.targets.join(', ') ?? '',
        hint: 'One or more addresses, separated by commas. Leave it empty to end the forward.',
        input: { ...addressInput, required: false },
      },
      keep: keepField(forward?.keepsCopy !== false),
    },
    submit: async ({ targets, keep }) => setForward(address, await pastedAddresses(targets), keep),
  });

export function ForwardCard({
  account,
  reload,
}: {
  readonly account: Account;
  readonly reload: () => void;
}): VNode<any> {
  const { address, forward } = account;
  const edit = (): Promise<void> => changeForward(account).then(reload);
  const actions =
    useMay()('account-set') &&
    h(Button, { isSmall: true, onClick: edit }, forward === null ? 'Add forward' : 'Change forward');

  return h(
    Card,
    { title: 'Forward and access', actions },
    h(Facts, {
      facts: [
        [
          'Forwarded to',
          forward === null
            ? muted('No permanent forward')
            : [forward.targets.join(', '), forward.isPaused && ' (paused)'],
        ],
        ['Keeps a copy', forward && (forward.keepsCopy ? 'Yes' : 'No')],
        ['Colleagues', itemLink('shared', address, 'Share this mailbox')],
      ],
    }),
  );
}
