/** The inside of the log thread: receives the batches of all feeds, and answers the calls of `LogThread`. */
import { flushCompileCache } from 'node:module';
import { BroadcastChannel, type MessagePort, parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import type { Outcome } from '../actor/request.ts';
import { systemClock } from '../base/clock.ts';
import { errorData, OperationError, refused } from '../base/errors.ts';
import type { CoreApi } from './core-api.ts';
import { type FeedBatch, type FeedItem, feedChannelName, feedSlot, sharedFeedState } from './log-feed.ts';
import { closeTopic, type LogThreadCall, type LogThreadMessage, type LogThreadSeed } from './log-thread.ts';
import { RestingHeap } from './resting-heap.ts';

export interface LogService {
  take(thread: string, items: readonly FeedItem[]): void;
  /** Reports lines that the feeds dropped since the last call. */
  dropped(count: number): void;
  readonly handlers: ReadonlyMap<string, (argument: unknown) => unknown>;
  /** Reports an unexpected error of a handler. */
  bug(error: unknown): void;
  close(): Promise<void>;
}

const send = (message: LogThreadMessage): void => parentPort?.postMessage(message);

export async function runLogThread<Config>(
  open: (config: Config, count: CoreApi['count']) => Promise<LogService>,
): Promise<void> {
  const { threads, config } = workerData as LogThreadSeed;
  const state = sharedFeedState()!;
  const service = await open(config as Config, (...count) => send({ count }));
  const take = (thread: string, { items, lines }: FeedBatch): void => {
    service.take(thread, items);
    Atomics.sub(state, feedSlot.backlog, lines);
    Atomics.notify(state, feedSlot.backlog);
    const dropped = Atomics.exchange(state, feedSlot.dropped, 0);
    if (dropped > 0) service.dropped(dropped);
  };
  const channels = threads.map((thread) => ({ thread, channel: new BroadcastChannel(feedChannelName(thread)) }));
  // A backlog at this point was lost with the previous run of the thread.
  Atomics.add(state, feedSlot.dropped, Math.max(0, Atomics.exchange(state, feedSlot.backlog, 0)));
  Atomics.store(state, feedSlot.isOpen, 1);
  Atomics.notify(state, feedSlot.isOpen);
  for (const { thread, channel } of channels) {
    channel.onmessage = (event) => take(thread, (event as MessageEvent).data as FeedBatch);
  }

  const close = async (): Promise<void> => {
    // Ports have no order between them, so batches that were sent before this call may still be queued.
    for (const { thread, channel } of channels) {
      // Node accepts a BroadcastChannel here, although its types do not.
      const port = channel as unknown as MessagePort;
      for (let next = receiveMessageOnPort(port); next !== undefined; next = receiveMessageOnPort(port)) {
        take(thread, next.message as FeedBatch);
      }
    }
    await service.close();
  };
  const outcomeOf = async ({ topic, argument }: LogThreadCall): Promise<Outcome> => {
    try {
      const handler = topic === closeTopic ? close : service.handlers.get(topic);
      if (handler === undefined) throw refused('unknownTopic', `Cannot inspect the unknown topic "${topic}".`);
      return { ok: true, answer: await handler(argument) };
    } catch (error) {
      if (!(error instanceof OperationError)) service.bug(error);
      return { ok: false, error: errorData(error) };
    }
  };
  parentPort?.on('message', (call: LogThreadCall) => {
    void outcomeOf(call).then((outcome) => send({ id: call.id, outcome }));
  });
  flushCompileCache();
  // Ends with the thread.
  void new RestingHeap(systemClock, { collectsEarly: true });
}
