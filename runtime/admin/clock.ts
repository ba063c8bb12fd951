/** `ringpost clock` and its endpoints. */
import { z } from 'zod';
import type { CliRow } from '../cli/cli-row.ts';
import { formatDuration, formatTime } from '../cli/units.ts';
import { clockPort, type ClockStatus, jumpWarning } from '../node/clock-status.ts';
import { adminRow } from './admin-row.ts';

const clockStatus = adminRow({
  name: 'clock-status',
  permission: 'status.read',
  summary: 'Show the time that this node uses, and whether it is confirmed',
  args: z.strictObject({}),
  run: ({ core }) => clockPort.status.call(core),
});

const confirmation = adminRow({
  name: 'clock-confirm',
  permission: 'clock.write',
  summary: 'Confirm that the clock of this node is right after a jump or a long stop',
  args: z.strictObject({}),
  run: ({ core }) => clockPort.confirm.call(core),
});

export const clockConfirm: typeof confirmation = { ...confirmation, isGuarded: true };

export const clockAdmin = [clockStatus, clockConfirm];

function describe({ nowMs, machineAheadMs, jump }: ClockStatus, waiting?: string): string {
  if (jump !== null) {
    const { what, cure } = jumpWarning(jump, nowMs, waiting);
    return `The time is not confirmed: ${what}.\nFix: ${cure}.`;
  }
  const time = `The time is ${formatTime(nowMs)}, and nothing waits for confirmation.`;
  if (machineAheadMs === 0) return time;
  const error = `${formatDuration(Math.abs(machineAheadMs))} ${machineAheadMs > 0 ? 'ahead' : 'behind'}`;
  return `${time}\nThe clock of this machine is ${error}, so the node uses the time of the other nodes.\nFix: synchronize the clock with NTP.`;
}

/** @param waiting see `jumpWarning` */
export const clockCli = (waiting?: string): readonly CliRow[] => [
  {
    name: 'clock status',
    permission: clockStatus.permission,
    summary: clockStatus.summary,
    details:
      'After a jump of its clock or a long stop, a node delays the steps that cannot be undone until its time is confirmed.',
    examples: ['ringpost clock status'],
    needs: 'node',
    async run(cli) {
      const status = await cli.node.call(clockStatus, {});
      await cli.print(status, () => describe(status, waiting));
    },
  },
  {
    name: 'clock confirm',
    permission: clockConfirm.permission,
    summary: clockConfirm.summary,
    details:
      'Check the time with "ringpost clock status" first. The node then does all the work that is due at that time, including steps that cannot be undone.',
    examples: ['ringpost clock confirm'],
    needs: 'node',
    async run(cli) {
      const status = await cli.node.call(clockConfirm, {});
      await cli.print(status, () =>
        status.jump === null ? describe(status) : `Confirmed that the time is ${formatTime(status.nowMs)}.`,
      );
    },
  },
];
