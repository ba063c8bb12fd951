/** Sends the changes of an event, after the questions that they raise: the scope within a series, and conflicts with another device. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  Conflict,
  EventAction,
  EventChange,
  EventDetails,
  EventFields,
  EventOccurrence,
  EventRef,
  Scope,
} from '../../../actors/edge/jmap/calendar/shapes.ts';
import { FormDialog, showDialog } from '../../common/dialog.ts';
import { CheckField } from '../../common/form.ts';
import { call } from '../../frame/account.ts';
import { eventWords as words } from '../words/event.ts';
import { addsFile, changedFields, type Draft, isMoved } from './draft.ts';
import { fieldText } from './texts.ts';
import { viewerZone } from './times.ts';

/** Only a creation can safely run twice. A node of release 0.3.0 refuses `sendsNoMail`, so it is sent only if true. */
export const setEvent = ({ sendsNoMail, ...action }: EventAction): Promise<EventChange> =>
  call(
    'Event/set',
    { ...action, ...(sendsNoMail && { sendsNoMail }) },
    { retries: action.action === 'create' ? 2 : 0 },
  );

export const getEvent = async (ref: EventRef): Promise<EventDetails | null> =>
  (await call('Event/get', { ref, timeZone: viewerZone() })).event;

interface Question<Value> {
  readonly label: string;
  readonly options: readonly { readonly label: string; readonly hint?: string; readonly value: Value }[];
}

interface Chosen<Value> {
  readonly values: readonly Value[];
  readonly sendsNoMail: boolean;
}

/** Resolves to one value for each question, or to null if the user cancels. @param notice the label of the box for messages */
function choose<Value>(
  {
    text,
    ...dialog
  }: {
    readonly title: string;
    readonly submitLabel: string;
    readonly cancelLabel?: string;
    readonly text?: string;
    readonly isDanger?: boolean;
  },
  questions: readonly Question<Value>[],
  notice?: string,
): Promise<Chosen<Value> | null> {
  let result: Chosen<Value> | null = null;

  function Choices({ onClose }: { readonly onClose: () => void }): VNode<any> {
    const [chosen, setChosen] = useState(questions.map(() => 0));
    const [notifies, setNotifies] = useState(true);
    const onSubmit = (): void => {
      result = { values: questions.map(({ options }, at) => options[chosen[at]!]!.value), sendsNoMail: !notifies };
    };
    const group = ({ label, options }: Question<Value>, at: number): VNode<any> =>
      h(
        'fieldset',
        { class: 'event-choices' },
        h('legend', null, label),
        options.map((option, index) =>
          h(CheckField, {
            ...option,
            value: chosen[at] === index,
            onChange: () => setChosen(chosen.with(at, index)),
            input: { type: 'radio', name: `choice-${at}` },
          }),
        ),
      );
    return h(
      FormDialog,
      { cancelLabel: words.cancel, ...dialog, onSubmit, onClose },
      text && h('p', null, text),
      questions.map(group),
      notice && h(CheckField, { label: notice, value: notifies, onChange: setNotifies }),
    );
  }

  return showDialog<Chosen<Value> | null>((close) => h(Choices, { onClose: () => close(result) }));
}

interface Reach {
  readonly scope: Scope;
  readonly sendsNoMail: boolean;
}

export const entirely: Reach = { scope: 'all', sendsNoMail: false };

/** Resolves to null if the user cancels. */
export async function askScope(
  purpose: keyof typeof words.scope.titles,
  scopes: readonly Scope[] = ['this', 'following', 'all'],
  notice?: string,
): Promise<Reach | null> {
  const { titles, submit, label, options } = words.scope;
  const chosen = await choose(
    { title: titles[purpose], submitLabel: submit[purpose], isDanger: purpose === 'delete' },
    [{ label, options: scopes.map((value) => ({ value, label: options[value] })) }],
    notice,
  );
  return chosen && { scope: chosen.values[0]!, sendsNoMail: chosen.sendsNoMail };
}

/** Returns the label of the box that decides about the messages for a change, if it has any. */
export function noticeFor({ hasGuests, mayEdit, isCancelled, answer }: EventOccurrence): string | undefined {
  if (!hasGuests || isCancelled || answer === 'declined') return undefined;
  return mayEdit ? words.notice.guests : words.notice.organiser;
}

/** Asks also about a single meeting, because Undo cannot take back the messages. */
export async function askRemoval(event: EventOccurrence): Promise<Reach | null> {
  const notice = noticeFor(event);
  if (event.isRepeating) return await askScope('delete', event.mayEdit ? undefined : guestScopes, notice);
  if (notice === undefined) return entirely;

  const { cancelMeeting, leaveMeeting } = words.outcome;
  const dialog = { ...cancelMeeting, ...(!event.mayEdit && { title: leaveMeeting }), isDanger: true };
  const chosen = await choose(dialog, [], notice);
  return chosen && { scope: 'all', sendsNoMail: chosen.sendsNoMail };
}

async function askConflicts(fields: EventFields, conflicts: readonly Conflict[]): Promise<Partial<EventFields> | null> {
  const { title, text, choices, empty } = words.conflict;
  const questionOf = (conflict: Conflict): Question<Partial<EventFields>> => {
    const options = (['mine', 'theirs'] as const).map((side) => {
      const value = { [conflict.field]: conflict[side] };
      return { value, label: choices[side], hint: fieldText({ ...fields, ...value }, conflict.field) || empty };
    });
    if (conflict.field === 'description')
      options.push({ value: { description: `${conflict.theirs}\n\n${conflict.mine}` }, label: choices.both, hint: '' });
    return { label: words.fields[conflict.field], options };
  };

  const chosen = await choose({ title, text, submitLabel: words.editor.save }, conflicts.map(questionOf));
  return chosen && Object.assign({}, ...chosen.values);
}

/** Only the organiser can split a series. */
export const guestScopes: readonly Scope[] = ['this', 'all'];

async function scopeFor(draft: Draft, event: EventDetails, changed: Partial<EventFields>): Promise<Reach | null> {
  if (!event.isRepeating || Object.keys(changed).every((name) => name === 'isPrivate')) return entirely;
  if (!event.mayEdit) return await askScope('change', guestScopes);
  if (addsFile(draft) && !('repetition' in changed)) return await askScope('change', ['this']);
  return await askScope('change', 'repetition' in changed ? ['following', 'all'] : undefined);
}

async function create({ collectionId, uid, fields, mayExist, sendsNoMail = false }: Draft): Promise<EventChange> {
  const created = await setEvent({ action: 'create', collectionId, uid, fields, sendsNoMail });
  const stored = mayExist && created.ref && (await getEvent(created.ref));
  if (!stored) return created;

  // The stored event may lack what the user has typed since the first attempt.
  const updated = await setEvent({
    action: 'update',
    ref: stored.ref,
    scope: 'all',
    fields,
    base: stored,
    sendsNoMail,
  });
  return { ...updated, undo: null };
}

/** Sends only the changed fields. Resolves to null if the user cancels a question. */
export async function saveDraft(draft: Draft): Promise<EventChange | null> {
  const { event, collectionId, sendsNoMail = false } = draft;
  if (event === null) return await create(draft);

  const fields = changedFields(draft.fields, draft.base);
  const base = changedFields(draft.base, draft.fields);
  const scope = (await scopeFor(draft, event, fields))?.scope;
  if (scope === undefined) return null;

  for (;;) {
    const change = await setEvent({
      action: 'update',
      ref: event.ref,
      scope,
      fields,
      base,
      sendsNoMail,
      ...(isMoved(draft) && { moveTo: collectionId }),
    });
    if (change.conflicts.length === 0) return change;

    const chosen = await askConflicts(draft.fields, change.conflicts);
    if (chosen === null) return null;
    Object.assign(fields, chosen);
    for (const { field, theirs } of change.conflicts) Object.assign(base, { [field]: theirs });
  }
}
