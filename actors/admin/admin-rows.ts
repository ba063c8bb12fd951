/** The mail endpoints of the admin API. To add one, add a row to the file of its noun. */
import type { AdminRow } from '../../runtime/cli/admin-row.ts';
import { accountAdmin } from './account/account-admin.ts';
import { accountLimitAdmin } from './account/account-limit.ts';
import { accountSearchAdmin } from './account/account-search.ts';
import { accountSetAdmin } from './account/account-set.ts';
import { appPasswordAdmin } from './account/app-password-admin.ts';
import { addressAdmin } from './address/address-admin.ts';
import { alertsAdmin } from './alerts/alerts-admin.ts';
import { auditSearch } from './audit/audit-admin.ts';
import { scheduleAdmin } from './backup/schedule-admin.ts';
import { backupAdmin } from './backup/backup-admin.ts';
import { backupStatus } from './backup/backup-status.ts';
import { certificateAdmin } from './certificate/certificate-admin.ts';
import { reportsAdmin } from './reports/reports-admin.ts';
import { deadLettersAdmin } from './status/dead-letters.ts';
import { dkimAdmin } from './domain/dkim.ts';
import { dnsAdmin } from './dns/dns.ts';
import { doctorAdmin } from './doctor/doctor-admin.ts';
import { domainAdmin } from './domain/domain.ts';
import { mailboxAdmin } from './mailbox/mailbox-cli.ts';
import { mailboxImportFolders } from './mailbox/mailbox-import-folders.ts';
import { mailboxExport, mailboxImport } from './mailbox/mailbox-transfer.ts';
import { mailboxRecoveryAdmin } from './mailbox/recovery/recovery-cli.ts';
import { mailboxSyncAdmin } from './mailbox/sync/sync-admin.ts';
import { operatorAdmin } from './operator/endpoints.ts';
import { poolAdmin } from './pools/pools.ts';
import { scheduledAdmin } from './scheduled/scheduled.ts';
import { queueAdmin } from './queue/queue-admin.ts';
import { queueChange } from './queue/queue-change.ts';
import { queueControlAdmin } from './queue/queue-control.ts';
import { sendAdmin } from './send/send.ts';
import { senderAdmin } from './sender/sender-admin.ts';
import { sesResourceList } from './ses/ses-admin.ts';
import { settingsAdmin } from './settings/settings.ts';
import { settingsDescribe } from './settings/settings-describe.ts';
import { setupAdmin } from './setup/setup-admin.ts';
import { sharedAdmin } from './shared/shared-admin.ts';
import { signInAdmin } from './sign-in/sign-in-admin.ts';
import { spamAdmin } from './spam/spam-admin.ts';
import { accountVacationAdmin } from './sieve/account-vacation.ts';
import { sieveAdmin } from './sieve/sieve-admin.ts';
import { statsAdmin } from './stats/stats-admin.ts';
import { logShippingAdmin } from './status/log-shipping.ts';
import { statusAdmin } from './status/status.ts';
import { objectsAdmin } from './objects/objects-admin.ts';
import { storeAdmin } from './store/store.ts';
import { verifyAdmin } from './store/verify.ts';
import { suppressionAdmin } from './suppression/suppression-admin.ts';
import { tokenAdmin } from './token/token.ts';
import { logsAdmin } from './logs/logs.ts';
import { mailSearchAdmin } from './logs/mail-search.ts';
import { traceAdmin } from './status/trace.ts';
import { webhookAdmin } from './webhook/webhook-admin.ts';

export const adminRows: readonly AdminRow[] = [
  ...statusAdmin,
  ...alertsAdmin,
  ...statsAdmin,
  ...settingsAdmin,
  settingsDescribe,
  ...setupAdmin,
  ...domainAdmin,
  ...dkimAdmin,
  ...certificateAdmin,
  ...dnsAdmin,
  ...doctorAdmin,
  ...accountAdmin,
  ...accountSearchAdmin,
  ...accountSetAdmin,
  ...accountLimitAdmin,
  ...accountVacationAdmin,
  ...sharedAdmin,
  ...sieveAdmin,
  ...addressAdmin,
  ...tokenAdmin,
  sesResourceList,
  ...signInAdmin,
  ...operatorAdmin,
  ...appPasswordAdmin,
  ...mailboxAdmin,
  mailboxImport,
  mailboxImportFolders,
  mailboxExport,
  ...mailboxSyncAdmin,
  ...mailboxRecoveryAdmin,
  ...sendAdmin,
  ...senderAdmin,
  ...queueAdmin,
  ...queueControlAdmin,
  queueChange,
  ...scheduledAdmin,
  ...poolAdmin,
  ...suppressionAdmin,
  ...webhookAdmin,
  ...spamAdmin,
  ...traceAdmin,
  ...mailSearchAdmin,
  ...logsAdmin,
  auditSearch,
  ...logShippingAdmin,
  ...reportsAdmin,
  ...deadLettersAdmin,
  ...backupAdmin,
  backupStatus,
  ...storeAdmin,
  ...verifyAdmin,
  ...objectsAdmin,
  ...scheduleAdmin,
];
