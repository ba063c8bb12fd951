/** `ringpost account away` and `ringpost account back`. */
import { dayMs } from '../../../../runtime/base/durations.ts';
import type { CliRow } from '../../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { formatTime, safeText } from '../../../../runtime/cli/units.ts';
import { timeOption } from '../../../../runtime/cli/time-option.ts';
import { accountAway, type AwayState } from './away-admin.ts';

const args = [{ name: '<address>', summary: 'e.g. ann@example.org' }];

export const awayCli: readonly CliRow[] = [
  {
    name: 'account away',
    permission: accountAway.permission,
    summary: accountAway.summary,
    details:
      "All parts start at once, and end by themselves. The account's own filters, reply, forward and shares are not changed.\n" +
      'Each run replaces the previous one. Without options, the command shows what is set.\n' +
      'A date such as 2031-07-14 is a whole day in UTC. For another time zone, write 2031-07-14T18:00+02:00.',
    args,
    options: [
      { flags: '--until <date>', summary: 'last day' },
      { flags: '--reply <text>', summary: 'answer each sender once a week with this text' },
      { flags: '--deputy <account>', summary: 'the colleague for --copies and --access' },
      { flags: '--copies', summary: 'forward a copy of new mail to the deputy' },
      { flags: '--access', summary: 'let the deputy read the mailbox (needs mail.read)' },
    ],
    examples: [
      'ringpost account away ann@example.org --until 2031-07-14 --reply "Bob will answer." --deputy bob@example.org --copies --access',
      'ringpost account away ann@example.org',
    ],
    needs: 'node',
    async run(cli, input) {
      await cli.print(
        await cli.node.call(accountAway, { address: input.argument('address'), away: absenceOf(input) }),
        describe,
      );
    },
  },
  {
    name: 'account back',
    permission: accountAway.permission,
    summary: 'End the absence of a colleague early',
    args,
    examples: ['ringpost account back ann@example.org'],
    needs: 'node',
    async run(cli, input) {
      await cli.print(await cli.node.call(accountAway, { address: input.argument('address'), away: null }), describe);
    },
  },
];

function absenceOf(input: Input): AwayState['away'] | undefined {
  const untilMs = timeOption(input, 'until', dayMs);
  const parts = {
    reply: input.option('reply'),
    deputy: input.option('deputy'),
    getsCopies: input.flag('copies'),
    mayRead: input.flag('access'),
  };
  if (untilMs !== null) return { untilMs, ...parts };

  if (Object.values(parts).some(Boolean)) throw wrongUsage('Give the last day with --until.');
  return undefined;
}

function describe({ address, away, notes }: AwayState): string {
  if (away === null) return `${address} is not away.`;

  const { untilMs, reply, deputy, getsCopies, mayRead } = away;
  return [
    `${address} is away until ${formatTime(untilMs)}.`,
    `  deputy  ${deputy ?? 'none'}`,
    `  copies  ${getsCopies ? 'yes' : 'no'}`,
    `  access  ${mayRead ? 'read' : 'no'}`,
    `  reply   ${reply === null ? 'no' : safeText(reply) || 'yes'}`,
    ...notes,
  ].join('\n');
}
