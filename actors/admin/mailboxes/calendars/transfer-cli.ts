/** Declares `calendar import | export` and `contacts import | export`. The file formats load only when one of them runs. */
import type { CliRow } from '../../../../runtime/cli/cli-row.ts';
import { collectionExport, collectionImport } from './transfer-admin.ts';

const subjects = [
  { type: 'calendar', word: 'calendar', noun: 'calendar', items: 'events and tasks', extension: '.ics' },
  { type: 'addressBook', word: 'contacts', noun: 'address book', items: 'contacts', extension: '.vcf' },
] as const;

const address = { name: '<address>', summary: 'an address of the account' };
const progress = { flags: '--progress', summary: 'show progress even when standard error is not a terminal' };
const timeZone = { flags: '--time-zone <name>', summary: 'the zone of times that have none, such as Europe/Berlin' };
const organiser = {
  flags: '--organiser <address>',
  summary: 'a former address of the account, whose coming meetings it takes over',
  isRepeatable: true,
};

export const transferCli: readonly CliRow[] = subjects.flatMap(({ type, word, noun, items, extension }): CliRow[] => [
  {
    name: `${word} import`,
    permission: collectionImport.permission,
    summary: `Import ${items} from ${extension}, CSV or Takeout`,
    details:
      'An import sends no mail. Repeating it creates no duplicates, and keeps what was edited since. Each refused entry is\n' +
      'listed with its cause. The exit status is 1 when an entry was refused or none was found.',
    args: [
      address,
      { name: '<file>', summary: `${extension} or CSV file, zip archive or directory; - for standard input` },
    ],
    options: [
      { flags: '--into <name>', summary: `import everything into this ${noun}, creating it if needed` },
      { flags: '--replace', summary: 'overwrite entries of which the account has a different version' },
      { flags: '--dry-run', summary: 'report what would happen, and change nothing' },
      { flags: '--date-order <order>', summary: 'dmy or mdy, for dates such as 01/02/2027 in CSV (default: detected)' },
      ...(type === 'calendar' ? [timeZone, organiser] : []),
      {
        flags: '--encoding <name>',
        summary: 'charset of a file that is not Unicode, such as windows-1250 (default: detected)',
      },
      progress,
    ],
    examples: [
      `ringpost ${word} import ann@example.org takeout.zip`,
      `ringpost ${word} import ann@example.org club${extension} --into Club --dry-run`,
    ],
    needs: 'node',
    run: async (cli, input) => (await import('./import-files.ts')).importFiles(cli, input, type),
  },
  {
    name: `${word} export`,
    permission: collectionExport.permission,
    summary: `Export ${items} to ${extension} files`,
    details: `A file gets all ${items}. A path that ends in "/" gets one file per ${noun}. Existing files are never overwritten.`,
    args: [address, { name: '<file>', summary: 'new file or directory; - for standard output' }],
    options: [{ flags: '--from <name>', summary: `export only this ${noun}` }, progress],
    examples: [
      `ringpost ${word} export ann@example.org ann${extension}`,
      `ringpost ${word} export ann@example.org ann/`,
    ],
    needs: 'node',
    run: async (cli, input) => (await import('./export-files.ts')).exportFiles(cli, input, type),
  },
]);
