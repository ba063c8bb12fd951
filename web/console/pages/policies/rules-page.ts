/** The mail rules of the server or of one domain, in the order in which they run. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { showDialog } from '../../../common/dialog.ts';
import { capitalized } from '../../../common/format.ts';
import { Badge, Card, Page } from '../../../common/layout.ts';
import { Link } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Args, call } from '../endpoints.ts';
import { askForm, muted, pathOf, rowButton, twoLines } from '../parts.ts';
import { directionLabels, modes, RuleDialog, type ShownRule } from './rule-dialog.ts';
import { copiesMail } from './rule-parts.ts';
import { RuleTestDialog } from './rule-test-dialog.ts';
import { scopeName, useScope } from './scope.ts';

const otherScopesMax = 20;

function sentenceOf({ words, stops, warnings = [] }: ShownRule): ComponentChildren {
  const line = (start: string, text: string) => h('div', { class: 'wraps' }, muted(start), ' ', text);
  return [
    words.conditions.length === 0 && line('For', 'every message'),
    words.conditions.map((text, at) => line(at === 0 ? 'If' : 'and', text)),
    [...words.actions, ...(stops ? ['skip the later rules'] : [])].map((text, at) =>
      line(at === 0 ? 'Then' : 'and', text),
    ),
    warnings.map((text) => h('div', { class: 'wraps' }, h(Badge, { tone: 'warning' }, 'Check'), ' ', text)),
  ];
}

const columns: readonly Column<ShownRule>[] = [
  {
    title: 'Rule',
    cell: ({ position, name, directions }) =>
      twoLines(
        h('strong', null, `${position}. ${name}`),
        directions.length === 3
          ? 'All mail'
          : capitalized(`${directions.map((one) => directionLabels[one]).join(' and ')} mail`.toLowerCase()),
      ),
  },
  { title: 'Effect', cell: sentenceOf },
  { title: 'Mode', cell: ({ mode }) => h(Badge, { tone: modes[mode].tone }, modes[mode].label) },
];

const remove = ({ domain, name }: ShownRule) =>
  askForm({
    title: `Remove the rule ${name}?`,
    text: 'Mail that it has quarantined stays there. To keep the rule for later, turn it off instead.',
    submitLabel: 'Remove rule',
    isDanger: true,
    fields: {},
    submit: () => call('rule-remove', { domain, name }),
  });

/** Returns the first page of all rules, which starts with those of the server, and the rules of the domain. */
async function rulesWith(domain: string | null): Promise<{ domain: string | null; all: readonly ShownRule[] }> {
  const { rules, next } = await call('rule-list', {});
  const isBeyond = domain !== null && next !== null && domain >= next;
  return { domain, all: isBeyond ? [...rules, ...(await call('rule-list', { domain })).rules] : rules };
}

/** Links to the other scopes that have rules, which would otherwise be easy to overlook. */
function otherScopes(all: readonly ShownRule[], domain: string | null): ComponentChildren {
  const others = [...new Set(all.map((rule) => rule.domain))].filter((each) => each !== domain);
  if (others.length === 0) return null;
  const links = others
    .slice(0, otherScopesMax)
    .map((each, at) => [
      at > 0 && ', ',
      h(
        Link,
        { href: `${pathOf('rules')}${each === null ? '' : `?domain=${encodeURIComponent(each)}`}` },
        scopeName(each),
      ),
    ]);
  return h(
    'p',
    { class: 'muted wraps' },
    'There are also rules for ',
    links,
    others.length > otherScopesMax ? ' and others.' : '.',
  );
}

export function RulesPage(): VNode<any> {
  const { may, holds } = useWhoami();
  const { domain, picker } = useScope('Rules of');
  const load = useLoad(() => rulesWith(domain), [domain]);
  const value = load.value?.domain === domain ? load.value.all : undefined;
  const rules = (value ?? []).filter((rule) => rule.domain === domain);
  const mayCopy = holds('mail.read');
  const edit = (rule: ShownRule | null): Promise<void> =>
    showDialog((close) => h(RuleDialog, { domain, rule, mayCopy, onClose: () => close() })).finally(load.reload);
  const buttons = (rule: ShownRule): ComponentChildren => {
    const { name, position, mode, revision } = rule;
    const governed = rules.slice(position - 1, rule.stops ? undefined : position);
    if (!mayCopy && governed.some(({ actions }) => actions.some(({ kind }) => copiesMail(kind))))
      return muted('Needs the permission mail.read');
    const set = (change: Partial<Args<'rule-set'>>) =>
      call('rule-set', { ...change, domain, name }).finally(load.reload);
    const move = (way: string, arrow: string, to: number) =>
      h(
        Button,
        {
          isSmall: true,
          label: `Move ${name} ${way}`,
          isDisabled: to < 1 || to > rules.length,
          onClick: () => set({ position: to, revision }),
        },
        arrow,
      );
    return [
      move('up', '↑', position - 1),
      move('down', '↓', position + 1),
      rowButton(mode === 'enforce' ? 'Turn off' : 'Turn on', name, () =>
        set({ mode: mode === 'enforce' ? 'off' : 'enforce' }),
      ),
      rowButton('Edit', name, () => edit(rule)),
      rowButton('Remove', name, () => remove(rule).finally(load.reload), 'danger'),
    ];
  };
  const shown = may('rule-set') ? [...columns, { title: 'Actions', kind: 'actions' as const, cell: buttons }] : columns;
  const empty = h(
    Empty,
    { title: `No rules for ${scopeName(domain)}`, icon: 'filter' },
    'A rule can refuse programs, add a legal footer or tag mail from outside.',
  );
  const test = (): Promise<void> => showDialog((close) => h(RuleTestDialog, { onClose: () => close() }));
  return h(
    Page,
    {
      title: 'Rules',
      description:
        'Rules run from top to bottom: those of the server, then of the sender’s domain, then of the recipient’s.',
      actions: [
        may('rule-test') && h(Button, { onClick: test }, 'Test a message'),
        may('rule-add') && h(Button, { kind: 'primary', onClick: () => edit(null) }, 'Add rule'),
      ],
    },
    h(
      Card,
      null,
      picker,
      loaded({ ...load, value }, (all) => [
        h(
          'div',
          { class: 'rules' },
          table({ label: 'Rules', columns: shown, rows: rules, keyOf: ({ name }) => name, empty }),
        ),
        otherScopes(all, domain),
      ]),
    ),
  );
}
