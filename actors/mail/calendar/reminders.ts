/** Converts between alarms and the simple reminders that a user chooses on the page. */
import { dayMs } from '../../../runtime/base/durations.ts';
import { type Component, firstOf, parameterOf, textOf } from './content-lines.ts';
import { newProperty } from './edit.ts';
import { durationOf } from './values.ts';

export interface Reminder {
  readonly by: 'notification' | 'mail';
  /** Before the start, which is midnight for an all-day event. Negative if after it. */
  readonly minutesBefore: number;
}

/** Null for an alarm that the editor cannot show, such as one at a fixed time. */
export function reminderOf(alarm: Component): Reminder | null {
  const action = textOf(alarm, 'ACTION').toUpperCase();
  const trigger = textOf(alarm, 'TRIGGER');
  const length = durationOf(trigger.replace(/^-/, ''));
  if (alarm.name !== 'VALARM' || length === null || !['DISPLAY', 'AUDIO', 'EMAIL'].includes(action)) return null;
  if (/END/i.test(parameterOf(firstOf(alarm, 'TRIGGER'), 'RELATED'))) return null;

  const minutes = Math.round((length.days * dayMs + length.exactMs) / 60_000);
  return {
    by: action === 'EMAIL' ? 'mail' : 'notification',
    minutesBefore: trigger.startsWith('-') ? minutes : 0 - minutes,
  };
}

/** RFC 5545 §3.6.6 */
export function alarmOf({ by, minutesBefore }: Reminder, address: string): Component {
  const minutes = Math.abs(minutesBefore);
  const length = minutes > 0 && minutes % 1_440 === 0 ? `P${minutes / 1_440}D` : `PT${minutes}M`;
  const properties = [
    newProperty('ACTION', by === 'mail' ? 'EMAIL' : 'DISPLAY'),
    newProperty('TRIGGER', `${minutesBefore > 0 ? '-' : ''}${length}`),
    newProperty('DESCRIPTION', 'Reminder'),
    ...(by === 'mail' ? [newProperty('SUMMARY', 'Reminder'), newProperty('ATTENDEE', `mailto:${address}`)] : []),
  ];
  return { name: 'VALARM', properties, components: [] };
}
