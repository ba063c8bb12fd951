/** The cluster-wide settings, grouped by the first word of their keys. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { Card, Page, Tabs } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm } from '../parts.ts';
import { type Setting, settingTable } from './setting-table.ts';

const views = [
  { value: 'all', label: 'All' },
  { value: 'changed', label: 'Changed' },
];

const addForDomain = (patterns: Answer<'settings-describe'>['patterns']) =>
  askForm({
    title: 'Setting for one destination',
    text: 'It applies to the mail that is sent to one domain.',
    submitLabel: 'Save',
    fields: {
      pattern: {
        label: 'Setting',
        value: patterns[0]?.name ?? '',
        options: patterns.map(({ name, does }) => ({ value: name, label: name, hint: does })),
      },
      domain: { label: 'Domain', input: { required: true, placeholder: 'example.com', autocapitalize: 'off' } },
      value: { label: 'Value', input: { required: true, autocapitalize: 'off' } },
    },
    submit: ({ pattern, domain, value }) =>
      call('settings-set', { key: pattern.replace('<domain>', () => domain.trim()), value }),
  });

export function SettingsPage(): VNode<any> {
  const mayChange = useMay()('settings-set');
  const [text, setText] = useQuery('q');
  const [view, setView] = useQuery('view', 'all');
  const load = useLoad(() => call('settings-describe', {}), []);
  const words = text.toLowerCase().split(/\s+/);
  const isWanted = ({ key, does, isDefault }: Setting): boolean =>
    (view !== 'changed' || !isDefault) && words.every((word) => `${key} ${does}`.toLowerCase().includes(word));
  const add = async (): Promise<void> => {
    const saved = await addForDomain(load.value?.patterns ?? []);
    if (saved === null) return;
    setText(saved.key);
    load.reload();
  };
  const cards = (settings: readonly Setting[]): ComponentChildren => {
    if (settings.length === 0) {
      return h(
        Card,
        null,
        h(Empty, { title: text === '' ? 'All settings have their defaults' : 'No setting matches', icon: 'settings' }),
      );
    }
    return [...Map.groupBy(settings, ({ key }) => key.split('.')[0] ?? key)].map(([title, rows]) =>
      h(Card, { key: title, title }, settingTable(`${title} settings`, rows, mayChange ? load.reload : null)),
    );
  };
  return h(
    Page,
    {
      title: 'Settings',
      description: 'A change applies at once on every node. The configuration of each node is in its ringpost.toml.',
      actions: mayChange && load.value && h(Button, { onClick: add }, 'Add for a destination'),
    },
    h(
      'div',
      { class: 'row' },
      h(SearchField, { label: 'Search settings', value: text, onChange: setText }),
      h(Tabs, { label: 'Show', value: view, options: views, onChange: setView }),
    ),
    loaded(load, ({ settings }) => cards(settings.filter(isWanted))),
  );
}
