/** The access declarations of the endpoints that do not carry their own. */
import type { AdminRow } from '../../../runtime/cli/admin-row.ts';
import { type Access, clusterWide } from '../access.ts';

const clusterEndpoints =
  `account-add account-list account-passwd account-enable account-remove account-import account-limit account-rename account-send-as account-set address-add address-list address-remove alerts-list alerts-silence alerts-test backup-settings backup-record backup-record-verify backup-facts backup-begin backup-renew backup-rows backup-bodies backup-release backup-end certificate-list certificate-renew dns-records dns-check doctor-process doctor-cluster doctor-filters account-switch dkim-list dkim-rotate dkim-remove domain-show domain-add domain-set domain-list domain-remove domain-recipients domain-recipients-change logs trace-search mailbox-summary mailbox-list mailbox-message mailbox-raw mailbox-quota mailbox-import-folders mailbox-import mailbox-export mailbox-owner mailbox-restore-account mailbox-restore-folders mailbox-restore mailbox-kept mailbox-identities mailbox-undelete mailbox-purge-deleted mailbox-sync-state mailbox-sync-link mailbox-adopt-uids mailbox-adopt-uidnext mailbox-sync-origins mailbox-sync-digests mailbox-sync-append mailbox-sync-update mailbox-sync-remove queue-list queue-show queue-in-doubt queue-domains queue-control reports-list reports-summary reports-show reports-import send settings-set settings-get settings-all settings-patterns settings-history setup-settings setup-account account-vacation sieve-put sieve-get sieve-list sieve-activate sieve-remove sieve-test spam-train spam-train-folder spam-status spam-check spam-reset stats top dead-letters-list log-shipping-test status trace store-compact-plan store-compact-start store-compact-state token-create token-list token-revoke cluster-report join-token-create member-order drain-status cluster-promote authority-change replica-rebuild`.split(
    ' ',
  );

const declared = new Map<string, Access>(clusterEndpoints.map((name) => [name, clusterWide]));

/** Returns undefined for an endpoint that has no declaration. */
export function accessOf(row: AdminRow): Access | undefined {
  return (row as { readonly access?: Access }).access ?? declared.get(row.name);
}
