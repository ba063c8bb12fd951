/**
 * Delivers transport events to the listener in order, and never from within one of its own calls.
 *
 * Guarantees: link events run in their own event-loop turns. Frames are delivered immediately unless an earlier event is
 * queued. Nothing is delivered after `stop`.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { Frame, Lane, TransportEvents } from './transport.ts';

export class MeshEventReporter {
  readonly #clock: Clock;
  #events: TransportEvents | null = null;
  #waiting: ((events: TransportEvents) => void)[] = [];
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  listen(events: TransportEvents): void {
    this.#events = events;
  }

  stop(): void {
    this.#isStopped = true;
    this.#waiting = [];
  }

  tell(event: (events: TransportEvents) => void): void {
    if (this.#isStopped) return;
    this.#waiting.push(event);
    if (this.#waiting.length === 1) this.#clock.soon(() => this.#drain());
  }

  received(from: NodeId, lane: Lane, frame: Frame): void {
    if (this.#isStopped) return;
    if (this.#waiting.length > 0) this.tell((events) => events.received(from, lane, frame));
    else this.#events?.received(from, lane, frame);
  }

  #drain(): void {
    // One at a time: whoever is told may stop this, and what happens meanwhile comes behind.
    for (let at = 0; at < this.#waiting.length; at++) {
      const events = this.#events;
      if (events !== null) this.#waiting[at]!(events);
    }
    this.#waiting = [];
  }
}
