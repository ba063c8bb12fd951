/** `ringpost account set`: the options of an account. */
import { z } from 'zod';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { accounts } from '../../account/protocol.ts';
import { accountOf, ask } from '../directory.ts';
import { adminRow } from '../admin-context.ts';

const accountSet = adminRow({
  name: 'account-set',
  permission: 'account.write',
  summary: 'Change the options of an account',
  args: z.strictObject({ address: z.string(), savesSent: z.boolean() }),
  async run(context, { address, savesSent }) {
    const { accountId, address: found } = await accountOf(context, address);
    await ask(context, accounts.ref(accountId), { kind: 'setSavesSent', savesSent });
    return { address: found.normalised, savesSent };
  },
});

export const accountSetAdmin = [accountSet];

export const accountSetCli: readonly CliRow[] = [
  {
    name: 'account set',
    permission: accountSet.permission,
    summary: accountSet.summary,
    details: 'Leave --save-sent off if the mail client saves its own copy, or each message appears in Sent twice.',
    args: [{ name: '<address>', summary: 'e.g. ann@example.org' }],
    options: [{ flags: '--save-sent <on|off>', summary: 'save a copy of each submitted message in the Sent folder' }],
    examples: ['ringpost account set ann@example.org --save-sent on'],
    needs: 'node',
    async run(cli, input) {
      const given = input.option('save-sent');
      if (given !== 'on' && given !== 'off') throw wrongUsage('Specify --save-sent on or --save-sent off.');
      const args = { address: input.argument('address'), savesSent: given === 'on' };
      await cli.print(await cli.node.call(accountSet, args), ({ address, savesSent }) =>
        savesSent
          ? `Messages that ${address} submits are now saved in its Sent folder.`
          : `Messages that ${address} submits are no longer saved in its Sent folder.`,
      );
    },
  },
];
