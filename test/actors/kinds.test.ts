import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accounts } from '../../actors/account/protocol.ts';
import { addresses } from '../../actors/address/protocol.ts';
import { auditLogs } from '../../actors/audit-log/protocol.ts';
import { backupSchedule } from '../../actors/backup/protocol.ts';
import { clusterCertificates } from '../../actors/certificates/protocol.ts';
import { correspondents } from '../../actors/correspondents/protocol.ts';
import { deliveryDomains } from '../../actors/delivery-domain/protocol.ts';
import { eventLogs } from '../../actors/event-log/protocol.ts';
import { greylists } from '../../actors/greylist/protocol.ts';
import { kinds } from '../../actors/kinds.ts';
import { localDomains } from '../../actors/local-domain/protocol.ts';
import { loginFailures } from '../../actors/login-failures/protocol.ts';
import { mailboxes } from '../../actors/mailbox/protocol.ts';
import { objectKeys } from '../../actors/object-storage/protocol.ts';
import { clusterOperators } from '../../actors/operators/protocol.ts';
import { ipPools } from '../../actors/pools/protocol.ts';
import { refusalLogs } from '../../actors/refusal-log/protocol.ts';
import { reportArchives } from '../../actors/report-archive/protocol.ts';
import { reportOutbox } from '../../actors/report-outbox/protocol.ts';
import { scheduledMail } from '../../actors/scheduled-mail/protocol.ts';
import { sendLimits } from '../../actors/send-limit/protocol.ts';
import { sesResources } from '../../actors/ses-resources/protocol.ts';
import { senders } from '../../actors/senders/protocol.ts';
import { clusterSettings } from '../../actors/settings/protocol.ts';
import { sharedDirectory } from '../../actors/shared-directory/protocol.ts';
import { signIns } from '../../actors/sign-in/protocol.ts';
import { spamLessons } from '../../actors/spam-lessons/protocol.ts';
import { spamModel } from '../../actors/spam-model/protocol.ts';
import { spools } from '../../actors/spool/protocol.ts';
import { stsCaches } from '../../actors/sts-cache/protocol.ts';
import { suppressions } from '../../actors/suppression/protocol.ts';
import { webhookProgress, webhookRegistry } from '../../actors/webhooks/protocol.ts';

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
