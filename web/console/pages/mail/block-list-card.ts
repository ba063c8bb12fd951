/** The well-known DNS block lists on the Spam page. Showing them queries none. */
import { h, type VNode } from 'preact';
import { Badge, Card } from '../../../common/layout.ts';
import { loaded } from '../../../common/states.ts';
import { table } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, orNull, rowButton, twoLines } from '../parts.ts';

type BlockList = Answer<'spam-lists'>[number];

async function turnOn({ name, title, disclosure, terms, termsUrl, takesKey }: BlockList): Promise<void> {
  const link = h('a', { href: termsUrl, target: '_blank', rel: 'noreferrer' }, "Read the provider's terms");
  const answer = await askForm({
    title: `Turn on ${title}?`,
    text: `${disclosure} The list is turned on only if this node gets the right answers for its test entries.`,
    details: h('p', null, `${terms} `, link, '.'),
    submitLabel: 'Accept terms and turn on',
    fields: {
      accessKey: {
        label: 'DQS key',
        hint: 'Optional. Without a key, the public servers of the list are used.',
        input: { type: 'password', autocomplete: 'new-password' },
        isShown: () => takesKey,
      },
    },
    submit: ({ accessKey }) =>
      call('spam-list-set', { name, isOn: true, acceptsTerms: true, accessKey: orNull(accessKey) }),
  });
  if (answer !== null) toast(`${title} passed its test, and is on.`);
}

const turnOff = ({ name, title, setting }: BlockList): Promise<unknown> =>
  askForm({
    title: `Turn off ${title}?`,
    text: `This removes its entries from ${setting}, with any key. Other lists stay.`,
    submitLabel: 'Turn off',
    fields: {},
    submit: () => call('spam-list-set', { name, isOn: false }),
  });

interface Props {
  /** The lists are loaded again when this changes. */
  readonly settings: unknown;
  readonly onChange: () => void;
}

export function BlockListCard({ settings, onChange }: Props): VNode<any> {
  const mayChange = useMay()('spam-list-set');
  const load = useLoad(() => call('spam-lists', {}), [settings]);
  const action = (list: BlockList): VNode<any> =>
    rowButton(list.isOn ? 'Turn off' : 'Turn on', list.title, () =>
      (list.isOn ? turnOff : turnOn)(list).then(onChange),
    );

  return h(
    Card,
    { title: 'DNS block lists' },
    loaded(load, (rows) =>
      h(
        'div',
        { class: 'settings' },
        table({
          label: 'DNS block lists',
          columns: [
            { title: 'Name', cell: ({ title, summary }) => twoLines(h('strong', null, title), summary) },
            {
              title: 'State',
              cell: ({ isOn, zone }) =>
                isOn ? twoLines(h(Badge, { tone: 'good' }, 'On'), zone) : h(Badge, null, 'Off'),
            },
            { title: 'Actions', kind: 'actions', cell: (list) => mayChange && action(list) },
          ],
          rows,
          keyOf: ({ name }) => name,
          empty: null,
        }),
      ),
    ),
  );
}
