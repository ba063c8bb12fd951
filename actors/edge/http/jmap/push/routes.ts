/** The routes of EventSource and WebSocket. A stream starts only when its states are known, so it misses no later change. */
import type { Context, Hono } from 'hono';
import { waitAtMost } from '../../../../../runtime/base/waiting.ts';
import { FairPermits } from '../../../../../runtime/threads/fair-permits.ts';
import { limits } from '../../../jmap/call.ts';
import { StateFollower } from '../../../jmap/push/follower.ts';
import { problem, unavailableText } from '../../http-app.ts';
import type { JmapEdge, JmapEnv } from '../context.ts';
import { parseEventSource, serveEventSource } from './event-source.ts';
import { PushStream } from './stream.ts';

/** On one node. */
export const streamsPerAccountMax = 50;
const loadMsMax = 20_000;

interface AccountStreams {
  count: number;
  /** For the requests on its WebSockets. */
  readonly permits: FairPermits;
}

export function addPushRoutes(app: Hono<JmapEnv>, edge: JmapEdge): void {
  const streams = new Streams(edge);
  app.get('/jmap/events', async (c) => {
    const request = parseEventSource(c.req.query());
    if (request === null)
      return problem(
        400,
        'bad request',
        'types must be * or a list of names, closeafter state or no, and ping a number.',
      );
    if (c.env.incoming.method === 'HEAD') return c.body(null, 200, { 'content-type': 'text/event-stream' });
    const opened = await streams.open(c);
    if (opened instanceof Response) return opened;
    serveEventSource(edge.context.clock, opened.stream, c.env.outgoing, request, c.req.header('last-event-id'));
    return c.body(null);
  });
  app.get('/jmap/ws', async (c) => {
    const { incoming, upgrade } = c.env;
    if (upgrade === undefined || c.req.header('sec-websocket-protocol')?.split(/ *, */).includes('jmap') !== true)
      return problem(400, 'bad request', 'Open a WebSocket with the subprotocol "jmap".');
    const { serveWebSocket } = await import('./web-socket.ts');
    const opened = await streams.open(c);
    if (opened instanceof Response) return opened;
    const { socket, head } = upgrade();
    serveWebSocket({ edge, login: c.get('login'), ...opened }, incoming, socket, head);
    return c.body(null);
  });
}

class Streams {
  readonly #edge: JmapEdge;
  readonly #follower: StateFollower;
  readonly #accounts = new Map<string, AccountStreams>();

  constructor(edge: JmapEdge) {
    this.#edge = edge;
    this.#follower = new StateFollower(edge.context);
  }

  /** Returns the refusal, or a stream that closes with its connection, its credential and the node. */
  async open(c: Context<JmapEnv>): Promise<Response | { readonly stream: PushStream; readonly permits: FairPermits }> {
    const { incoming, outgoing, upgrade, keepOpen } = c.env;
    const login = c.get('login');
    const { accountId } = login.caller.facts;
    const account = this.#accounts.get(accountId) ?? {
      count: 0,
      permits: new FairPermits(limits.maxConcurrentRequests / 2, Infinity),
    };
    if (account.count >= streamsPerAccountMax)
      return later(
        429,
        'too many requests',
        `An account can have ${streamsPerAccountMax} push connections. Close one first.`,
      );
    account.count++;
    this.#accounts.set(accountId, account);
    const loaded = Promise.withResolvers<boolean>();
    const stream = new PushStream(this.#follower, login.caller.facts, () => loaded.resolve(true));
    const close = (): void => stream.close();
    let isOpen = true;
    stream.onClose(() => {
      isOpen = false;
      loaded.resolve(false);
      if (--account.count === 0) this.#accounts.delete(accountId);
    });
    stream.onClose(this.#edge.watch(login, close));
    if (upgrade === undefined) outgoing.on('close', close);
    else incoming.socket.on('close', close);
    if (incoming.socket.destroyed) close();
    const isLoaded = await waitAtMost(this.#edge.context.clock, loadMsMax, loaded.promise);
    if (isLoaded === true && isOpen && keepOpen(close)) return { stream, permits: account.permits };
    close();
    return later(503, 'unavailable', unavailableText);
  }
}

function later(status: number, title: string, detail: string): Response {
  const response = problem(status, title, detail);
  response.headers.set('retry-after', '5');
  return response;
}
