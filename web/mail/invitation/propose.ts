/** The dialog in which a guest proposes another time, in their own time zone. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { EventOccurrence, Proposal } from '../../../actors/edge/jmap/calendar/shapes.ts';
import { FormDialog, showDialog } from '../../common/dialog.ts';
import { TextArea, TextField } from '../../common/form.ts';
import { toast } from '../../common/toast.ts';
import { collections } from '../words/collections.ts';

interface Props {
  /** The meeting's time in the viewer's zone. An offset is ignored. */
  readonly time: Pick<EventOccurrence, 'start' | 'end' | 'isAllDay' | 'isRepeating'>;
  readonly organiser: string;
  readonly send: (proposal: Proposal) => Promise<unknown>;
}

const words = collections.propose;
const dayMs = 86_400_000;

const wallMsOf = (text: string): number => Date.parse(text.length === 10 ? text : `${text.slice(0, 16)}Z`);

function ProposeDialog({ time, organiser, send, onClose }: Props & { onClose: () => void }): VNode<any> {
  const { isAllDay, isRepeating } = time;
  const textOf = (wallMs: number): string => new Date(wallMs).toISOString().slice(0, isAllDay ? 10 : 16);
  // The field shows the last day, and the end is the day after.
  const lastDayMs = isAllDay ? dayMs : 0;
  const first = { start: textOf(wallMsOf(time.start)), end: textOf(wallMsOf(time.end) - lastDayMs) };
  const [{ start, end }, setSpan] = useState(first);
  const [lengthMs, setLength] = useState(wallMsOf(first.end) - wallMsOf(first.start));
  const [comment, setComment] = useState('');

  const setStart = (text: string): void =>
    setSpan({ start: text, end: Number.isNaN(wallMsOf(text)) ? end : textOf(wallMsOf(text) + lengthMs) });
  const setEnd = (text: string): void => {
    setSpan({ start, end: text });
    if (wallMsOf(text) >= wallMsOf(start)) setLength(wallMsOf(text) - wallMsOf(start));
  };
  const onSubmit = async (): Promise<void> => {
    if (start === first.start && end === first.end) throw new Error(words.unchanged);

    const timeZone = isAllDay ? null : new Intl.DateTimeFormat().resolvedOptions().timeZone;
    const span = isAllDay ? { start, end: textOf(wallMsOf(end) + dayMs) } : { start: `${start}:00`, end: `${end}:00` };
    await send({ time: { ...span, timeZone, isAllDay }, comment });
    toast(words.sent(organiser), { key: 'event' });
  };

  const input = { type: isAllDay ? 'date' : 'datetime-local', required: true, max: textOf(Date.UTC(2999, 11, 31)) };
  return h(
    FormDialog,
    { title: words.title, submitLabel: words.send, onSubmit, onClose },
    h('p', null, words.explanation(organiser)),
    isRepeating && h('p', { class: 'muted' }, words.oneDate),
    h(TextField, { label: words.start, value: start, onChange: setStart, input }),
    h(TextField, { label: words.end, value: end, onChange: setEnd, input }),
    h(TextArea, {
      label: words.note,
      value: comment,
      onChange: setComment,
      input: { rows: 2, maxLength: 2_000, dir: 'auto' },
    }),
  );
}

export const askProposal = (props: Props): Promise<void> =>
  showDialog((close) => h(ProposeDialog, { ...props, onClose: () => close() }));
