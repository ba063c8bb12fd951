/**
 * The responses and WebSockets that stay open for hours, on all listeners of a node.
 *
 * They have limits of their own, so that they cannot use up the slots of requests and probes. They end when the node drains or stops.
 */
import type { Http2ServerRequest } from 'node:http2';
import type { HttpBindings } from '@hono/node-server';
import type { Admission } from '../listener/admission.ts';
import { type DrainOptions, followDrain } from '../listener/follow-drain.ts';
import { ConnectionSlots, streamPlaces } from './connection-slots.ts';
import type { RequestClient } from './request-client.ts';
import { whenResponded } from './request-end.ts';

/** The kernel then finds a client that has vanished. */
const keepAliveMs = 120_000;

export class OpenStreams {
  readonly #slots = new ConnectionSlots(streamPlaces);
  readonly #streams = new Set<{ readonly end: () => void }>();
  readonly #admission: Pick<Admission, 'openTo'> = { openTo: 'all' };
  readonly #drain: DrainOptions | undefined;
  #unfollowDrain: (() => void) | undefined;

  constructor(drain: DrainOptions | undefined) {
    this.#drain = drain;
  }

  /** Returns false if there is no room. The connection takes no new requests after the stream, so it never needs its former slot again. */
  add(bindings: HttpBindings, { address, isLocal }: RequestClient, end: () => void): boolean {
    const leave = this.#admission.openTo === 'none' ? null : this.#slots.enter(address, { isLocal });
    if (leave === null) return false;
    this.#unfollowDrain ??= this.#drain && followDrain(this.#drain, this.#admission, () => this.#endAll());
    const { incoming, outgoing } = bindings;
    incoming.setTimeout(0);
    incoming.socket.setKeepAlive(true, keepAliveMs);
    if (incoming.httpVersionMajor === 1) outgoing.shouldKeepAlive = false;
    const session = (incoming as { readonly stream?: Http2ServerRequest['stream'] }).stream?.session;
    const stream = { end };
    this.#streams.add(stream);
    whenResponded(bindings, () => {
      this.#streams.delete(stream);
      leave();
      session?.close();
    });
    return true;
  }

  stop(): void {
    this.#unfollowDrain?.();
    this.#admission.openTo = 'none';
    this.#endAll();
  }

  #endAll(): () => void {
    for (const { end } of this.#streams) end();
    return () => undefined;
  }
}
