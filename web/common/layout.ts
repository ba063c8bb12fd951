/** The building blocks of a page: heading, cards, badges, facts, figures and tabs. */
import { type ComponentChildren, Fragment, h, type VNode } from 'preact';
import { useEffect } from 'preact/hooks';

export type Tone = 'neutral' | 'info' | 'good' | 'warning' | 'bad';

interface SectionProps {
  readonly title: string;
  readonly description?: ComponentChildren;
  /** Buttons beside the title. */
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

function heading(level: 'h1' | 'h2', { title, description, actions }: SectionProps): VNode<any> {
  return h(
    'div',
    { class: 'heading' },
    h('div', null, h(level, null, title), description ? h('p', { class: 'muted' }, description) : null),
    actions ? h('div', { class: 'row' }, actions) : null,
  );
}

/** The root of every page. It also sets the title of the tab. */
export function Page(props: SectionProps): VNode<any> {
  useEffect(() => {
    document.title = `${props.title} · Ringpost`;
  }, [props.title]);
  return h('div', { class: 'page' }, heading('h1', props), props.children);
}

export function Card({ title, ...props }: Partial<SectionProps>): VNode<any> {
  return h(
    'section',
    { class: 'card' },
    title === undefined ? null : heading('h2', { title, ...props }),
    props.children,
  );
}

export function Badge(props: { readonly tone?: Tone; readonly children?: ComponentChildren }): VNode<any> {
  return h('span', { class: `badge ${props.tone ?? 'neutral'}` }, props.children);
}

/** Labels with their values. Pairs whose value is null or undefined are left out. */
export function Facts({ facts }: { readonly facts: readonly (readonly [string, ComponentChildren])[] }): VNode<any> {
  const pairs = facts.filter(([, value]) => value != null);
  return h(
    'dl',
    { class: 'facts' },
    pairs.map(([label, value]) => h(Fragment, { key: label }, h('dt', null, label), h('dd', null, value))),
  );
}

interface StatProps {
  readonly label: string;
  readonly value: ComponentChildren;
  readonly detail?: ComponentChildren;
  readonly tone?: Tone;
}

/** One large figure. Put several in a `div.stats`. */
export function Stat({ label, value, detail, tone = 'neutral' }: StatProps): VNode<any> {
  return h(
    'div',
    { class: `card stat ${tone}` },
    h('span', { class: 'muted' }, label),
    h('strong', null, value),
    detail ? h('small', { class: 'muted' }, detail) : null,
  );
}

interface TabsProps {
  readonly label: string;
  readonly value: string;
  readonly options: readonly { readonly value: string; readonly label: string }[];
  readonly onChange: (value: string) => void;
}

/** Switches between a few views or filters. */
export function Tabs({ label, value, options, onChange }: TabsProps): VNode<any> {
  return h(
    'div',
    { class: 'tabs', role: 'group', 'aria-label': label },
    options.map((option) =>
      h(
        'button',
        { type: 'button', 'aria-pressed': option.value === value, onClick: () => onChange(option.value) },
        option.label,
      ),
    ),
  );
}
