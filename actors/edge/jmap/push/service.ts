/** Runs the worker thread of the push subscriptions while one exists. */
import type { Clock } from '../../../../runtime/base/clock.ts';
import { OnDemand, type Service } from '../../../../runtime/node/service.ts';
import type { Logger } from '../../../../runtime/observe/logger.ts';
import { Supervisor } from '../../../../runtime/threads/supervisor.ts';
import { subscriptionsTopic } from '../../../user-data/push-subscriptions/protocol.ts';
import type { PushWorkerConfig } from './worker.ts';

export function pushService(clock: Clock, log: Logger, config: PushWorkerConfig): Service {
  let revision: unknown = 0;
  let worker: OnDemand<Supervisor> | undefined;
  let unsubscribe: (() => void) | undefined;
  return {
    start(_core, target) {
      const start = async (): Promise<Supervisor> => {
        const entry = new URL('worker.ts', import.meta.url);
        const supervisor = new Supervisor({ name: 'push', entry, clock, log, config: () => config });
        await supervisor.start({ target });
        return supervisor;
      };
      const isWanted = (): boolean => revision !== 0;
      worker = new OnDemand({ name: 'the push worker', clock, log, isWanted, start, stop: (each) => each.stop(3_000) });
      unsubscribe = target.subscribe(subscriptionsTopic, (value) => {
        revision = value;
        worker?.update();
      });
    },
    async stop() {
      unsubscribe?.();
      await worker?.stop();
    },
  };
}
