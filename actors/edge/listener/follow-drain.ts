/**
 * Applies the drain of the node to the listeners of one thread.
 *
 * A load balancer learns of a drain only from its next health checks, and cannot retry a connection that was greeted with a
 * refusal. Its clients are therefore admitted for a little longer than others.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Admission } from './admission.ts';

/** Topic published by the core: true while this node refuses new sessions. */
const closedTopic = 'closed';

export interface DrainOptions {
  readonly core: Pick<CoreApi, 'subscribe'>;
  readonly clock: Clock;
  /** `balancer.drainDelayMs` on a node that has a listener with the PROXY protocol. Defaults to 0. */
  readonly drainDelayMs?: number;
}

/**
 * Returns a function that ends the subscription.
 * @param whenClosed called once no client is admitted any more; the function that it returns is called when the drain ends
 */
export function followDrain(
  { core, clock, drainDelayMs = 0 }: DrainOptions,
  admission: Pick<Admission, 'openTo'>,
  whenClosed?: () => () => void,
): () => void {
  let cancel: (() => void) | undefined;
  const close = (): void => {
    admission.openTo = 'none';
    cancel = whenClosed?.();
  };
  const unsubscribe = core.subscribe(closedTopic, (isDrained) => {
    if (isDrained !== true) {
      cancel?.();
      admission.openTo = 'all';
    } else if (admission.openTo === 'all') {
      admission.openTo = 'proxied';
      if (drainDelayMs === 0) close();
      else cancel = clock.after(drainDelayMs, close);
    }
  });
  return () => {
    unsubscribe();
    cancel?.();
  };
}
