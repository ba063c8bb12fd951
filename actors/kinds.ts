/** The table of actors: kind -> what runs it. To add a kind, add a folder with its `protocol.ts` and a row here. */
import type { ActorKind } from '../runtime/actor/actor.ts';
import { account } from './account/account.ts';
import { address } from './address/address.ts';
import { auditLogKind } from './audit-log/audit-log.ts';
import { schedule } from './backup/schedule.ts';
import { certificates } from './certificates/certificates.ts';
import { correspondentsKind } from './correspondents/correspondents.ts';
import { deliveryDomain } from './delivery-domain/delivery-domain.ts';
import { eventLogKind } from './event-log/event-log.ts';
import { fullDiskCommands } from './full-disk-commands.ts';
import { greylist } from './greylist/greylist.ts';
import { localDomain } from './local-domain/local-domain.ts';
import { loginFailuresKind } from './login-failures/login-failures.ts';
import { mailbox } from './mailbox/mailbox.ts';
import { majorityCommands } from './majority-commands.ts';
import { objectKeysKind } from './object-storage/object-keys.ts';
import { operatorsKind } from './operators/operators.ts';
import { ipPoolsKind } from './pools/pools.ts';
import { refusalLog } from './refusal-log/refusal-log.ts';
import { reportArchive } from './report-archive/report-archive.ts';
import { reportOutboxKind } from './report-outbox/report-outbox.ts';
import { scheduledMailKind } from './scheduled-mail/scheduled-mail.ts';
import { sendLimit } from './send-limit/send-limit.ts';
import { sesResourcesKind } from './ses-resources/ses-resources.ts';
import { sendersKind } from './senders/senders.ts';
import { settings } from './settings/settings.ts';
import { sharedDirectoryKind } from './shared-directory/shared-directory.ts';
import { signInKind } from './sign-in/sign-in.ts';
import { spamLessonsKind } from './spam-lessons/spam-lessons.ts';
import { spamModelKind } from './spam-model/spam-model.ts';
import { spool } from './spool/spool.ts';
import { stsCache } from './sts-cache/sts-cache.ts';
import { suppressionKind } from './suppression/suppression.ts';
import { webhookProgressKind } from './webhooks/progress.ts';
import { webhookRegistryKind } from './webhooks/registry.ts';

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
