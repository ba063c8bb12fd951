/** The table of actors: kind -> what runs it. To add a kind, add a folder with its `protocol.ts` and a row here. */
import type { ActorKind } from '../runtime/actor/actor.ts';
import { account } from './directory/account/account.ts';
import { address } from './directory/address/address.ts';
import { auditLogKind } from './operations/audit-log/audit-log.ts';
import { schedule } from './operations/backup/schedule.ts';
import { certificates } from './operations/certificates/certificates.ts';
import { correspondentsKind } from './inbound/correspondents/correspondents.ts';
import { deliveryDomain } from './delivery/delivery-domain/delivery-domain.ts';
import { eventLogKind } from './tracking/event-log/event-log.ts';
import { fullDiskCommands } from './full-disk-commands.ts';
import { greylist } from './inbound/greylist/greylist.ts';
import { localDomain } from './directory/local-domain/local-domain.ts';
import { loginFailuresKind } from './directory/login-failures/login-failures.ts';
import { mailbox } from './user-data/mailbox/mailbox.ts';
import { majorityCommands } from './majority-commands.ts';
import { objectKeysKind } from './operations/object-storage/object-keys.ts';
import { operatorsKind } from './directory/operators/operators.ts';
import { ipPoolsKind } from './delivery/pools/pools.ts';
import { refusalLog } from './inbound/refusal-log/refusal-log.ts';
import { reportArchive } from './delivery/report-archive/report-archive.ts';
import { reportOutboxKind } from './delivery/report-outbox/report-outbox.ts';
import { scheduledMailKind } from './delivery/scheduled-mail/scheduled-mail.ts';
import { sendLimit } from './directory/send-limit/send-limit.ts';
import { sesResourcesKind } from './tracking/ses-resources/ses-resources.ts';
import { sendersKind } from './tracking/senders/senders.ts';
import { settings } from './base/settings/settings.ts';
import { sharedDirectoryKind } from './directory/shared-directory/shared-directory.ts';
import { signInKind } from './directory/sign-in/sign-in.ts';
import { spamLessonsKind } from './inbound/spam-lessons/spam-lessons.ts';
import { spamModelKind } from './inbound/spam-model/spam-model.ts';
import { spool } from './delivery/spool/spool.ts';
import { stsCache } from './delivery/sts-cache/sts-cache.ts';
import { suppressionKind } from './tracking/suppression/suppression.ts';
import { webhookProgressKind } from './tracking/webhooks/progress.ts';
import { webhookRegistryKind } from './tracking/webhooks/registry.ts';

export const kinds: ReadonlyMap<string, ActorKind> = new Map<string, ActorKind>(
  [
    account,
    address,
    auditLogKind,
    certificates,
    correspondentsKind,
    deliveryDomain,
    eventLogKind,
    greylist,
    ipPoolsKind,
    localDomain,
    loginFailuresKind,
    mailbox,
    objectKeysKind,
    operatorsKind,
    refusalLog,
    reportArchive,
    reportOutboxKind,
    schedule,
    scheduledMailKind,
    sendLimit,
    sesResourcesKind,
    sendersKind,
    settings,
    sharedDirectoryKind,
    signInKind,
    spamLessonsKind,
    spamModelKind,
    spool,
    stsCache,
    suppressionKind,
    webhookProgressKind,
    webhookRegistryKind,
  ].map((kind) => [
    kind.kind,
    {
      ...(kind as ActorKind),
      runsOnFullDisk: fullDiskCommands.get(kind.kind),
      needsOnlyMajority: majorityCommands.get(kind.kind),
    },
  ]),
);
