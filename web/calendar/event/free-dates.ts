/** The button with which the organiser agrees that a room takes only the free dates of a series. */
import { h, type VNode } from 'preact';
import type { EventRef } from '../../../actors/edge/jmap/calendar/shapes.ts';
import { Button } from '../../common/button.ts';
import { eventWords as words } from '../words/event.ts';
import { setEvent } from './saving.ts';

export function FreeDatesButton({
  eventRef,
  onAsked,
}: {
  readonly eventRef: EventRef;
  readonly onAsked: () => void;
}): VNode<any> {
  const onClick = async (): Promise<void> => {
    await setEvent({ action: 'bookFreeDates', ref: eventRef });
    onAsked();
  };
  return h(Button, { onClick }, words.rooms.bookFreeDates);
}
