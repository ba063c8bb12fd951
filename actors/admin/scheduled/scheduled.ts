/** `ringpost scheduled list|cancel`: the messages that wait for their time. */
import { z } from 'zod';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { formatCount, formatTime } from '../../../runtime/cli/units.ts';
import { clusterWide } from '../access/access.ts';
import { cancelScheduled } from '../../delivery/routing/cancel-scheduled.ts';
import { type ScheduledMessage, schedulePartitions } from '../../delivery/scheduled-mail/protocol.ts';
import { adminRow } from '../admin-context.ts';
import { ask, query } from '../directory.ts';
import { requireFeature } from '../require-feature.ts';

const mailId = z.string().regex(/^[0-9a-z]{26}$/, 'must be a message id of 26 letters and digits');
const position = z.strictObject({ sendAtMs: z.int().min(0), mailId });

export const scheduledList = adminRow({
  name: 'scheduled-list',
  permission: 'queue.read',
  summary: 'List the scheduled messages, the earliest first',
  access: clusterWide,
  args: z.strictObject({ after: position.nullable().default(null), limit: z.int().min(1).max(500).default(500) }),
  async run(context, { after, limit }) {
    await requireFeature(context, 'sendingAtScale');
    const pages = await Promise.all(
      schedulePartitions.map((ref) => query(context, ref, { kind: 'list', after, limit })),
    );
    const rows = pages
      .flat()
      .sort((a, b) => a.sendAtMs - b.sendAtMs || (a.mailId < b.mailId ? -1 : 1))
      .slice(0, limit);
    const last = rows[limit - 1];
    return { rows, next: last === undefined ? null : { sendAtMs: last.sendAtMs, mailId: last.mailId } };
  },
});

export const scheduledCancel = adminRow({
  name: 'scheduled-cancel',
  permission: 'queue.write',
  summary: 'Delete a scheduled message before it is sent',
  access: clusterWide,
  args: z.strictObject({ id: mailId }),
  async run(context, { id }) {
    await requireFeature(context, 'sendingAtScale');
    return await cancelScheduled(id, (ref) => ask(context, ref, { kind: 'cancel', mailId: id }));
  },
});

export const scheduledAdmin = [scheduledList, scheduledCancel];

export const scheduledCli: readonly CliRow[] = [
  {
    name: 'scheduled list',
    permission: scheduledList.permission,
    summary: scheduledList.summary,
    examples: ['ringpost scheduled list'],
    needs: 'node',
    run: (cli) =>
      cli.printList({
        rows: allScheduled(cli),
        columns: [
          { title: 'ID', cell: (row) => row.mailId },
          { title: 'SEND AT', cell: (row) => formatTime(row.sendAtMs) },
          { title: 'SENDER', cell: (row) => row.sender },
          { title: 'RECIPIENTS', cell: (row) => formatCount(row.recipientCount) },
        ],
        empty: 'No messages are scheduled.',
      }),
  },
  {
    name: 'scheduled cancel',
    permission: scheduledCancel.permission,
    summary: scheduledCancel.summary,
    details: 'This cannot be undone, and the sender is not notified.',
    args: [{ name: '<id>', summary: 'message id, as "ringpost scheduled list" shows it' }],
    examples: ['ringpost scheduled cancel 01kd7c2m4x8e5t9q3v6b0n1r2s'],
    needs: 'node',
    async run(cli, input) {
      const cancelled = await cli.node.call(scheduledCancel, { id: input.argument('id').toLowerCase() });
      await cli.print(
        cancelled,
        (row) => `Cancelled ${row.mailId}, which was scheduled for ${formatTime(row.sendAtMs)}.`,
      );
    },
  },
];

async function* allScheduled(cli: Cli): AsyncGenerator<ScheduledMessage> {
  let after: z.output<typeof position> | null = null;
  do {
    const page: { rows: readonly ScheduledMessage[]; next: z.output<typeof position> | null } = await cli.node.call(
      scheduledList,
      { after },
    );
    yield* page.rows;
    after = page.next;
  } while (after !== null);
}
