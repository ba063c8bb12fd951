/** Operating errors of the mesh, and the reasons for refusing a link. */
import { type Explanation, explained, type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';
import { formatGeneration } from './generation.ts';

/** The reason why two nodes do not link. Plain data, because it is sent to the other side. */
export interface LinkRefusal {
  /** Stable and in camelCase. */
  readonly code: string;
  /** The problem, followed by the fix. */
  readonly text: string;
  /** The remedy alone. Absent in refusals from nodes of the first release. */
  readonly fix?: string;
}

const refusal = (code: string, explanation: Explanation): LinkRefusal => ({ code, ...explained(explanation) });

const compatibleVersions = 'check that both nodes run compatible versions.';

export const linkRefusals = {
  wrongName: (claimed: string, certificate: string): LinkRefusal =>
    refusal('wrongName', {
      problem: `A node claims to be ${claimed}, but its certificate is for ${certificate}.`,
      fix: 'check that mesh-certificate.pem in its data directory belongs to it.',
    }),
  /** The same mismatch, found in the TLS handshake. */
  otherNode: (expected: string, address: string, found: string): LinkRefusal =>
    refusal('wrongName', {
      problem: `Expected ${expected} at ${address}, but found ${found}.`,
      fix: 'check mesh.advertise on both nodes, and mesh.dial and mesh.seeds on this node.',
    }),
  otherCluster: (node: string): LinkRefusal =>
    refusal('otherCluster', {
      problem: `${node} belongs to another cluster. Clusters cannot be merged.`,
      fix: 'check the configured addresses.',
    }),
  // Both generations must appear in these two texts, each after a space. During quorum recovery, nodes of every release look for
  // the generation there (`../admin/quorum-recovery/agreement.ts`).
  otherGeneration: (node: string, theirs: number, ours: number): LinkRefusal =>
    refusal('otherGeneration', {
      problem:
        `${node} is in cluster generation ${formatGeneration(theirs)}. This node is in generation ${formatGeneration(ours)}, ` +
        'which a quorum recovery has superseded.',
      fix: 'keep the data directory of the superseded node, and join that machine again with an empty one.',
    }),
  generationOver: (node: string, theirs: number, ours: number): LinkRefusal =>
    refusal('generationOver', {
      problem:
        `${node} is in cluster generation ${formatGeneration(theirs)}, which a quorum recovery has superseded. ` +
        `The current generation is ${formatGeneration(ours)}.`,
      fix: `keep the data directory of ${node}, and join that machine again with an empty one.`,
    }),
  protocolTooOld: (node: string, version: string): LinkRefusal =>
    refusal('protocolTooOld', {
      problem: `${node} runs version ${version}, which is too old for this node.`,
      fix: `upgrade ${node}, one version at a time.`,
    }),
  protocolTooNew: (node: string, version: string): LinkRefusal =>
    refusal('protocolTooNew', {
      problem: `${node} runs version ${version}, which is too new for this node.`,
      fix: 'upgrade this node, one version at a time.',
    }),
  selfLink: (node: string): LinkRefusal =>
    refusal('selfLink', {
      problem: `The address of another node leads to ${node} itself, or a second process runs under that name.`,
      fix: 'check mesh.advertise, and stop any second process.',
    }),
  /** The answer to a node that asks at a former address and reaches itself. It is no fault. */
  sameProcess: (node: string): LinkRefusal =>
    refusal('sameProcess', { problem: `That address leads to ${node} itself.`, fix: 'nothing needs to be done.' }),
  identityInUse: (node: string): LinkRefusal =>
    refusal('identityInUse', {
      problem: `Another process of ${node} is still connected, so one of the two may run on a cloned machine.`,
      fix: `if ${node} has just restarted, wait a few seconds. Otherwise stop the copy.`,
    }),
  nodeIsCopy: (node: string): LinkRefusal =>
    refusal('nodeIsCopy', {
      problem: `A process on a copy of the disk of ${node} was refused, because the original is running.`,
      fix: 'stop the copy. To keep it as a test system, run "ringpost cluster fork" on it.',
    }),
  moveUnconfirmed: (node: string): LinkRefusal =>
    refusal('moveUnconfirmed', {
      problem: `${node} has started at another place, and is accepted unless it still runs at the former one.`,
      fix: 'wait a few seconds.',
    }),
  nodeRemoved: (node: string): LinkRefusal =>
    refusal('nodeRemoved', {
      problem: `${node} was removed from the cluster.`,
      fix: 'to reuse the machine, join with a new name and an empty data directory.',
    }),
  olderIncarnation: (node: string, claimed: number, known: number): LinkRefusal =>
    refusal('olderIncarnation', {
      problem: `${node} reports incarnation ${claimed}, but incarnation ${known} has been seen: an older process or disk is in use.`,
      fix: 'stop that process, or join again with a new name and an empty data directory.',
    }),
  diskOlder: (node: string): LinkRefusal =>
    refusal('diskOlder', {
      problem: `The disk of ${node} was restored from a backup or replaced, so it may lack data that ${node} acknowledged.`,
      fix: 'join again with a new name and an empty data directory.',
    }),
  /** The same finding at another address than the one where the node ran last. */
  diskLeftBehind: (node: string, address: string, last: string): LinkRefusal =>
    refusal('diskOlder', {
      problem: `The process at ${address} has an older copy of the disk of ${node}, which last ran at ${last}.`,
      fix: `stop that process, and start ${node} from its current disk. If that is lost, join again with a new name and an empty data directory.`,
    }),
  badHello: (node: string, what: string): LinkRefusal =>
    refusal('badHello', {
      problem: `${node} sent an invalid handshake: ${what}.`,
      fix: compatibleVersions,
    }),
  /** Found in the TLS handshake, before any hello. */
  foreignCertificate: (where: string, what: string): LinkRefusal =>
    refusal('foreignCertificate', {
      problem: `${where} did not present a certificate from this cluster's CA (${what}).`,
      fix: 'check the address: it may belong to another cluster or another program.',
    }),
  /** The same finding at the address of a member, where the certificate is of another cluster. */
  memberReplaced: (node: string, address: string, clusterId: string): LinkRefusal =>
    refusal('foreignCertificate', {
      problem:
        `The node at ${address} belongs to another cluster (${clusterId}). ${node} has probably lost its data directory and ` +
        'founded a new cluster.',
      fix:
        'stop that node, move its data directory aside, and join the machine again with a new name. Then run ' +
        `"ringpost replace ${node} --with NEW". If ${node} has only moved, start it at its new address.`,
    }),
  /** The other side of `memberReplaced`. Anyone can make such a certificate, so the fix starts with a check. */
  formerCluster: (node: string, clusterId: string): LinkRefusal =>
    refusal('formerCluster', {
      problem:
        `${node} of another cluster (${clusterId}) expects a member at this address. If this node was that member, it has lost ` +
        'its data directory and founded a new, empty cluster.',
      fix:
        `confirm that with "ringpost cluster status" on ${node}. Then stop this node, move its data directory aside (it has what ` +
        `was accepted since), join ${node} with a new name, and run "ringpost replace OLD --with NEW" there.`,
    }),
  certificateRefused: (where: string): LinkRefusal =>
    refusal('certificateRefused', {
      problem: `${where} rejected this node's certificate.`,
      fix: 'check that both nodes are in the same cluster, that the certificate has not expired, and that both clocks are correct.',
    }),
  certificateTime: (where: string, what: string): LinkRefusal =>
    refusal('certificateTime', {
      problem: `The certificate of ${where} is expired or not yet valid (${what}).`,
      fix: 'compare the clocks of both nodes. A node renews its expired certificate as soon as it is linked.',
    }),
} as const;

/** The link that carried the message is closed. */
export const messageRefused = (what: string): OperationError =>
  refused('messageRefused', {
    problem: `Rejected a malformed message from a peer: ${what}.`,
    fix: compatibleVersions,
  });

export function meshListenFailed(address: string, cause: unknown): OperationError {
  const why = (cause as { code?: unknown } | null)?.code;
  const isInUse = why === 'EADDRINUSE';
  return refused('meshListenFailed', {
    problem: `The mesh cannot listen on ${address}: ${isInUse ? 'the address is already in use' : String(why ?? cause)}.`,
    fix: isInUse
      ? 'stop the other program, or set mesh.listen to another port.'
      : 'set mesh.listen to an address of this machine.',
  });
}

/** The HTTP error bodies of the mesh listener. */
export const listenerRefusals = {
  certificateRequired: refused('certificateRequired', 'A node certificate of this cluster is required.').data,
  noSuchPlace: refused('noSuchPlace', 'Not found. This listener serves only /v1/mesh and /v1/join.').data,
  joinTooLarge: refused('joinTooLarge', 'The join request is larger than 16 KiB.').data,
  joinUnreadable: refused('joinUnreadable', 'The join request is not valid JSON.').data,
  joinClosed: tryLater('joinClosed', {
    problem: 'This node is not ready to accept joins.',
    fix: 'try again in a few seconds.',
  }).data,
} as const;
