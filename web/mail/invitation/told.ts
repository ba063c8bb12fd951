/** Says who gets a message about a change of a meeting, for the calendar and for the card of an invitation. */
import type { EventChange } from '../../../actors/edge/jmap/calendar/shapes.ts';
import { locale } from '../../common/language.ts';
import { toast } from '../../common/toast.ts';
import { collections } from '../words/collections.ts';
import { origin } from '../words/origin.ts';

const words = collections.told;
const namedMax = 3;

function listed(addresses: readonly string[]): string {
  if (addresses.length <= namedMax) return new Intl.ListFormat(locale).format(addresses);
  return `${addresses.slice(0, namedMax).join(', ')} ${origin.invitation.more(addresses.length - namedMax)}`;
}

export function toldText({ told }: EventChange): string {
  const sentences = (['notified', 'held', 'failed', 'untold'] as const).flatMap((kind) =>
    told?.[kind]?.length ? words[kind](listed(told[kind])) : [],
  );
  return sentences.join(' ');
}

/** @param undo is offered if the change can be taken back */
export function toastChange(text: string, change: EventChange, undo?: { label: string; run: () => unknown }): void {
  toast(`${text} ${toldText(change)}`.trim(), {
    key: 'event',
    tone: change.told?.failed?.length ? 'bad' : 'good',
    ...(undo && change.undo !== null && { action: undo }),
  });
}
