/** The dialog that trains the spam filter from all mailboxes, one request for each. */
import { h, type VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from '../../../common/api.ts';
import { FormDialog, showDialog } from '../../../common/dialog.ts';
import { formatCount, formatNumber } from '../../../common/format.ts';
import { toast } from '../../../common/toast.ts';
import { type Answer, type Args, call } from '../endpoints.ts';

/** These would be the same for every mailbox. */
const generalErrors = ['notAllowed', 'classifierOff', 'featureOff', 'unknownCommand'];

export const askTraining = (): Promise<void> => showDialog((close) => h(Training, { onClose: () => close() }));

function Training({ onClose }: { readonly onClose: () => void }): VNode<any> {
  const [progress, setProgress] = useState<{ readonly value: number; readonly max: number } | null>(null);
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);

  async function onSubmit(): Promise<void> {
    const addresses = await activeAccounts();
    const total = { spam: 0, ham: 0, correspondents: 0 };
    const failed: { readonly address: string; readonly error: ApiError }[] = [];
    for (const [value, address] of addresses.entries()) {
      if (!isOpen.current) break;
      setProgress({ value, max: addresses.length });
      try {
        const answer = await call('spam-train-mailbox', { address });
        for (const name of ['spam', 'ham', 'correspondents'] as const) total[name] += answer[name];
        if (answer.error !== null) throw new ApiError(answer.error, 200);
      } catch (error) {
        if (!(error instanceof ApiError) || [0, 401].includes(error.status) || generalErrors.includes(error.code))
          throw error;
        failed.push({ address, error });
      }
    }

    setProgress(null);
    const messages = `${formatNumber(total.spam)} spam, ${formatCount(total.ham, 'wanted message')}`;
    toast(`Learned ${messages} and ${formatCount(total.correspondents, 'correspondent')}.`);

    const [first] = failed;
    if (first === undefined) return;
    const text = `Training failed for ${formatCount(failed.length, 'account')}, starting with ${first.address}: ${first.error.message}`;
    const fix = first.error.fix ?? 'correct the cause and train again.';
    throw new ApiError({ code: 'trainingIncomplete', text, fix }, first.error.status);
  }

  return h(
    FormDialog,
    { title: 'Train from mailboxes?', submitLabel: 'Train', onSubmit, onClose },
    h(
      'p',
      null,
      'Learns spam from Junk, wanted mail from what was read, answered or filed, and correspondents from Sent.',
    ),
    h('p', null, 'No message is changed, and none is learned twice. Keep this page open until the training ends.'),
    progress !== null && h('progress', { 'aria-label': 'Mailboxes read', ...progress }),
  );
}

async function activeAccounts(): Promise<string[]> {
  const addresses: string[] = [];
  let after: Args<'account-list'>['after'] = null;
  do {
    const page: Answer<'account-list'> = await call('account-list', { domain: null, after, limit: 500 });
    for (const { address, state, messages } of page.accounts)
      if (state === 'active' && messages > 0) addresses.push(address);
    after = page.next;
  } while (after !== null);
  return addresses;
}
