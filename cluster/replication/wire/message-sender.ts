/**
 * Msgs on their way out: those of one turn to one peer go in one frame a lane, and what promises something durable waits.
 *
 * Promises: msgs of one group to one peer leave in the order in which they came, unless their lanes differ.
 *
 * The word of what is committed *trails*: it rides with the next frame to its peer, and gets one of its own after `trailMs`. A frame
 * costs both ends far more than a msg in it does.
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
  /** Not all of its msgs trail. */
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

/** Of a msg beside the payloads in it. */
const messageBytes = 64;
/** A follower's state may be older by three times as much: a notice waits, then its answer, then the next notice. */
export const trailMs = 25;

export class MessageSender {
  readonly #transport: Transport;
  readonly #bounds: FrameBounds;
  /** In the order in which they were first used, and by where they lead. */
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

  /** Gathered for it in this turn, or not taken by it yet. */
  bytesUnderWay(to: NodeId, lane: Lane): number {
    return (this.#queueOf[lane].get(to)?.bytes ?? 0) + this.#transport.bytesInFlight(to, lane);
  }

  /** @param bytes of the payloads in it */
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

  /** Leaves when all that was gathered up to `order` is durable. */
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

  /** All that was gathered up to `order` is durable. */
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

  /** The turn is over. */
  flush(): void {
    for (const queue of this.#queues) {
      if (queue.isDue) this.#flushQueue(queue);
      else if (queue.messages.length > 0) {
        this.#cancelTrail ??= this.#clock.after(trailMs, () => this.flushAll());
      }
    }
  }

  /** Also what trails. */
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
