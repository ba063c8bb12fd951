/** The endpoints that bring back calendars and contacts, and `ringpost calendar undelete` and `contacts undelete`. */
import { z } from 'zod';
import { refused } from '../../../../runtime/base/errors.ts';
import { pagesOf } from '../../../../runtime/base/pages.ts';
import type { CliRow } from '../../../../runtime/cli/cli-row.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatPlural, safeText } from '../../../../runtime/cli/units.ts';
import type { CollectionType } from '../../../user-data/collections/protocol.ts';
import { byAccount } from '../../endpoints/access.ts';
import { adminRow } from '../../endpoints/admin-context.ts';
import { mailboxOf } from '../../../operations/calls/directory.ts';
import { parseTimeOption } from '../../../../runtime/cli/time-option.ts';
import { addRecovered, describeRecovered, noneRecovered } from '../../../people/calendars/recovered.ts';

export const collectionsUndelete = adminRow({
  name: 'collections-undelete',
  permission: 'mail.write',
  summary: 'Bring back one page of deleted calendar items or contacts',
  since: '0.3.0',
  args: z.strictObject({
    address: z.string(),
    type: z.enum(['calendar', 'addressBook']),
    /** The path name or display name of one collection. */
    only: z.string().nullable().default(null),
    sinceMs: z.int().min(0).default(0),
    after: z
      .string()
      .regex(/^[\w-]{1,64}$/)
      .nullable()
      .default(null),
    dryRun: z.boolean().default(false),
  }),
  access: byAccount,
  async run(context, { address, dryRun, ...selection }) {
    const { mailboxId } = await mailboxOf(context, address);
    const { undeletePage } = await import('../../../people/calendars/recovery.ts');
    return await undeletePage({ context, mailboxId, isDryRun: dryRun }, selection);
  },
});

export const collectionsRestore = adminRow({
  name: 'collections-restore',
  permission: 'mail.write',
  summary: 'Add the missing ones of some calendar items or contacts from a backup',
  since: '0.3.0',
  harmless: 'Only brings back what is missing.',
  transfer: 'upload',
  args: z.strictObject({ address: z.string(), isDryRun: z.boolean() }),
  access: byAccount,
  async run(context, { address, isDryRun }, upload) {
    const { mailboxId } = await mailboxOf(context, address);
    const { restoreBatch } = await import('../../../people/calendars/recovery.ts');
    return await restoreBatch({ context, mailboxId, isDryRun }, upload);
  },
});

const undeleteCommand = (word: string, type: CollectionType, what: string): CliRow => ({
  name: `${word} undelete`,
  permission: collectionsUndelete.permission,
  summary: `Bring back deleted ${what}`,
  details:
    'They are kept as long as deleted mail (mailbox.keepDeleted). An item that the account still has is skipped, so the command is\n' +
    'safe to repeat. The guests of a meeting that its deletion cancelled are invited again. Shares do not return.',
  args: [{ name: '<address>', summary: 'an address of the account' }],
  options: [
    {
      flags: '--since <time>',
      isAlwaysEchoed: true,
      summary: 'only what was deleted since then: a duration such as 2h, or a date or time (UTC)',
    },
    { flags: '--only <name>', summary: `only this ${type === 'calendar' ? 'calendar' : 'address book'}` },
    { flags: '--dry-run', summary: 'count what would be restored, and change nothing' },
    { flags: '--progress', summary: 'show progress even when standard error is not a terminal' },
  ],
  examples: [`ringpost ${word} undelete ann@example.org --since 2h --dry-run`],
  needs: 'node',
  async run(cli, input) {
    const since = input.option('since');
    const sinceMs = since === null ? 0 : Math.max(0, parseTimeOption('--since', since, cli.clock.nowMs()));
    const dryRun = input.flag('dry-run');
    const args = { address: input.argument('address'), type, only: input.option('only'), sinceMs, dryRun };

    const total = noneRecovered();
    const progress = startProgress(cli.io, cli.clock, 'items', input.flag('progress'));
    for await (const page of pagesOf((after: string | null) =>
      cli.node.call(collectionsUndelete, { ...args, after }),
    )) {
      addRecovered(total, page);
      progress.report(total.restored + total.alreadyPresent, null);
    }
    progress.end();

    await cli.print({ ...total, dryRun }, () => describeRecovered(total, dryRun));
    for (const { what: item, problem } of total.failures) cli.note(safeText(`${item}: ${problem}`));
    if (total.failures.length > 0) {
      throw refused('partlyRestored', {
        problem: `${formatPlural(total.failures.length, 'item')} could not be restored.`,
        fix: 'correct the listed problems and repeat the command; the items are still kept.',
      });
    }
    if (total.restored + total.alreadyPresent + total.created.length === 0)
      cli.note('No deleted item matches. "ringpost get mailbox.keepDeleted" shows how long they are kept.');
  },
});

export const collectionRecoveryAdmin = [collectionsUndelete, collectionsRestore];

export const collectionRecoveryCli: readonly CliRow[] = [
  undeleteCommand('calendar', 'calendar', 'events, tasks and calendars'),
  undeleteCommand('contacts', 'addressBook', 'contacts and address books'),
];
