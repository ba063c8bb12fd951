import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accounts } from '../../actors/directory/account/protocol.ts';
import { addresses } from '../../actors/directory/address/protocol.ts';
import { auditLogs } from '../../actors/operations/audit-log/protocol.ts';
import { backupSchedule } from '../../actors/operations/backup/protocol.ts';
import { clusterCertificates } from '../../actors/operations/certificates/protocol.ts';
import { correspondents } from '../../actors/inbound/correspondents/protocol.ts';
import { deliveryDomains } from '../../actors/delivery/delivery-domain/protocol.ts';
import { eventLogs } from '../../actors/tracking/event-log/protocol.ts';
import { greylists } from '../../actors/inbound/greylist/protocol.ts';
import { kinds } from '../../actors/kinds.ts';
import { localDomains } from '../../actors/directory/local-domain/protocol.ts';
import { loginFailures } from '../../actors/directory/login-failures/protocol.ts';
import { mailboxes } from '../../actors/user-data/mailbox/protocol.ts';
import { objectKeys } from '../../actors/operations/object-storage/protocol.ts';
import { clusterOperators } from '../../actors/directory/operators/protocol.ts';
import { ipPools } from '../../actors/delivery/pools/protocol.ts';
import { refusalLogs } from '../../actors/inbound/refusal-log/protocol.ts';
import { reportArchives } from '../../actors/delivery/report-archive/protocol.ts';
import { reportOutbox } from '../../actors/delivery/report-outbox/protocol.ts';
import { scheduledMail } from '../../actors/delivery/scheduled-mail/protocol.ts';
import { sendLimits } from '../../actors/directory/send-limit/protocol.ts';
import { sesResources } from '../../actors/tracking/ses-resources/protocol.ts';
import { senders } from '../../actors/tracking/senders/protocol.ts';
import { clusterSettings } from '../../actors/base/settings/protocol.ts';
import { sharedDirectory } from '../../actors/directory/shared-directory/protocol.ts';
import { signIns } from '../../actors/directory/sign-in/protocol.ts';
import { spamLessons } from '../../actors/inbound/spam-lessons/protocol.ts';
import { spamModel } from '../../actors/inbound/spam-model/protocol.ts';
import { spools } from '../../actors/delivery/spool/protocol.ts';
import { stsCaches } from '../../actors/delivery/sts-cache/protocol.ts';
import { suppressions } from '../../actors/tracking/suppression/protocol.ts';
import { webhookProgress, webhookRegistry } from '../../actors/tracking/webhooks/protocol.ts';

void test('every kind that a protocol names is in the table, under that name', () => {
  const named = [
    accounts,
    addresses,
    auditLogs,
    greylists,
    refusalLogs,
    deliveryDomains,
    localDomains,
    sharedDirectory,
    mailboxes,
    clusterSettings,
    objectKeys,
    clusterOperators,
    signIns,
    spamLessons,
    spamModel,
    correspondents,
    spools,
    ipPools,
    scheduledMail,
    stsCaches,
    suppressions,
    loginFailures,
    sendLimits,
    eventLogs,
    senders,
    sesResources,
    reportArchives,
    reportOutbox,
    backupSchedule,
    clusterCertificates,
    webhookProgress,
    webhookRegistry,
  ].map(({ kind }) => kind);
  assert.deepEqual([...kinds.keys()].sort(), named.sort());
  for (const [name, { kind, rowVersion }] of kinds) {
    assert.equal(kind, name);
    assert.ok(rowVersion >= 1 && rowVersion <= 255);
  }
});
