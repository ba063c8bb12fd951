/** The form that adds or changes a rule. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Action, Condition, Direction, Rule } from '../../../../actors/delivery/rules/protocol.ts';
import { ApiError } from '../../../common/api.ts';
import { Button } from '../../../common/button.ts';
import { FormDialog } from '../../../common/dialog.ts';
import { CheckField, TextField } from '../../../common/form.ts';
import { capitalized } from '../../../common/format.ts';
import { Notice } from '../../../common/states.ts';
import { toast } from '../../../common/toast.ts';
import { type Answer, call } from '../endpoints.ts';
import { type Field, fieldView, withoutNames, wordsOf } from '../parts.ts';
import {
  actionForms,
  conditionForms,
  copiesMail,
  type Draft,
  draftOf,
  emptyDraft,
  type PartForm,
  partOf,
} from './rule-parts.ts';
import { scopeName } from './scope.ts';

export type ShownRule = Answer<'rule-list'>['rules'][number];

export const modes = {
  enforce: { label: 'On', tone: 'good', hint: 'The rule acts on new mail.' },
  report: { label: 'Report only', tone: 'info', hint: 'Mail is not changed. Matches appear in "Where is my mail?".' },
  off: { label: 'Off', tone: 'neutral', hint: 'The rule is kept, but does nothing.' },
} as const;

export const directionLabels = { inbound: 'Incoming', outbound: 'Outgoing', internal: 'Internal' } as const;

const modeField: Field = {
  label: 'Mode',
  options: Object.entries(modes).map(([value, { label, hint }]) => ({ value, label, hint })),
};

function directionField(domain: string | null): Field {
  const here = domain ?? 'this server';
  const hints = { inbound: `From outside ${here}`, outbound: `Leaves ${here}`, internal: `Stays within ${here}` };
  const options = (Object.keys(hints) as Direction[]).map((value) => ({
    value,
    label: directionLabels[value],
    hint: hints[value],
  }));
  return { label: 'Which mail', isMultiple: true, options };
}

interface PartsProps {
  readonly legend: string;
  readonly noun: 'Condition' | 'Action';
  readonly forms: Readonly<Record<string, PartForm>>;
  readonly drafts: readonly Draft[];
  readonly onChange: (drafts: readonly Draft[]) => void;
}

function Parts({ legend, noun, forms, drafts, onChange }: PartsProps): VNode<any> {
  const options = Object.entries(forms).map(([value, { label }]) => ({ value, label }));
  const view = (draft: Draft, at: number): VNode<any> => {
    const kind = draft['kind']!;
    const name = `${noun} ${at + 1}`;
    const { hint, fields } = forms[kind]!;
    const views = (isBlock: boolean) =>
      Object.entries(fields)
        .filter(
          ([key, field]) =>
            isBlock === (key === 'values' || field.hint !== undefined || field.input?.['rows'] !== undefined),
        )
        .map(([key, { value: _initial, ...field }]) =>
          fieldView(field, draft[key] ?? '', (value) => onChange(drafts.with(at, { ...draft, [key]: value }))),
        );
    const remove = (): void => onChange(drafts.toSpliced(at, 1));
    return h(
      'div',
      { class: 'form-part stack', role: 'group', 'aria-label': name },
      h(
        'div',
        { class: 'filters' },
        fieldView({ label: noun, options }, kind, (chosen) => onChange(drafts.with(at, emptyDraft(forms, chosen)))),
        views(false),
      ),
      hint && h('small', { class: 'muted' }, hint),
      views(true),
      h(Button, { isSmall: true, kind: 'quiet', label: `Remove ${name.toLowerCase()}`, onClick: remove }, 'Remove'),
    );
  };
  const add = (): void => onChange([...drafts, emptyDraft(forms, options[0]!.value)]);
  return h(
    'fieldset',
    null,
    h('legend', null, legend),
    drafts.map(view),
    h(
      'div',
      { class: 'filters' },
      h(Button, { isSmall: true, onClick: add }, `Add ${noun.toLowerCase()}`),
      noun === 'Condition' &&
        drafts.length === 0 &&
        h('span', { class: 'muted' }, 'Without a condition, every message matches.'),
    ),
  );
}

/** Names the invalid part as the form does. The server gives its path, such as `conditions.0.values.2`. */
function explain(error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 'badArguments') throw error;
  const text = error.message
    .replace(/^rule \w+: /, '')
    .replace(/\b(?:newN|n)ame: (?=must be 1 to 64)/, 'The name ')
    .replace(
      /\b(condition|action)s\.(\d+)(?:\.values\.(\d+)|\.\w+)?:/g,
      (_, noun: string, at: string, entry?: string) =>
        `${capitalized(noun)} ${Number(at) + 1}${entry === undefined ? '' : `, entry ${Number(entry) + 1}`}:`,
    );
  throw new Error(text);
}

interface RuleDialogProps {
  readonly domain: string | null;
  /** Null for a new rule. */
  readonly rule: ShownRule | null;
  /** Archiving and redirecting need the permission `mail.read`. */
  readonly mayCopy: boolean;
  readonly onClose: () => void;
}

async function conditionOf(draft: Draft): Promise<Condition> {
  const hasAddresses = /^(?:sender|recipient)(?:Account|Group)?$/.test(draft['kind'] ?? '');
  return partOf<Condition>(hasAddresses ? { ...draft, values: await withoutNames(draft['values'] ?? '') } : draft);
}

export function RuleDialog({ domain, rule, mayCopy, onClose }: RuleDialogProps): VNode<any> {
  const [name, setName] = useState(rule?.name ?? '');
  const [chosenWays, setWays] = useState(rule?.directions.join(' '));
  const [conditions, setConditions] = useState<readonly Draft[]>(
    rule?.conditions.map(draftOf) ?? [emptyDraft(conditionForms, 'sender')],
  );
  const [actions, setActions] = useState<readonly Draft[]>(
    rule?.actions.map(draftOf) ?? [emptyDraft(actionForms, 'quarantine')],
  );
  const [mode, setMode] = useState<string>(rule?.mode ?? 'enforce');
  const [stops, setStops] = useState(rule?.stops ?? false);

  // The footer of a company does not belong under the mail of its customers.
  const isFooter = actions.length > 0 && actions.every(({ kind }) => kind === 'footer');
  const ways = chosenWays ?? (isFooter ? 'outbound' : Object.keys(directionLabels).join(' '));

  const onSubmit = async (): Promise<void> => {
    const parts = {
      domain,
      directions: wordsOf(ways) as Direction[],
      conditions: await Promise.all(conditions.map(conditionOf)),
      actions: actions.map(partOf<Action>),
      mode: mode as Rule['mode'],
      stops,
    };
    if (parts.directions.length === 0) throw new Error('Choose incoming, outgoing or internal mail.');
    if (actions.length === 0) throw new Error('Add at least one action.');
    const saved = await (rule === null
      ? call('rule-add', { ...parts, name })
      : call('rule-set', { ...parts, name: rule.name, newName: name, revision: rule.revision })
    ).catch(explain);
    toast(`Saved the rule ${saved.name}.`);
  };
  const allowed = Object.fromEntries(Object.entries(actionForms).filter(([kind]) => mayCopy || !copiesMail(kind)));
  const title = rule === null ? `Add a rule for ${scopeName(domain)}` : `Edit the rule ${rule.name}`;
  return h(
    FormDialog,
    { title, submitLabel: 'Save rule', isWide: true, onSubmit, onClose },
    h(TextField, {
      label: 'Name',
      value: name,
      onChange: setName,
      hint: 'Letters, digits, spaces, dots and hyphens.',
      input: { required: true, maxLength: 64, autocomplete: 'off' },
    }),
    fieldView(directionField(domain), ways, setWays),
    h(Parts, {
      legend: 'If all of these apply',
      noun: 'Condition',
      forms: conditionForms,
      drafts: conditions,
      onChange: setConditions,
    }),
    h(Parts, { legend: 'Then', noun: 'Action', forms: allowed, drafts: actions, onChange: setActions }),
    isFooter &&
      chosenWays === undefined &&
      h(Notice, null, 'Only outgoing mail gets this footer. You can change that above, under "Which mail".'),
    h(CheckField, {
      label: `After a match, skip the later rules of ${scopeName(domain)}`,
      value: stops,
      onChange: setStops,
    }),
    fieldView(modeField, mode, setMode),
  );
}
