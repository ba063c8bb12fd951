/** `ringpost account import`: many accounts from a file with one JSON object a line. */
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { sizeQuantity, unitWarning } from '../../../runtime/base/quantities.ts';
import { readLines, sourceName } from '../../../runtime/cli/lines.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { formatCount, safeText } from '../../../runtime/cli/units.ts';
import { accountImport, type ImportOutcome } from './account-admin.ts';
import { parseAccounts } from './account-import-file.ts';

const batchAccounts = 500;
/** Hashing a password takes tens of milliseconds. */
const batchAccountsWithPasswords = 25;
const fileBytesMax = 256 * 1024 * 1024;

export const accountImportCli: readonly CliRow[] = [
  {
    name: 'account import',
    permission: accountImport.permission,
    summary: accountImport.summary,
    details:
      'One JSON object per line: {"address": "ann@example.org", "password": "…", "name": "Ann", "quota": "2GB"}. Only the\n' +
      'address is required. "passwordHash" takes an argon2id hash instead of a password; with neither, the account cannot\n' +
      'log in until ringpost account passwd. Existing accounts are not changed, so the command can be repeated.',
    args: [{ name: '<file>', summary: 'file of JSON lines; - for standard input' }],
    options: [{ flags: '--progress', summary: 'show progress even when standard error is not a terminal' }],
    examples: ['ringpost account import accounts.jsonl', 'ringpost account import - < accounts.jsonl'],
    needs: 'node',
    async run(cli, input) {
      const path = input.argument('file');
      const accounts = parseAccounts(await readLines(path, cli.io, fileBytesMax), (text, number) => {
        const warning = unitWarning(sizeQuantity, text);
        if (warning !== null) cli.note(`warning: line ${number}: quota: ${warning}`);
      });
      const progress = startProgress(cli.io, cli.clock, 'accounts', input.flag('progress'));
      const total = { created: 0, existed: 0, failed: [] as ImportOutcome['failed'][number][] };
      const step = accounts.some(({ password }) => password !== undefined) ? batchAccountsWithPasswords : batchAccounts;
      for (let at = 0; at < accounts.length; at += step) {
        const batch = accounts.slice(at, at + step);
        const { created, existed, failed } = await cli.node.call(accountImport, { accounts: batch });
        total.created += created;
        total.existed += existed;
        total.failed.push(...failed);
        progress.report(at + batch.length, (at + batch.length) / accounts.length);
      }
      progress.end();
      for (const { address, error } of total.failed) cli.note(safeText(`${address}: ${error.text}`));
      if (total.existed > 0 && !cli.isJson) cli.note('Existing accounts keep their password, name and quota.');
      await cli.print(
        { ...total, failed: total.failed.length },
        ({ created, existed, failed }) =>
          `${formatCount(created)} created, ${formatCount(existed)} existed, ${formatCount(failed)} refused.`,
      );
      if (total.failed.length > 0) {
        throw refused('partlyImported', {
          problem: 'Some accounts were refused.',
          fix: 'correct their lines and repeat the command.',
        });
      }
      if (accounts.length === 0) {
        throw refused('nothingImported', {
          problem: `${sourceName(path)} contains no accounts.`,
          fix: 'write one JSON object per line.',
        });
      }
    },
  },
];
