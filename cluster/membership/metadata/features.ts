/**
 * Feature flags for capabilities that older nodes lack and that are visible in the cluster map or on the wire.
 *
 * A feature turns on when every started node supports it, and stays on. After that, a node without it is rejected at its start.
 * So a rolling upgrade needs no particular order, and an unsafe downgrade fails before it misreads data.
 *
 * To add one: name it here, check `isOn` before writing its rows or frames, and describe it in `cluster/mesh/contract.md`.
 */
import type { OperationError } from '../../../runtime/base/errors.ts';
import { featureMissing, featureOff } from './codes.ts';
import type { ClusterMap, NodeRecord } from './protocol.ts';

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

export type Feature = (typeof feature)[keyof typeof feature];

export const ownFeatures: readonly Feature[] = Object.values(feature);

/**
 * With the rows that actors write: a kind whose rows have a new version is a feature by itself, `mailbox.2`, so that nobody has
 * to remember it here.
 */
export function featuresOfProgram(kinds: Iterable<{ readonly kind: string; readonly rowVersion: number }>): string[] {
  const rows = [...kinds].flatMap(({ kind, rowVersion }) =>
    Array.from({ length: rowVersion - 1 }, (_, below) => `${kind}${rowsMark}${below + 2}`),
  );
  return [...ownFeatures, ...rows].sort();
}

const rowsMark = '.';
/** Whether it is about rows that a node writes as soon as it starts, rather than when all can read them. */
export const isOfRows = (name: string): boolean => name.includes(rowsMark);

export const featuresMax = 64;

export const isOn = (map: Pick<ClusterMap, 'features'> | null, name: Feature): boolean =>
  map?.features?.includes(name) === true;

/** @throws {OperationError} `featureOff` */
export function requireFeature(map: ClusterMap, name: Feature): void {
  if (isOn(map, name)) return;
  const behind = map.nodes.filter((node) => node.state !== 'removed' && !featuresOfNode(node).includes(name));
  throw featureOff(
    name,
    behind.map(({ id }) => id),
  );
}

/** Those that were on, and those that all can by now. A node that never started is judged when it does. */
export function featuresOf({ nodes, features = [] }: Pick<ClusterMap, 'nodes' | 'features'>): readonly string[] {
  const started = nodes.filter((node) => node.state !== 'removed' && node.started !== null);
  const [first, ...others] = started.map(featuresOfNode);
  const common = (first ?? []).filter((name) => others.every((names) => names.includes(name)));
  return [...new Set([...features, ...common])].sort();
}

const featuresOfNode = ({ started }: Pick<NodeRecord, 'started'>): readonly string[] => started?.features ?? [];

/** Whether a node that can do so much may start in this cluster. */
export function judgeFeatures(
  on: readonly string[],
  {
    node,
    version,
    features,
  }: { readonly node: string; readonly version: string; readonly features: readonly string[] },
): OperationError | null {
  const missing = on.filter((name) => !features.includes(name));
  return missing.length === 0 ? null : featureMissing(node, version, missing);
}
