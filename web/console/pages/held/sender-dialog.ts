/** Puts the author of a held message on the allow or block list of its recipient, of its domain or of the server. */
import { h } from 'preact';
import { Notice } from '../../../common/states.ts';
import { toast } from '../../../common/toast.ts';
import type { useWhoami } from '../../whoami.ts';
import { call } from '../endpoints.ts';
import { askForm } from '../parts.ts';
import { report, type Row } from './held-message.ts';

type List = 'allow' | 'block';

const domainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1);

/** Returns null if no list would apply. An address with `*` would be read as a pattern. */
export function listableAuthor({ from, sender, reason, quarantine }: Row): string | null {
  if (quarantine?.isOutbound === true || reason === 'undeliverable') return null;
  const address = (/<([^<>]*)>\s*$/.exec(from)?.[1] ?? (from.replace(/\(.*\)\s*$/, '') || sender)).trim();
  return /^[^\s@<>,*]+@[^\s@<>,*]+$/.test(address) ? address.toLowerCase() : null;
}

/** The narrowest comes first. */
function scopesOf(list: List, { address, quarantine }: Row, { domains, holds }: ReturnType<typeof useWhoami>) {
  const domain = domainOf(address);
  const hint =
    list === 'block'
      ? 'New mail from the sender is refused, unless an account of this server sends it.'
      : 'New mail from the sender is not treated as spam, unless it is blocked.';
  return [
    quarantine?.mailboxId != null &&
      holds('sieve.write') && {
        value: 'account',
        label: `Only ${address}`,
        whom: address,
        owner: { account: address },
        hint: list === 'block' ? 'New mail from the sender goes to their Junk folder.' : hint,
      },
    { value: 'domain', label: `Everyone at ${domain}`, whom: `everyone at ${domain}`, owner: { domain }, hint },
    domains === null && {
      value: 'server',
      label: 'Everyone on this server',
      whom: 'everyone on this server',
      owner: {},
      hint,
    },
  ].filter((scope) => scope !== false);
}

function limitOf(list: List, { reason, quarantine }: Row): string | null {
  if (list === 'block' || reason === 'spam') return null;
  if (quarantine === undefined) return 'This does not let the sender post. The settings of the group decide that.';
  return reason === 'virus'
    ? 'Mail with a virus is still held.'
    : 'The rule still holds such mail. To end that, add an exception to the rule.';
}

export async function askToList(
  list: List,
  row: Row,
  author: string,
  whoami: ReturnType<typeof useWhoami>,
): Promise<void> {
  const isBlock = list === 'block';
  const verb = isBlock ? 'Block' : 'Allow';
  const scopes = scopesOf(list, row, whoami);
  const limit = limitOf(list, row);
  const mayDecide =
    whoami.may('held-release') && row.deleted === undefined && (isBlock || (limit === null && !row.isRestored));

  await askForm({
    title: `${verb} this sender?`,
    text: isBlock
      ? 'Spam often has a forged sender. A block also stops the real owner of the address.'
      : 'This counts only for mail that is proven to come from the domain of the sender, so a forger gains nothing.',
    details: limit !== null && h(Notice, { tone: 'warning' }, limit),
    submitLabel: `${verb} sender`,
    isDanger: isBlock,
    fields: {
      sender: {
        label: 'Mail from',
        value: author,
        options: [
          { value: author, label: author },
          { value: domainOf(author), label: `Any address at ${domainOf(author)}` },
        ],
      },
      scope: { label: 'For whom', value: scopes[0]!.value, options: scopes },
      decides: {
        label: `Also ${isBlock ? 'reject' : 'release'} this message`,
        value: mayDecide ? 'on' : '',
        input: { type: 'checkbox' },
        isShown: () => mayDecide,
      },
    },
    async submit({ sender, scope, decides }) {
      const { owner, whom } = scopes.find(({ value }) => value === scope)!;
      const entry = { ...owner, entries: [{ sender }] };
      const { added, warning } = await call(`${list}-add`, entry);
      const undo = { label: 'Remove entry', run: () => call(`${list}-remove`, entry) };
      toast(`${verb}ed ${sender} for ${whom}.`, added > 0 ? { action: undo } : {});
      if (isBlock && scope === 'account' && warning !== null) toast(warning, { tone: 'bad' });

      if (decides !== '') report(await call(isBlock ? 'held-reject' : 'held-release', { ids: [row.id] }));
    },
  });
}
