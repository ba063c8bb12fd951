/** The mail subcommands in the order of the help, and a description of each command group. */
import type { CliRow } from '../../runtime/cli/cli-row.ts';
import { accountCli } from './account/account-cli.ts';
import { accountImportCli } from './account/account-import.ts';
import { accountLimitCli } from './account/account-limit.ts';
import { accountSetCli } from './account/account-set.ts';
import { appPasswordCli } from './account/app-password-cli.ts';
import { addressCli } from './address/address-cli.ts';
import { alertsCli } from './alerts/alerts-cli.ts';
import { auditCli } from './audit/audit-cli.ts';
import { backupCli } from './backup/backup-cli.ts';
import { certificateCli } from './certificate/certificate-cli.ts';
import { reportsCli } from './reports/reports-cli.ts';
import { deadLettersCli } from './status/dead-letters.ts';
import { dkimCli } from './domain/dkim.ts';
import { dnsCli } from './dns/dns.ts';
import { domainCli } from './domain/domain.ts';
import { mailboxCli } from './mailbox/mailbox-cli.ts';
import { mailboxExportCli } from './mailbox/mailbox-export.ts';
import { mailboxImportCli } from './mailbox/mailbox-import.ts';
import { mailboxRecoveryCli } from './mailbox/recovery/recovery-cli.ts';
import { mailboxSyncCli } from './mailbox/sync/sync-cli.ts';
import { operatorCli } from './operator/commands.ts';
import { poolCli } from './pools/pools.ts';
import { scheduledCli } from './scheduled/scheduled.ts';
import { queueCli } from './queue/queue-cli.ts';
import { queueControlCli } from './queue/queue-control.ts';
import { sendCli } from './send/send.ts';
import { senderCli } from './sender/sender-cli.ts';
import { sendmailCli } from './sendmail/sendmail-cli.ts';
import { settingsCli } from './settings/settings.ts';
import { sharedCli } from './shared/shared-cli.ts';
import { signInCli } from './sign-in/sign-in-cli.ts';
import { spamCli } from './spam/spam-cli.ts';
import { accountVacationCli } from './sieve/account-vacation.ts';
import { sieveCli } from './sieve/sieve-cli.ts';
import { statsCli } from './stats/stats-cli.ts';
import { logShippingCli } from './status/log-shipping.ts';
import { statusCli } from './status/status.ts';
import { storeKeygenCli } from './store/keygen.ts';
import { objectsCli } from './objects/objects-cli.ts';
import { storeCli } from './store/store.ts';
import { verifyCli } from './store/verify.ts';
import { suppressionCli } from './suppression/suppression-cli.ts';
import { tokenCli } from './token/token.ts';
import { logsCli } from './logs/logs.ts';
import { traceCli } from './status/trace.ts';
import { webhookCli } from './webhook/webhook-cli.ts';

export const mailCliRows: readonly CliRow[] = [
  ...statusCli,
  ...alertsCli,
  ...statsCli,
  ...settingsCli,
  ...domainCli,
  ...dnsCli,
  ...dkimCli,
  ...certificateCli,
  ...accountCli,
  ...accountSetCli,
  ...accountLimitCli,
  ...accountVacationCli,
  ...accountImportCli,
  ...addressCli,
  ...sharedCli,
  ...sieveCli,
  ...tokenCli,
  ...signInCli,
  ...operatorCli,
  ...appPasswordCli,
  ...mailboxCli,
  ...mailboxImportCli,
  ...mailboxExportCli,
  ...mailboxSyncCli,
  ...mailboxRecoveryCli,
  ...sendCli,
  ...sendmailCli,
  ...senderCli,
  ...queueCli,
  ...queueControlCli,
  ...scheduledCli,
  ...poolCli,
  ...suppressionCli,
  ...webhookCli,
  ...spamCli,
  ...traceCli,
  ...logsCli,
  ...auditCli,
  ...logShippingCli,
  ...reportsCli,
  ...deadLettersCli,
  ...backupCli,
  ...storeCli,
  verifyCli,
  ...objectsCli,
  storeKeygenCli,
];

export const mailNouns: ReadonlyMap<string, string> = new Map([
  ['alerts', 'Manage the built-in alerts: list, silence, test'],
  ['domain', 'Manage local domains: add, set, list, show, recipients, remove'],
  ['dkim', 'Manage DKIM signing keys: list, rotate, activate, retire, remove'],
  ['certificate', 'Manage TLS certificates from ACME: list, renew'],
  [
    'account',
    'Manage accounts: add, list, passwd, set, send-as, vacation, rename, switch, disable, enable, remove, import',
  ],
  ['shared', 'Manage shared mailboxes and rights: create, list, show, grant, revoke, remove'],
  ['sieve', 'Manage Sieve scripts: put, get, list, activate, deactivate, remove, test'],
  ['token', 'Manage access tokens: create, list, revoke'],
  ['app-password', 'Manage the passwords of single mail clients: create, list, revoke'],
  ['session', 'Manage browser sessions: list, revoke'],
  ['second-factor', 'Manage the second factors of operators and accounts: show, reset'],
  ['operator', 'Manage operators and their tokens: add, list, set, remove, token, tokens, revoke'],
  ['role', 'Manage the roles of operators: list, permissions, add, set, remove'],
  ['address', 'Manage aliases and forwards: add, list, remove, import'],
  ['mailbox', 'Manage stored mail: list, show, folders, quota, import, export, sync, undelete, purge-deleted, restore'],
  [
    'queue',
    'Manage the outbound queue: list, show, domains, in-doubt, pause, resume, retry, hold, release, drop, undrop, reroute',
  ],
  ['suppression', 'Manage the addresses that get no mail: list, add, remove, import, export'],
  ['sender', 'Manage the senders of tracked mail: list, pause, resume'],
  [
    'webhook',
    'Manage the webhooks for mail events: add, list, show, failures, set, rotate, test, replay, retry, remove',
  ],
  ['scheduled', 'Manage the messages that wait for their time: list, cancel'],
  ['pool', 'Manage IP pools and their warm-up: list, set, reset, warm-up'],
  ['spam', 'Manage the spam classifier: train, status, check, reset'],
  ['reports', 'Read the DMARC and TLS reports about your domains: summary, list, show, import'],
  ['log-shipping', 'Check the log destinations of a node: test'],
  ['dead-letters', 'Manage internal notices that failed permanently: list, retry, drop'],
  ['backup', 'Manage backups: create, keygen, list, verify, prune'],
  ['objects', 'Manage the mail in object storage: status, verify, recall'],
  ['store', 'Maintain the store of a node: compact, keygen'],
]);
