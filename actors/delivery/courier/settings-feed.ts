/** Follows the current cluster settings, including the secrets that only a node may read. */
import type { Principal } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { ClusterSettings } from '../delivery-domain/policy.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import type { CourierLimits } from './limits.ts';

export interface FeedContext {
  readonly core: CoreApi;
  readonly principal: Principal;
  readonly clock: Clock;
  readonly limits: CourierLimits;
  readonly log: Logger;
}

/** Calls `take` with each state of them, once its secrets are known: until then those of before hold. Returns what ends that. */
export function followSettings(
  { core, principal, clock, limits, log }: FeedContext,
  take: (settings: ClusterSettings) => void,
): () => void {
  let latest = 0;
  const read = async (published: ClusterSettings, number: number, waitMs: number): Promise<void> => {
    try {
      const whole = await core.query(clusterSettings, { kind: 'all', withSecrets: true }, { principal });
      if (number === latest) take({ ...published, ...whole });
    } catch (error) {
      if (number !== latest) return;
      log.warn({ err: error }, 'could not read the relay password; retrying');
      const nextMs = backoffMs(waitMs, 1, limits.repeatMsMax);
      clock.after(waitMs, () => {
        if (number === latest) void read(published, number, nextMs);
      });
    }
  };
  const unsubscribe = core.subscribe('settings', (published) => {
    const settings = published as ClusterSettings;
    const number = ++latest;
    // The topic is for all edges: what it says of the relay's password is only whether there is one.
    if ((settings['relay.user']?.value ?? '') === '') take(settings);
    else void read(settings, number, limits.repeatMsMin);
  });
  return () => {
    latest++;
    unsubscribe();
  };
}
