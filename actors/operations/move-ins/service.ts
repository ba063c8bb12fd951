/** Runs the thread of the moves, only while an account waits to be copied. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { OnDemand, type Service } from '../../../runtime/node/service.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { Supervisor } from '../../../runtime/threads/supervisor.ts';
import { hasMovesTopic } from './protocol.ts';

const stopMsMax = 3_000;
/** The old server decides how many messages a folder lists. */
const heapMegabytesMax = 2_048;

export function moveService(entry: URL, config: unknown, clock: Clock, log: Logger): Service {
  let worker: OnDemand<Supervisor> | undefined;
  let unsubscribe: (() => void) | undefined;
  return {
    start(_core, target) {
      let isWanted = false;
      worker = new OnDemand({
        name: 'the worker that moves mailboxes in',
        clock,
        log,
        isWanted: () => isWanted,
        async start() {
          const thread = new Supervisor({ name: 'move-in', entry, clock, log, heapMegabytesMax, config: () => config });
          await thread.start({ target });
          return thread;
        },
        stop: (thread) => thread.stop(stopMsMax),
      });
      unsubscribe = target.subscribe(hasMovesTopic, (hasMoves) => {
        isWanted = hasMoves === true;
        worker?.update();
      });
    },
    async stop() {
      unsubscribe?.();
      await worker?.stop();
    },
  };
}
