/** The admin endpoints that these pages call, with the argument and answer types that the server declares. */
import type * as account from '../../../actors/admin/account/account-admin.ts';
import type * as accountSearch from '../../../actors/admin/account/account-search.ts';
import type { accountSet } from '../../../actors/admin/account/account-set.ts';
import type * as address from '../../../actors/admin/address/address-admin.ts';
import type { auditSearch } from '../../../actors/admin/audit/audit-admin.ts';
import type { backupStatus } from '../../../actors/admin/backup/backup-status.ts';
import type * as dns from '../../../actors/admin/dns/dns.ts';
import type * as dkim from '../../../actors/admin/domain/dkim.ts';
import type * as domain from '../../../actors/admin/domain/domain.ts';
import type { mailSearchAdmin } from '../../../actors/admin/logs/mail-search.ts';
import type * as mailbox from '../../../actors/admin/mailbox/mailbox-admin.ts';
import type * as operator from '../../../actors/admin/operator/operator-admin.ts';
import type * as role from '../../../actors/admin/operator/role-admin.ts';
import type * as token from '../../../actors/admin/operator/token-admin.ts';
import type * as queue from '../../../actors/admin/queue/queue-admin.ts';
import type { queueChange } from '../../../actors/admin/queue/queue-change.ts';
import type { settingsDescribe } from '../../../actors/admin/settings/settings-describe.ts';
import type * as settings from '../../../actors/admin/settings/settings.ts';
import type * as signIn from '../../../actors/admin/sign-in/sign-in-admin.ts';
import type { traceAdmin } from '../../../actors/admin/status/trace.ts';
import { admin } from '../../common/api.ts';
import { useWhoami } from '../whoami.ts';

interface Endpoints {
  'account-add': typeof account.accountAdd;
  'account-enable': typeof account.accountEnable;
  'account-passwd': typeof account.accountPasswd;
  'account-remove': typeof account.accountRemove;
  'account-search': typeof accountSearch.accountSearch;
  'account-second-factor-reset': typeof signIn.accountFactorReset;
  'account-second-factor-show': typeof signIn.accountFactorShow;
  'account-session-list': typeof signIn.accountSessionList;
  'account-session-revoke': typeof signIn.accountSessionRevoke;
  'account-set': typeof accountSet;
  'account-show': typeof accountSearch.accountShow;
  'address-add': typeof address.addressAdd;
  'address-remove': typeof address.addressRemove;
  audit: typeof auditSearch;
  'backup-status': typeof backupStatus;
  'dkim-activate': typeof dkim.dkimActivate;
  'dkim-list': typeof dkim.dkimList;
  'dkim-remove': typeof dkim.dkimRemove;
  'dkim-retire': typeof dkim.dkimRetire;
  'dkim-rotate': typeof dkim.dkimRotate;
  'dns-check': typeof dns.dnsCheck;
  'dns-records': typeof dns.dnsRecords;
  'domain-add': typeof domain.domainAdd;
  'domain-list': typeof domain.domainList;
  'domain-remove': typeof domain.domainRemove;
  'domain-set': typeof domain.domainSet;
  'mailbox-list': typeof mailbox.mailboxList;
  'mailbox-quota': typeof mailbox.mailboxQuota;
  'mailbox-summary': typeof mailbox.mailboxSummary;
  'operator-add': typeof operator.operatorAdd;
  'operator-list': typeof operator.operatorList;
  'operator-remove': typeof operator.operatorRemove;
  'operator-second-factor-reset': typeof signIn.operatorFactorReset;
  'operator-second-factor-show': typeof signIn.operatorFactorShow;
  'operator-session-list': typeof signIn.operatorSessionList;
  'operator-session-revoke': typeof signIn.operatorSessionRevoke;
  'operator-set': typeof operator.operatorSet;
  'operator-token-create': typeof token.operatorTokenCreate;
  'operator-token-list': typeof token.operatorTokenList;
  'operator-token-revoke': typeof token.operatorTokenRevoke;
  'permission-list': typeof role.permissionList;
  'queue-change': typeof queueChange;
  'queue-domains': typeof queue.queueSummaries;
  'queue-list': typeof queue.queueList;
  'queue-pause': typeof queue.queuePause;
  'queue-resume': typeof queue.queueResume;
  'role-add': typeof role.roleAdd;
  'role-list': typeof role.roleList;
  'role-remove': typeof role.roleRemove;
  'role-set': typeof role.roleSet;
  'settings-describe': typeof settingsDescribe;
  'settings-set': typeof settings.settingsSet;
  trace: (typeof traceAdmin)[number];
  'trace-search': (typeof mailSearchAdmin)[number];
}

export type Args<Name extends keyof Endpoints> = NonNullable<Endpoints[Name]['input']>;
export type Answer<Name extends keyof Endpoints> = Awaited<ReturnType<Endpoints[Name]['handle']>>;

export function call<Name extends keyof Endpoints>(name: Name, args: Args<Name>): Promise<Answer<Name>> {
  return admin(name, args);
}

/** Returns a test of whether the operator may call an endpoint. */
export const useMay = (): ((name: keyof Endpoints) => boolean) => useWhoami().may;
