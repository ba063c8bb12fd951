/** The dialogs that create, change and remove a group. Each resolves to null if the operator cancels. */
import { formatCount } from '../../../common/format.ts';
import { toast } from '../../../common/toast.ts';
import { type Answer, call } from '../endpoints.ts';
import { isManaged } from '../managed.ts';
import { addressInput, askForm, pastedAddresses, toastNotes } from '../parts.ts';

export type Group = Answer<'group-show'>;
type List = NonNullable<Group['list']>;

export const postingWords: Readonly<Record<Group['posting'], string>> = {
  anyone: 'Anyone',
  internal: 'People in your organisation',
  members: 'Members',
  owners: 'Only owners',
};
export const othersWords: Readonly<Record<Group['others'], string>> = {
  reject: 'Is rejected',
  moderate: 'Is held for review',
};
export const replyWords: Readonly<Record<List['replyTo'], string>> = { author: 'The author', list: 'The whole list' };
export const joiningWords: Readonly<Record<List['joining'], string>> = {
  closed: 'Only people who are added',
  confirm: 'Anyone who confirms their address',
};

const choice = (label: string, words: Readonly<Record<string, string>>, value: string) => ({
  label,
  value,
  options: Object.entries(words).map(([each, text]) => ({ value: each, label: text })),
});

const checkbox = (label: string, hint: string, isOn: boolean) => ({
  label,
  hint,
  value: isOn ? 'on' : '',
  input: { type: 'checkbox' },
});

const ruleFields = ({ posting, others }: Pick<Group, 'posting' | 'others'>) => ({
  posting: {
    label: 'Who may post',
    value: posting,
    options: Object.entries(postingWords).map(([value, label]) => ({
      value,
      label,
      hint:
        value === 'anyone'
          ? ''
          : 'If customers write to this address, choose Anyone. Otherwise a sender counts only if they are logged in, or if their domain vouches for the message.',
    })),
  },
  others: {
    ...choice('Mail from anyone else', othersWords, others),
    isShown: (values: Readonly<Record<string, string>>) => values['posting'] !== 'anyone',
  },
});

const rulesOf = ({ posting, others }: Readonly<Record<'posting' | 'others', string>>) => ({
  posting: posting as Group['posting'],
  ...(posting !== 'anyone' && { others: others as Group['others'] }),
});

const listField = (isOn: boolean) =>
  checkbox('Mailing list', 'Members can unsubscribe, and their bounces do not reach the author.', isOn);

/** @param alias an alias or forward that becomes the group */
export async function addGroup(alias?: {
  readonly address: string;
  readonly targets: readonly string[];
}): Promise<string | null> {
  const made = await askForm({
    title: alias === undefined ? 'Add group' : `Turn ${alias.address} into a group`,
    text:
      alias &&
      `Its ${formatCount(alias.targets.length, 'recipient')} will be the members. Mail keeps arriving meanwhile. They can then no longer send as ${alias.address}, until you allow it under "Send as this group" on the group's page.`,
    submitLabel: 'Create group',
    fields: {
      address: {
        label: 'Address',
        value: alias?.address ?? '',
        hint: 'If this is an alias, it becomes a group with the same recipients.',
        input: { ...addressInput, placeholder: 'team@example.org' },
        isShown: () => alias === undefined,
      },
      name: { label: 'Name' },
      // An alias accepts mail from anyone, and the customers who write to it must not be rejected by accident.
      ...ruleFields({ posting: alias === undefined ? 'internal' : 'anyone', others: 'moderate' }),
      isList: listField(false),
    },
    submit: (values) =>
      call('group-create', {
        address: values.address.trim(),
        name: values.name.trim(),
        ...rulesOf(values),
        isList: values.isList !== '',
      }),
  });
  if (made === null) return null;
  toast(made.converted ? `${made.address} is now a group.` : `Added ${made.address}.`);
  toastNotes(made);
  return made.address;
}

/** @param mayShare whether the operator may give access to mail */
export async function editGroup(group: Group, mayShare: boolean): Promise<void> {
  const { address, list } = group;
  const ofList = { isShown: (values: Readonly<Record<string, string>>) => values['isList'] !== '' };
  const [hasMailbox, hasArchive] = [group.sharedMailbox !== null, list?.archive != null];
  const saved = await askForm({
    title: `Settings of ${address}`,
    submitLabel: 'Save',
    fields: {
      name: { label: 'Name', value: group.name, input: { disabled: isManaged(group, 'name') } },
      description: {
        label: 'Description',
        value: group.description,
        input: { disabled: isManaged(group, 'description') },
      },
      ...ruleFields(group),
      mailbox: {
        ...checkbox('Shared mailbox', 'It gets each message, and members with an account can open it.', hasMailbox),
        isShown: () => mayShare,
      },
      isList: listField(list !== null),
      joining: {
        ...choice('Who may join', joiningWords, list?.joining ?? 'closed'),
        isShown: (values) => !isManaged(group, 'members') && ofList.isShown(values),
      },
      replyTo: { ...choice('Replies go to', replyWords, list?.replyTo ?? 'author'), ...ofList },
      subjectTag: {
        label: 'Subject tag',
        value: list?.subjectTag ?? '',
        hint: 'Optional, without brackets.',
        ...ofList,
      },
      footer: {
        label: 'Footer',
        value: list?.footer ?? '',
        hint: 'Optional. With a tag or a footer, some posts show the list as their sender, so that they pass DMARC.',
        input: { rows: 2 },
        ...ofList,
      },
      archive: {
        ...checkbox('Archive', 'Members with an account can read earlier posts in a shared folder.', hasArchive),
        isShown: (values) => mayShare && ofList.isShown(values),
      },
    },
    submit: (values) =>
      call('group-set', {
        address,
        ...(!isManaged(group, 'name') && { name: values.name.trim() }),
        ...(!isManaged(group, 'description') && { description: values.description.trim() }),
        ...rulesOf(values),
        ...((values.mailbox !== '') !== hasMailbox && { sharedMailbox: !hasMailbox }),
        isList: values.isList !== '',
        ...(values.isList !== '' && {
          joining: values.joining as List['joining'],
          replyTo: values.replyTo as List['replyTo'],
          subjectTag: values.subjectTag.trim(),
          footer: values.footer,
          ...((values.archive !== '') !== hasArchive && { archive: !hasArchive }),
        }),
      }),
  });
  if (saved !== null) toastNotes(saved);
}

export const addOwners = (address: string) =>
  askForm({
    title: `Add owners of ${address}`,
    submitLabel: 'Add owners',
    fields: { owners: { label: 'Accounts', hint: 'One or more addresses, separated by commas.', input: addressInput } },
    submit: async ({ owners }) =>
      call('group-set', { address, addOwners: await pastedAddresses(owners) }).then(toastNotes),
  });

export const addSenders = (group: string) =>
  askForm({
    title: `Send as ${group}`,
    text: 'These people can choose the group as the sender of their mail. That lasts until you remove it, even if they leave the group.',
    submitLabel: 'Allow sending',
    fields: { typed: { label: 'Accounts', hint: 'One or more addresses, separated by commas.', input: addressInput } },
    async submit({ typed }) {
      // Each is looked up first, so that a mistyped address changes nothing.
      for (const grant of [[], [group]]) {
        for (const address of await pastedAddresses(typed))
          await call('account-send-as', { address, grant, revoke: [] });
      }
    },
  });

export const removeGroup = ({ address, memberCount }: Group) =>
  askForm({
    title: `Remove ${address}?`,
    text: `This permanently deletes its settings and its list of ${formatCount(memberCount, 'member')}. Their accounts and their mail are not affected.`,
    submitLabel: 'Remove group',
    isDanger: true,
    fields: {},
    async submit() {
      const removed = await call('group-remove', { address });
      toast(`Removed ${address}.`);
      toastNotes(removed);
      return removed;
    },
  });
