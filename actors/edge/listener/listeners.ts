/** Opens all listeners of an edge or none, and closes them gracefully. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { ClientListener } from './client-listener.ts';

/** One that is idle leaves at once, any other behind the answer that is being made. */
interface WatchedSession {
  letGo(): void;
  cutOff(): void;
}

/**
 * Where it listens, in the order of the doors; tells the port where 0 was asked for.
 * @throws what the system says of one of them, e.g. EADDRINUSE
 */
export async function openListeners(
  listeners: readonly ClientListener[],
): Promise<readonly { readonly host: string; readonly port: number }[]> {
  const opened = await Promise.allSettled(listeners.map((listener) => listener.open()));
  const failed = opened.find((each) => each.status === 'rejected');
  if (failed !== undefined) {
    await Promise.all(listeners.map((listener) => listener.close()));
    throw failed.reason;
  }
  return opened.flatMap((each) =>
    each.status === 'fulfilled' ? [{ host: each.value.address, port: each.value.port }] : [],
  );
}

/** Settles when the last session is gone; what is there after `graceMs` is cut off. */
export async function closeListeners(
  listeners: readonly ClientListener[],
  guests: Iterable<WatchedSession>,
  clock: Clock,
  graceMs: number,
): Promise<void> {
  const closed = Promise.all(listeners.map((listener) => listener.close()));
  for (const guest of guests) guest.letGo();
  const cancel = clock.after(graceMs, () => {
    for (const guest of guests) guest.cutOff();
  });
  await closed;
  cancel();
}
