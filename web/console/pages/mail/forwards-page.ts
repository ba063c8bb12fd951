/** Lists the forwards of accounts and all else that passes mail on to other servers, with buttons that add and end them. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { Badge, Card, Page } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { addForward } from '../accounts/forward.ts';
import { type Answer, type Args, call, useMay } from '../endpoints.ts';
import { askForm, itemLink, muted, rowButton, twoLines } from '../parts.ts';

type Forward = Answer<'forward-list'>[number];

const rowsPerPage = 100;
const typeNames: Readonly<Record<Forward['type'], string>> = {
  account: 'Forward of the account',
  sieve: 'Filter of the account',
  address: 'Alias or forward',
  catchAll: 'Catch-all of the domain',
  postmaster: 'Postmaster of the domain',
};

function endingOf({ address, type, targets, staysHere, keptBy }: Forward) {
  const ending = <Name extends Parameters<typeof call>[0]>(name: Name, args: Args<Name>, text: string) => ({
    name,
    text,
    submit: (): Promise<unknown> => call(name, args),
  });
  if (type === 'account') {
    const text = 'All targets of the forward are removed, and new mail stays in the mailbox.';
    return ending('account-end', { address, kind: 'forward', id: 'forward' }, text);
  }
  if (type === 'sieve') {
    const text = 'The filter is deactivated with all its rules. The script is kept.';
    return ending('account-end', { address, kind: 'sieve', id: 'active' }, text);
  }
  if (type !== 'address') {
    const args = { domain: address.slice(address.lastIndexOf('@') + 1), policy: { [type]: null } };
    return ending('domain-set', args, `The domain no longer has its own ${type === 'catchAll' ? 'catch-all' : type}.`);
  }
  return staysHere
    ? ending(
        'address-set',
        { address, add: keptBy ? [keptBy] : [], remove: [...targets] },
        'The address keeps its targets on this server.',
      )
    : ending(
        'address-remove',
        { address },
        'The address has no other target, so it is removed. Mail for it may bounce.',
      );
}

const columns: readonly Column<Forward>[] = [
  {
    title: 'Address',
    cell: ({ address, type }) =>
      twoLines(type === 'account' || type === 'sieve' ? itemLink('accounts', address) : address, typeNames[type]),
  },
  { title: 'Goes to', cell: ({ targets }) => targets.map((target) => h('div', null, target)) },
  {
    title: 'Keeps a copy',
    cell: ({ staysHere }) =>
      staysHere === null ? muted('Depends on the rule') : staysHere ? 'Yes' : h(Badge, { tone: 'warning' }, 'No'),
  },
];

export function ForwardsPage(): VNode<any> {
  const may = useMay();
  const [search, setSearch] = useQuery('search');
  const paging = usePaging<number>(search);
  const load = useLoad(() => call('forward-list', { withLocal: true }), []);
  const endButton = (forward: Forward) => {
    const { name, text, submit } = endingOf(forward);
    const title = `End forwarding from ${forward.address}?`;
    const ask = () => askForm({ title, text, submitLabel: 'End forwarding', isDanger: true, fields: {}, submit });
    const row = `${forward.type === 'sieve' ? 'the filter of ' : ''}${forward.address}`;
    return may(name) && rowButton('End', row, () => ask().then(load.reload), 'danger');
  };
  const matches = ({ address, targets }: Forward): boolean =>
    [address, ...targets].join(' ').toLowerCase().includes(search.trim().toLowerCase());
  return h(
    Page,
    {
      title: 'Forwards',
      description:
        'The forwards of accounts, and the aliases and filters that pass mail to other servers. Deputies and group members are not listed here.',
      actions:
        may('account-set') &&
        h(Button, { kind: 'primary', onClick: () => addForward().then(load.reload) }, 'Add forward'),
    },
    h(
      Card,
      null,
      h('div', { class: 'filters' }, h(SearchField, { label: 'Search forwards', value: search, onChange: setSearch })),
      loaded(load, (all) => {
        const [found, start] = [all.filter(matches), paging.cursor ?? 0];
        return [
          table({
            label: 'Forwards',
            columns: [...columns, { title: 'Actions', kind: 'actions', cell: endButton }],
            rows: found.slice(start, start + rowsPerPage),
            keyOf: ({ address, type }) => `${type} ${address}`,
            empty: h(Empty, { title: all.length > 0 ? 'No forward matches' : 'No mail is forwarded', icon: 'forward' }),
          }),
          pager(paging, start + rowsPerPage < found.length ? start + rowsPerPage : null),
        ];
      }),
    ),
  );
}
