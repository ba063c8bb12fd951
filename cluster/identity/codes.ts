/** Every operating error of this folder. Each text says what is wrong and what cures it. */
import { OperationError, refused, tryLater } from '../../runtime/base/errors.ts';
import { formatSize } from '../../runtime/base/sizes.ts';

const said = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

// ---- the data directory ------------------------------------------------------------------------------------------------

/** Other nodes refuse a disk that has forgotten what it told them, and a start on an empty directory makes a new cluster. */
const rejoin =
  'If other nodes hold copies, move the directory away and join anew under another name (ringpost join); a backup is for a lone node';

export const marksDamaged = (cause: unknown): OperationError => {
  const text = `the marks of this node's starts are damaged on this disk: ${said(cause)}. ${rejoin}`;
  return new OperationError({ code: 'marksDamaged', transient: false, text }, cause);
};

export const identityDamaged = (path: string, what: string): OperationError =>
  refused('identityDamaged', `${path} ${what}; without it this node cannot prove who it is. ${rejoin}`);

export const identityUnusable = (path: string, cause: unknown): OperationError => {
  const text = `${path} cannot be used: ${said(cause)}. Cure: let this user read and write the data directory`;
  return new OperationError({ code: 'identityUnusable', transient: false, text }, cause);
};

export const identityLost = (directory: string): OperationError =>
  identityDamaged(directory, 'has mail and log of a node, and neither its key nor its certificate any more');

export const keyReplaced = (directory: string): OperationError =>
  identityDamaged(`${directory}/mesh-key.pem`, 'is not the key that the cluster knows this node by');

export const notFounder = (node: string): OperationError =>
  refused(
    'notFounder',
    `node ${node} has joined a cluster and does not found one. Start the other nodes: it finds them`,
  );

// ---- certificates ------------------------------------------------------------------------------------------------------

export const badNodeKey = (): OperationError =>
  refused('badNodeKey', "a node's key is an ECDSA P-256 public key in PEM; are both nodes of the same version?");

export const badNodeCertificate = (what: string): OperationError =>
  refused('badNodeCertificate', `no certificate of a node: ${what}`);

export const sealBroken = (cause: unknown): OperationError => {
  const text =
    "the key of the cluster's authority does not open with this node's mesh-key.pem. Is it the key that the node joined with? " +
    'If so, another node seals it anew: ringpost ca rotate';
  return new OperationError({ code: 'sealBroken', transient: false, text }, cause);
};

// ---- joining -----------------------------------------------------------------------------------------------------------

export const badToken = (what: string): OperationError =>
  refused('badToken', `${what}. A member prints a token with: ringpost token create`);

export const badAddress = (text: string): OperationError =>
  refused(
    'badAddress',
    `${JSON.stringify(text.slice(0, 80))} is no address of a member: a host with the port of its mesh.listen, such as ` +
      'n1.example.org:2580 or [2001:db8::1]:2580',
  );

export const badNodeName = (text: string): OperationError =>
  refused(
    'badNodeName',
    `${JSON.stringify(text.slice(0, 80))} is no name of a node: up to 32 of a-z, 0-9 and -, with no - in front`,
  );

export const alreadyJoined = (path: string, node: string): OperationError =>
  refused('alreadyJoined', `${path} is node ${node} of this cluster already. Start it: ringpost start --data ${path}`);

export const directoryTaken = (path: string, node: string): OperationError =>
  refused('directoryTaken', `${path} holds node ${node} already. Join with an empty directory: --data DIR`);

export const memberUnreachable = (address: string, cause: unknown): OperationError =>
  tryLater(
    'memberUnreachable',
    `${address} cannot be reached: ${said(cause)}. Is a node running there, and does its mesh.listen (default: this ` +
      'machine only) take connections from here?',
    cause,
  );

export const notAMember = (address: string, what: string): OperationError =>
  refused(
    'notAMember',
    `${address} is no door of a cluster: ${what}. Give the port of mesh.listen of a member, not one of mail or HTTP`,
  );

export const otherCluster = (address: string): OperationError =>
  refused(
    'otherCluster',
    `${address} is not of the cluster that gave out the token: another one answers there, or somebody in between. ` +
      "Nothing was sent to it. Check the address, or make a token there (one from before a change of the cluster's authority " +
      'is void): ringpost token create',
  );

export const clockOff = (what: string, nowMs: number): OperationError =>
  refused(
    'clockOff',
    `${what}, and here it is ${new Date(nowMs).toISOString()}. Set the clock of this machine (NTP), then repeat`,
  );

const thenRepeat = 'then repeat this: the token and the name are still good';

export const clocksApart = (aheadMs: number, memberMs: number): OperationError =>
  refused(
    'clockOff',
    `the clock of the new node is ${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the member's, ` +
      `where it is ${new Date(memberMs).toISOString()}. Cure: let NTP set the one that is wrong, ${thenRepeat}`,
  );

export const versionUnfit = (version: string, what: string, member: string, theirs: string): OperationError =>
  refused(
    'versionUnfit',
    `version ${version} ${what}. Cure: give the new node the version that ${member} runs (${theirs}), ${thenRepeat}`,
  );

export const diskFull = (path: string, freeBytes: number, neededBytes: number): OperationError =>
  refused(
    'diskFull',
    `the disk of ${path} has ${formatSize(freeBytes)} free, and this node needs ${formatSize(neededBytes)} to work at all ` +
      `(store.freeBytesMin). Cure: free space there or choose another --data, ${thenRepeat}`,
  );

export const noDryRun = (address: string): OperationError =>
  refused(
    'noDryRun',
    `${address} runs a version that knows no dry run of a join; nothing was changed. Cure: upgrade it, or join without --dry-run`,
  );

export const badJoinRequest = (what: string): OperationError =>
  refused('badJoinRequest', `this is no request to join: ${what}; are both nodes of the same version?`);

export const badJoinAnswer = (address: string, what: string): OperationError =>
  refused('badJoinAnswer', `${address} answered what this node does not take: ${what}. Do both run the same version?`);

export const doorBusy = (): OperationError =>
  tryLater('busy', 'too many nodes are joining at this moment; repeat it in a few seconds');

export const otherRole = (address: string, wanted: string): OperationError =>
  refused(
    'otherRole',
    `${address} did not let this node in as ${wanted === 'witness' ? 'a witness' : 'a full node'}: it is older than witnesses are. Cure: run the ` +
      'same version on all nodes, then join under another name',
  );
