/** The table of the mail subcommands, in the order in which help shows them, and what their nouns are. */
import type { CliRow } from '../../runtime/cli/cli-row.ts';
import { accountCli } from './account/account.ts';
import { accountImportCli } from './account/account-import.ts';
import { accountSetCli } from './account/account-set.ts';
import { addressCli } from './address/address.ts';
import { deadLettersCli } from './status/dead-letters.ts';
import { dkimCli } from './domain/dkim.ts';
import { dnsCli } from './dns/dns.ts';
import { domainCli } from './domain/domain.ts';
import { mailboxCli } from './mailbox/mailbox.ts';
import { mailboxExportCli } from './mailbox/mailbox-export.ts';
import { mailboxImportCli } from './mailbox/mailbox-import.ts';
import { queueCli } from './queue/queue.ts';
import { queueControlCli } from './queue/queue-control.ts';
import { sendCli } from './send/send.ts';
import { settingsCli } from './settings/settings.ts';
import { statusCli } from './status/status.ts';
import { tokenCli } from './token/token.ts';
import { traceCli } from './status/trace.ts';

export const mailCliRows: readonly CliRow[] = [
  ...statusCli,
  ...settingsCli,
  ...domainCli,
  ...dnsCli,
  ...dkimCli,
  ...accountCli,
  ...accountSetCli,
  ...accountImportCli,
  ...addressCli,
  ...tokenCli,
  ...mailboxCli,
  ...mailboxImportCli,
  ...mailboxExportCli,
  ...sendCli,
  ...queueCli,
  ...queueControlCli,
  ...traceCli,
  ...deadLettersCli,
];

export const mailNouns: ReadonlyMap<string, string> = new Map([
  ['domain', 'domains that this server receives mail for: add, set, list, remove'],
  ['dkim', 'the keys that mail of a domain is signed with: list, rotate, activate, retire, remove'],
  ['account', 'who has mail here and may log in: add, list, passwd, set, disable, enable, remove, import'],
  ['token', 'what programs log in with: create, list, revoke'],
  ['address', 'further addresses, aliases and forwards: add, list, remove'],
  ['mailbox', 'the mail itself: list, show, folders, quota, import, export'],
  [
    'queue',
    'mail that waits for other servers: list, show, domains, in-doubt, pause, resume, retry, hold, release, drop, undrop, reroute',
  ],
  ['dead-letters', 'what failed for good and waits for a decision: list, retry, drop'],
]);
