/**
 * All cluster-wide settings, collected from the subsystems in the order in which `ringpost settings` lists them. Importing this file
 * has no side effects.
 */
import { accountSettings } from './directory/account/settings.ts';
import { alertSettings } from './operations/alerts/settings.ts';
import { auditSettings } from './operations/audit-log/settings.ts';
import { backupSettings } from './operations/backup/settings.ts';
import { acmeSettings } from './operations/certificates/settings.ts';
import { relaySettings } from './delivery/courier/settings.ts';
import { domainSettings, queueSettings } from './delivery/delivery-domain/settings.ts';
import { ownStsSettings } from './delivery/own-sts-policy.ts';
import { selfServiceSettings } from './edge/http/self-service/settings.ts';
import { smtpSettings } from './edge/smtp/settings.ts';
import { eventSettings } from './tracking/event-log/settings.ts';
import { authenticationSettings } from './inbound/inspect/authentication/settings.ts';
import { scannerSettings } from './inbound/inspect/scanners/settings.ts';
import { bayesSettings } from './inbound/inspect/bayes/settings.ts';
import { filterSettings } from './delivery/filter/settings.ts';
import { inspectionSettings } from './inbound/inspect/settings.ts';
import { mailboxSettings } from './user-data/mailbox/settings.ts';
import { objectSettings } from './operations/object-storage/settings.ts';
import { oidcSettings } from './directory/oidc/settings.ts';
import { poolSettings } from './delivery/pools/settings.ts';
import { reportSettings } from './delivery/reports/settings.ts';
import { returnPathSettings } from './tracking/return-path/settings.ts';
import { forwardSettings } from './delivery/routing/settings.ts';
import { sendLimitSettings } from './directory/send-limit/settings.ts';
import type { SettingPattern, SettingTable } from './base/setting-kinds.ts';
import { replicationSettings } from './base/settings/replication.ts';
import { signInSettings } from './directory/sign-in/settings.ts';
import { suppressionSettings } from './tracking/suppression/settings.ts';

export const settingsTable: SettingTable = {
  ...mailboxSettings,
  ...smtpSettings,
  ...inspectionSettings,
  ...bayesSettings,
  ...authenticationSettings,
  ...scannerSettings,
  ...filterSettings,
  ...accountSettings,
  ...signInSettings,
  ...oidcSettings,
  ...selfServiceSettings,
  ...sendLimitSettings,
  ...eventSettings,
  ...suppressionSettings,
  ...forwardSettings,
  ...relaySettings,
  ...queueSettings,
  ...poolSettings,
  ...returnPathSettings,
  ...ownStsSettings,
  ...reportSettings,
  ...replicationSettings,
  ...backupSettings,
  ...objectSettings,
  ...acmeSettings,
  ...alertSettings,
  ...auditSettings,
};

export const settingPatterns: readonly SettingPattern[] = [...domainSettings];
