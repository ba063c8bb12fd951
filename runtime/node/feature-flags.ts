/**
 * The gates for capabilities that older nodes lack, such as an actor kind, a command, a stored field or a frame.
 *
 * To gate a new feature, use the level of the release that first has it, which is the last entry of `releaseLevels`. Write it as a
 * literal in the feature's own files, and check it before the first write. This file needs no edit.
 *
 *     const since: FeatureFlag = '0.2.0';
 *     await requireFeature(context, since);                // in an admin endpoint: fails with `featureOff`
 *     await new FeatureCheck(core, clock, since).isOn();   // in a worker or a service
 *     isOn(map, since);                                    // in cluster/ and app/
 *
 * A level is on once every node runs that release or a later one. Development builds of one version count as the same release.
 * Leaves to others: announcing and comparing (`cluster/membership/metadata/features.ts`).
 */

/** Oldest first. Each minor version adds its level. A patch release has none, so a node can go back from it. */
export const releaseLevels = ['0.2.0'] as const;

/** The flags of version 0.1.0, whose nodes compare them by name. A later entry must have a release level as its value. */
export const feature = {
  /** The CA's key is sealed for each node, and the CA can be changed (`authority.ts`). */
  sealedCa: 'sealedCa',
  /** Records of commands lie in slots that are used again (`runtime/actor/dedup.ts`). */
  dedupSlots: 'dedupSlots',
  /** Hosts tell each other who is a member no more (`cluster/replication/recovery/replica-purger.ts`); others refuse frames with that. */
  purging: 'purging',
  /** A node may be let in as a witness; others would give it mail and count on it. */
  witness: 'witness',
  /** Leaders treat a full node as down (`cluster/placement/full-replicas.ts`). Beside a witness, older leaders would wait for it. */
  fullDiskPause: 'fullDiskPause',
  /** Leaders keep a consistent view for a backup (`runtime/actor/cut/`). An older leader would change rows under it. */
  backupCut: 'backupCut',
  /** Mailboxes keep deleted mail (`actors/user-data/mailbox/retention.ts`). Older leaders would never release its bodies. */
  keepDeleted: 'keepDeleted',
  /** The cluster obtains certificates by ACME (`actors/operations/certificates/`). An older leader would not know that actor. */
  acme: 'acme',
  /** Folders keep the UIDs of another server (`actors/user-data/mailbox/kept-uids.ts`). Older leaders would issue the reserved UIDs. */
  mailboxSync: 'mailboxSync',
  /** Passwords may have the hashes of other servers (`actors/directory/account/hash-formats.ts`). Older nodes could not verify them. */
  importedHashes: 'importedHashes',
  /** Accounts can forward, send as others and be renamed (`actors/admin/account/`). Older nodes would ignore all three. */
  accountChanges: 'accountChanges',
  /** Mailboxes store Sieve scripts and apply their actions (`actors/delivery/filter/`). Older nodes would deliver unfiltered. */
  sieve: 'sieve',
  /** A domain may have a relay host (`actors/delivery/routing/relay.ts`). Older nodes would reject or misroute its mail. */
  relayDomains: 'relayDomains',
  /** MTA-STS policies are cached by an actor (`actors/delivery/sts-cache/`) that older nodes lack. */
  stsCache: 'stsCache',
  /** Failed logins and sent messages are counted by actors (`actors/directory/login-failures/`, `actors/directory/send-limit/`) that older nodes lack. */
  accountLimits: 'accountLimits',
  /** DMARC and TLS reports are kept by actors (`actors/delivery/report-outbox/`, `actors/delivery/report-archive/`) that older nodes lack. */
  aggregateReports: 'aggregateReports',
  /** Inbound checks can be enforced, and use actors (`actors/inbound/greylist/`, `actors/inbound/refusal-log/`) that older nodes lack. */
  inboundChecks: 'inboundChecks',
  /** Forwarded mail has a rewritten sender (`actors/delivery/routing/srs-address.ts`). Older nodes would refuse its bounces. */
  srs: 'srs',
  /** Actors that older nodes lack keep what the spam filter learns (`actors/inbound/spam-lessons/`, `spam-model/`, `correspondents/`). */
  spamLearning: 'spamLearning',
  /** Operators, sessions and the audit log are kept by actors (`actors/directory/operators/` and others) that older nodes lack. */
  accessControl: 'accessControl',
  /** Mailboxes grant rights to other accounts (`actors/user-data/mailbox/rights.ts`). Older nodes would neither show nor inherit them. */
  sharedMailboxes: 'sharedMailboxes',
  /** Nodes compress and encrypt their stores (`runtime/store/conversion/`). An older version could not open a converted one. */
  storeFrames: 'storeFrames',
  /** Bodies may be kept in an object store (`runtime/tiering/`). Older nodes could not read them, and would wait for their bytes. */
  objectStorage: 'objectStorage',
  /** The mail of applications is tracked and shaped (`actors/mail/tracking.ts`), by actors and fields that older nodes lack. */
  sendingAtScale: 'sendingAtScale',
  /** Region labels, standby nodes and the settings of `regions.ts` apply. Older nodes would compute a different placement. */
  regions: 'regions',
  /** A join token can admit several nodes (`cluster-rules.ts`). An older leader would refuse all but the first. */
  sharedJoinTokens: 'sharedJoinTokens',
} as const;

export type FeatureFlag = (typeof feature)[keyof typeof feature] | (typeof releaseLevels)[number];
