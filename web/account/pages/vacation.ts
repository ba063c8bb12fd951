/** The automatic reply. Its days are whole days in the time zone of the browser. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Vacation } from '../../../actors/edge/http/self-service/shapes.ts';
import { Button } from '../../common/button.ts';
import { Form, TextArea, TextField } from '../../common/form.ts';
import { Badge, Card, Page } from '../../common/layout.ts';
import { Link } from '../../common/router.ts';
import { loaded, Notice } from '../../common/states.ts';
import { toast } from '../../common/toast.ts';
import { useLoad } from '../../common/use-load.ts';
import { own } from '../api.ts';

const states = {
  off: { tone: 'neutral', label: 'Off', text: 'No reply is sent.' },
  scheduled: { tone: 'info', label: 'Scheduled', text: 'Replies begin on the first day.' },
  on: { tone: 'good', label: 'On', text: 'Senders get this reply. Mailing lists and spam do not.' },
  ended: { tone: 'neutral', label: 'Ended', text: 'The last day has passed, so no reply is sent.' },
} as const;

export function VacationPage(): VNode<any> {
  const load = useLoad(() => Promise.all([own('vacation-show', {}), own('forward-show', {})]), []);
  const forwarding = h(Link, { href: '/account/forwarding' }, 'forward your mail');
  return h(
    Page,
    { title: 'Vacation reply', description: 'Tell people who write to you that you are away.' },
    loaded(load, ([initial, { forward }]) => [
      forward?.keepsCopy === false &&
        h(Notice, { tone: 'warning' }, 'No reply is sent while you ', forwarding, ' without keeping a copy.'),
      h(VacationCard, { initial }),
    ]),
  );
}

/** Returns the local day of a time as a date field spells it. */
function dayOf(time: string | null | undefined, offsetMs: number): string {
  if (time == null) return '';
  const date = new Date(Date.parse(time) + offsetMs);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

/** Counts in days, because a day on which the clocks change does not have 24 hours. */
function startOf(day: string, daysLater: number): number | null {
  if (day === '') return null;
  const date = new Date(`${day}T00:00`);
  return date.setDate(date.getDate() + daysLater);
}

function VacationCard({ initial }: { readonly initial: Vacation }): VNode<any> {
  const [state, setState] = useState(initial.state);
  const stored = initial.vacation;
  const [draft, setDraft] = useState({
    subject: stored?.subject ?? '',
    text: stored?.text ?? '',
    first: dayOf(stored?.from, 0),
    last: dayOf(stored?.until, -1),
    days: String(stored?.days ?? 7),
  });
  const field = (name: keyof typeof draft) => ({
    value: draft[name],
    onChange: (value: string) => setDraft((last) => ({ ...last, [name]: value })),
  });
  const save = async (): Promise<void> => {
    const { subject, text, first, last, days } = draft;
    const dates = { fromMs: startOf(first, 0), untilMs: startOf(last, 1) };
    const vacation = { subject: subject.trim() || null, text, days: Number(days), ...dates };
    setState((await own('vacation-set', { vacation })).state);
    toast('The vacation reply is saved.');
  };
  const turnOff = async (): Promise<void> => {
    setState((await own('vacation-set', { vacation: null })).state);
    toast('The vacation reply is off.');
  };
  const { tone, label, text } = states[state];
  const date = { type: 'date', min: '2000-01-01', max: '9998-12-31' };
  return h(
    Card,
    { title: 'Your reply', description: text, actions: h(Badge, { tone }, label) },
    h(
      Form,
      {
        submitLabel: state === 'off' ? 'Turn on' : 'Save',
        onSubmit: save,
        actions: state !== 'off' && h(Button, { kind: 'danger', onClick: turnOff }, 'Turn off'),
      },
      h(TextField, {
        label: 'Subject',
        ...field('subject'),
        hint: 'If empty, “Auto:” and the subject of the message.',
        input: { maxlength: 300 },
      }),
      h(TextArea, { label: 'Message', ...field('text'), input: { required: true, rows: 6, maxlength: 16_000 } }),
      h(
        'div',
        { class: 'field-row' },
        h(TextField, { label: 'First day', ...field('first'), hint: 'If empty, at once.', input: date }),
        h(TextField, {
          label: 'Last day',
          ...field('last'),
          hint: 'If empty, until turned off.',
          input: { ...date, min: draft.first || date.min },
        }),
        h(TextField, {
          label: 'Days between replies',
          ...field('days'),
          hint: 'To the same sender.',
          input: { type: 'number', required: true, min: 1, max: 365 },
        }),
      ),
    ),
  );
}
