/**
 * All cluster-wide settings, collected from the subsystems in the order in which `ringpost settings` lists them. Importing this file
 * has no side effects.
 */
import { accountSettings } from './account/settings.ts';
import { alertSettings } from './alerts/settings.ts';
import { auditSettings } from './audit-log/settings.ts';
import { backupSettings } from './backup/settings.ts';
import { acmeSettings } from './certificates/settings.ts';
import { relaySettings } from './courier/settings.ts';
import { domainSettings, queueSettings } from './delivery-domain/settings.ts';
import { ownStsSettings } from './dns/own-sts-policy.ts';
import { selfServiceSettings } from './edge/http/self-service/settings.ts';
import { smtpSettings } from './edge/smtp/settings.ts';
import { eventSettings } from './event-log/settings.ts';
import { authenticationSettings } from './inspect/authentication/settings.ts';
import { scannerSettings } from './inspect/scanners/settings.ts';
import { bayesSettings } from './inspect/bayes/settings.ts';
import { filterSettings } from './filter/settings.ts';
import { inspectionSettings } from './inspect/settings.ts';
import { mailboxSettings } from './mailbox/settings.ts';
import { objectSettings } from './object-storage/settings.ts';
import { oidcSettings } from './oidc/settings.ts';
import { poolSettings } from './pools/settings.ts';
import { reportSettings } from './reports/settings.ts';
import { returnPathSettings } from './return-path/settings.ts';
import { forwardSettings } from './routing/settings.ts';
import { sendLimitSettings } from './send-limit/settings.ts';
import type { SettingPattern, SettingTable } from './setting-kinds.ts';
import { replicationSettings } from './settings/replication.ts';
import { signInSettings } from './sign-in/settings.ts';
import { suppressionSettings } from './suppression/settings.ts';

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
