/**
 * Batches outgoing messages into one frame per peer, stream and turn. Messages that promise durability wait for the fsync.
 *
 * Guarantees: messages of one group to one peer on one stream are sent in order.
 *
 * A commit notice *trails*: it waits up to `trailMs` for another frame to its peer, because a frame costs both ends far more
 * than one more message in it.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import type { Lane, Transport } from '../../mesh/transport.ts';
import type { HostedGroup } from '../hosted-group.ts';
import { frameVersion, type WireMessage } from './wire.ts';

interface Queue {
  readonly to: NodeId;
  readonly lane: Lane;
  messages: WireMessage[];
  bytes: number;
  /** True if the queue holds a message that does not trail. */
  isDue: boolean;
}

interface Waiting {
  readonly group: HostedGroup | null;
  readonly to: NodeId;
  readonly lane: Lane;
  readonly message: WireMessage;
  readonly bytes: number;
  readonly order: number;
  readonly trails: boolean;
}

export interface FrameBounds {
  readonly frameBytesMax: number;
  readonly frameMessagesMax: number;
}

/** The estimated size of a message without its payloads. */
const messageBytes = 64;
/** A follower's state can lag by three times this: a notice waits, then its answer, then the next notice. */
export const trailMs = 25;

export class MessageSender {
  readonly #transport: Transport;
  readonly #bounds: FrameBounds;
  /** The queues in order of first use. `#queueOf` indexes them by stream and peer. */
  readonly #queues: Queue[] = [];
  readonly #queueOf: Record<Lane, Map<NodeId, Queue>> = { control: new Map(), log: new Map(), bulk: new Map() };
  readonly #clock: Clock;
  #waiting: Waiting[] = [];
  #cancelTrail: (() => void) | undefined;

  constructor(transport: Transport, clock: Clock, bounds: FrameBounds) {
    this.#clock = clock;
    this.#transport = transport;
    this.#bounds = bounds;
  }

  /** Returns the bytes queued in this turn plus those that the peer has not read yet. */
  bytesUnderWay(to: NodeId, lane: Lane): number {
    return (this.#queueOf[lane].get(to)?.bytes ?? 0) + this.#transport.bytesInFlight(to, lane);
  }

  /** @param bytes the size of the payloads in the message */
  send(to: NodeId, lane: Lane, message: WireMessage, bytes: number, trails = false): void {
    let queue = this.#queueOf[lane].get(to);
    if (queue === undefined) {
      queue = { to, lane, messages: [], bytes: 0, isDue: false };
      this.#queueOf[lane].set(to, queue);
      this.#queues.push(queue);
    }
    const grown = queue.bytes + messageBytes + bytes;
    const isFull = queue.messages.length >= this.#bounds.frameMessagesMax || grown > this.#bounds.frameBytesMax;
    if (isFull && queue.messages.length > 0) this.#flushQueue(queue);
    queue.messages.push(message);
    queue.bytes += messageBytes + bytes;
    if (!trails) queue.isDue = true;
  }

  /** Sends the message now, in a frame of its own. An older release rejects the entire frame that has a kind unknown to it. */
  sendAlone(to: NodeId, lane: Lane, message: WireMessage): void {
    const queue = this.#queueOf[lane].get(to);
    if (queue !== undefined) this.#flushQueue(queue);
    this.#transport.send(to, lane, [frameVersion, [message]]);
  }

  /** Sends the message once everything queued in the pending batch up to `order` is durable. */
  sendAfter(
    order: number,
    group: HostedGroup | null,
    to: NodeId,
    lane: Lane,
    message: WireMessage,
    bytes: number,
    trails = false,
  ): void {
    if (group !== null) group.waitingMessages++;
    this.#waiting.push({ group, to, lane, message, bytes, order, trails });
  }

  /** Releases the messages that waited for everything up to `order` to be durable. */
  durable(order: number): void {
    let count = 0;
    for (const { group, to, lane, message, bytes, trails, order: at } of this.#waiting) {
      if (at > order) break;
      count++;
      if (group !== null) {
        group.waitingMessages--;
        invariant(group.waitingMessages >= 0, 'a message is sent at most once');
      }
      this.send(to, lane, message, bytes, trails);
    }
    this.#waiting = count === this.#waiting.length ? [] : this.#waiting.slice(count);
  }

  /** Ends the turn: sends the queues that are due. */
  flush(): void {
    for (const queue of this.#queues) {
      if (queue.isDue) this.#flushQueue(queue);
      else if (queue.messages.length > 0) {
        this.#cancelTrail ??= this.#clock.after(trailMs, () => this.flushAll());
      }
    }
  }

  /** Sends all queues, including those with only trailing messages. */
  flushAll(): void {
    this.#cancelTrail?.();
    this.#cancelTrail = undefined;
    for (const queue of this.#queues) this.#flushQueue(queue);
  }

  #flushQueue(queue: Queue): void {
    const { to, lane, messages } = queue;
    if (messages.length === 0) return;
    queue.messages = [];
    queue.bytes = 0;
    queue.isDue = false;
    this.#transport.send(to, lane, [frameVersion, messages]);
  }
}
