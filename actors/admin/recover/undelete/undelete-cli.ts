/** `ringpost account undelete`: lists and brings back removed accounts. */
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { formatSize } from '../../../../runtime/base/sizes.ts';
import type { Cli, CliRow } from '../../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { formatCount, formatPlural, formatTime, safeText } from '../../../../runtime/cli/units.ts';
import type { Removal } from '../../../user-data/mailbox/protocol.ts';
import { parseTimeOption } from '../../../../runtime/cli/time-option.ts';
import { accountListRemoved, accountUndelete } from './undelete-admin.ts';
import type { Undeleted } from '../../../people/recovery/undelete.ts';

export const undeleteCli: CliRow = {
  name: 'account undelete',
  permission: accountUndelete.permission,
  summary: accountUndelete.summary,
  details:
    'Works for a day after the removal, or for mailbox.keepDeleted if that is longer. The account returns with its mail, aliases,\n' +
    'filters, groups and shares. What it does not get back, such as tokens, is listed. Without --enable, it stays disabled and\n' +
    'forwards nothing. An account that was added again keeps its settings, and gets the mail with its keys and addresses.\n' +
    'If the command is interrupted, repeat it.',
  args: [{ name: '[address]', summary: 'the primary address at the removal' }],
  options: [
    { flags: '--enable', summary: 'let its password, forward and redirects work as before the removal' },
    { flags: '--same-owner', summary: 'confirm that an account or domain that was added again has the same owner' },
    { flags: '--mailbox <id>', summary: 'choose among removed accounts with the same address' },
    { flags: '--list', summary: 'list the removed accounts, and change nothing' },
    { flags: '--domain <domain>', summary: 'all removed accounts of this domain' },
    { flags: '--since <time>', summary: 'with --domain or --list: only those removed since then, such as 2h' },
  ],
  examples: [
    'ringpost account undelete --list',
    'ringpost account undelete ann@example.org --enable',
    'ringpost account undelete --domain example.org --since 2h --same-owner --enable',
  ],
  needs: 'node',
  async run(cli, input) {
    const address = input.argumentOr('address', null);
    const domain = input.option('domain');
    const since = input.option('since');
    const mailboxId = input.option('mailbox');
    const isMany = domain !== null || input.flag('list');
    if (address === null ? !isMany || mailboxId !== null : isMany || since !== null)
      throw wrongUsage(
        'Specify an address, --domain or --list. Only an address takes --mailbox, and only the others --since.',
      );
    if (address !== null) return await cli.print(await undelete(cli, input, address, mailboxId), describe);

    const sinceMs = since === null ? 0 : parseTimeOption('--since', since, cli.clock.nowMs());
    const { accounts } = await cli.node.call(accountListRemoved, { domain });
    const removed = accounts.filter(({ removedMs }) => removedMs >= sinceMs);
    await (input.flag('list') ? list(cli, removed) : undeleteAll(cli, input, removed));
  },
};

const noneKept = 'No such removed accounts are kept.';

const list = (cli: Cli, rows: readonly Removal[]): Promise<void> =>
  cli.printList({
    rows,
    columns: [
      { title: 'ADDRESS', cell: (row) => row.address },
      { title: 'MESSAGES', align: 'right', cell: (row) => formatCount(row.messages) },
      { title: 'SIZE', align: 'right', cell: (row) => formatSize(row.usedBytes) },
      { title: 'REMOVED', cell: (row) => formatTime(row.removedMs) },
      { title: 'KEPT UNTIL', cell: (row) => (row.isRevived ? 'its undelete is repeated' : formatTime(row.erasesAtMs)) },
      { title: 'MAILBOX', cell: (row) => row.mailboxId },
    ],
    empty: noneKept,
  });

async function undelete(cli: Cli, input: Input, address: string, mailboxId: string | null): Promise<Undeleted> {
  const args = { address, mailboxId, sameOwner: input.flag('same-owner'), enable: input.flag('enable') };
  const notRestored = new Set<string>();
  for (let messages = 0; ;) {
    const answer = await cli.node.call(accountUndelete, args);
    messages += answer.messages;
    for (const line of answer.notRestored) notRestored.add(line);
    if (answer.remaining === 0) return { ...answer, messages, notRestored: [...notRestored] };

    cli.note(`${address}: ${formatPlural(answer.remaining, 'message')} left to copy.`);
  }
}

/** Undoes the last removal first, so that each account finds the shared mailboxes and addresses that it knew. */
async function undeleteAll(cli: Cli, input: Input, removed: readonly Removal[]): Promise<void> {
  const accounts: Undeleted[] = [];
  const failures: { readonly address: string; readonly code: string; readonly problem: string }[] = [];
  for (const [address, owners] of Map.groupBy(removed, (each) => each.address)) {
    try {
      accounts.push(await undelete(cli, input, address, owners.length === 1 ? owners[0]!.mailboxId : null));
    } catch (error) {
      if (!(error instanceof OperationError) || error.code === 'noSuchDomain') throw error;
      failures.push({ address, code: error.code, problem: error.data.text });
    }
  }

  const lines = [
    ...accounts.map(describe),
    ...failures.map(({ address, problem }) => safeText(`${address}: ${problem}`)),
  ];
  await cli.print({ accounts, failures }, () => lines.join('\n') || noneKept);
  if (failures.length === 0) return;

  throw refused('partlyRestored', {
    problem: `${formatPlural(failures.length, 'account')} could not be undeleted.`,
    fix: 'correct the listed problems and repeat the command.',
  });
}

function describe({ address, isMerged, messages, notRestored }: Undeleted): string {
  const mail = formatPlural(messages, 'message');
  return [
    isMerged ? `Copied ${mail} into the current account ${address}.` : `Undeleted ${address} with ${mail}.`,
    ...(notRestored.length === 0 ? [] : ['Not brought back:']),
    ...notRestored.map((line) => `  ${safeText(line)}`),
  ].join('\n');
}
