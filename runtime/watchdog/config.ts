/** Configuration keys of the watchdog. */
import { hourMs } from '../base/durations.ts';
import { badConfigValue } from '../config/codes.ts';
import { milliseconds } from '../config/fields.ts';
import { configPart } from '../config/schema.ts';

const turnMsMin = 1_000;

export const watchdogConfig = configPart({
  keys: () => ({
    watchdog: {
      turnMsMax: milliseconds({
        default: 10_000,
        min: 0,
        max: hourMs,
        does:
          'CPU time after which the handler of an actor is interrupted. The node does nothing else meanwhile, so a ' +
          'lower value shortens the outage that an endless handler causes. 0 interrupts none.',
      }),
    },
  }),
  check({ watchdog: { turnMsMax } }) {
    if (turnMsMax === 0 || turnMsMax >= turnMsMin) return;
    throw badConfigValue({
      problem: `watchdog.turnMsMax is ${turnMsMax} ms, which a garbage collection can exceed.`,
      fix: `set it to at least ${turnMsMin}, or to 0 to interrupt no handler.`,
    });
  },
});
