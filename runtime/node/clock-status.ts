/** Reports the state of `time-keeper.ts` in the log, the status and the metrics, and passes on an operator's confirmation. */
import { agreeMsMax, type Clock, machineTimeOf } from '../base/clock.ts';
import { formatDuration, formatTime } from '../cli/units.ts';
import type { Logger } from '../observe/logger.ts';
import type { MetricTable } from '../observe/metric-table.ts';
import { coreMethod } from '../threads/core-method.ts';
import type { NodeProblem } from './cluster-port.ts';
import type { Service } from './service.ts';
import type { Jump, TimeKeeper } from './time-keeper.ts';

export interface ClockStatus {
  /** The time that the node uses. */
  readonly nowMs: number;
  /** How far the machine's clock is ahead of that, while the node uses the time of its peers. Otherwise 0. */
  readonly machineAheadMs: number;
  readonly jump: Jump | null;
}

export const clockPort = {
  status: coreMethod<void, ClockStatus>('clockStatus'),
  /** Returns the status from before the confirmation. */
  confirm: coreMethod<void, ClockStatus>('clockConfirm'),
};

export const clockMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_clock_jump_seconds: {
      help: 'The jump of the clock that is not confirmed yet. Negative if the clock went back.',
    },
  },
} as const satisfies MetricTable;

/** @param waiting the application's work that needs a confirmed time */
export function jumpWarning(
  { byMs, acceptedInMs }: Jump,
  nowMs: number,
  waiting = 'the steps that cannot be undone',
): NodeProblem {
  const size = formatDuration(Math.abs(byMs));
  const cause =
    byMs > 0 ? `the node was stopped for ${size}, or its clock jumped ahead` : `the clock went back by ${size}`;
  return {
    code: 'clockUnconfirmed',
    what: `${cause}. Service continues, but these wait for up to ${formatDuration(acceptedInMs)}: ${waiting}`,
    cure: `if it is now ${formatTime(nowMs)}, wait or run "ringpost clock confirm"; otherwise correct the clock`,
  };
}

export function clockService(clock: Clock, log: Pick<Logger, 'info' | 'warn'>, waiting?: string): Service {
  let keeper: TimeKeeper;
  const statusOf = (jump: Jump | null): ClockStatus => {
    const nowMs = clock.nowMs();
    const aheadMs = machineTimeOf(clock) - nowMs;
    return { nowMs, machineAheadMs: Math.abs(aheadMs) > agreeMsMax ? aheadMs : 0, jump };
  };
  const jumpSeconds = (): number => (keeper.jump?.byMs ?? 0) / 1_000;
  const report = (jump: Jump | null): void => {
    if (jump === null) return log.info({}, 'the time is confirmed');
    const { code, what, cure } = jumpWarning(jump, clock.nowMs(), waiting);
    log.warn({ code }, `${what}. Fix: ${cure}.`);
  };
  return {
    attach(core) {
      keeper = core.time;
    },
    start() {
      keeper.onJump = report;
      if (keeper.jump !== null) report(keeper.jump);
    },
    inspections: [
      clockPort.status.handledBy(() => statusOf(keeper.jump)),
      clockPort.confirm.handledBy(() => statusOf(keeper.confirm())),
    ],
    warnings: () => (keeper.jump === null ? [] : [jumpWarning(keeper.jump, clock.nowMs(), waiting)]),
    readings: () => ({ ringpost_clock_jump_seconds: jumpSeconds() }),
    levels: async () => ({ clockJumpSeconds: jumpSeconds() }),
  };
}
