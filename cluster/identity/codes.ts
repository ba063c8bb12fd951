/** Operating errors of node identity and joining. */
import { join } from 'node:path';
import { isStandalone } from '../../runtime/base/embedding.ts';
import { type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';
import type { Application } from '../../runtime/store/data-header-file.ts';
import { formatSize } from '../../runtime/base/sizes.ts';

const messageOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

// ---- the data directory ---------------------------------------------------------------------------------------------

/** Other nodes reject a disk that has forgotten what it told them, and a start on an empty directory founds a new cluster. */
const rejoin =
  'if other nodes hold replicas, move the data directory aside and join with a new node name ("ringpost token create" shows how). ' +
  'Otherwise restore a backup into an empty directory with "ringpost restore".';

const sameVersion = 'check that both nodes run the same version.';

export const marksDamaged = (cause: unknown): OperationError =>
  refused(
    'marksDamaged',
    {
      problem: `The boot records of this node are corrupt: ${messageOf(cause)}.`,
      fix: rejoin,
    },
    cause,
  );

export const identityDamaged = (path: string, what: string): OperationError =>
  refused('identityDamaged', {
    problem: `${path} ${what}, so this node cannot prove its identity.`,
    fix: rejoin,
  });

export const identityUnusable = (path: string, cause: unknown): OperationError =>
  refused(
    'identityUnusable',
    {
      problem: `Cannot access ${path}: ${messageOf(cause)}.`,
      fix: 'give this user read and write access to the data directory.',
    },
    cause,
  );

export const identityLost = (directory: string): OperationError =>
  identityDamaged(directory, 'holds the data and log of a node but neither its key nor its certificate');

export const keyReplaced = (directory: string): OperationError =>
  identityDamaged(`${directory}/mesh-key.pem`, 'is not the key that the cluster has on record');

export const notFounder = (node: string): OperationError =>
  refused('notFounder', {
    problem: `Node ${node} has joined a cluster and cannot found one.`,
    fix: 'start the other nodes of its cluster.',
  });

// ---- certificates ---------------------------------------------------------------------------------------------------

export const badNodeKey = (): OperationError =>
  refused('badNodeKey', {
    problem: 'The node key is not an ECDSA P-256 public key in PEM format.',
    fix: sameVersion,
  });

export const badNodeCertificate = (what: string): OperationError =>
  refused('badNodeCertificate', `Invalid node certificate: ${what}.`);

export const sealBroken = (cause: unknown): OperationError =>
  refused(
    'sealBroken',
    {
      problem: "Cannot decrypt the cluster's CA key with this node's mesh-key.pem.",
      fix: 'check that this is the key the node joined with. If it is, run "ringpost ca rotate" on another node.',
    },
    cause,
  );

// ---- joining --------------------------------------------------------------------------------------------------------

export const badToken = (problem: string): OperationError =>
  refused('badToken', {
    problem: `${problem}.`,
    fix: 'copy the complete join token again, or run "ringpost token create" on a member.',
  });

export const badAddress = (text: string): OperationError =>
  refused('badAddress', {
    problem: `${JSON.stringify(text.slice(0, 80))} is not a valid member address.`,
    fix: 'give a host and its mesh.listen port, such as n1.example.org:2580 or [2001:db8::1]:2580.',
  });

export const badNodeName = (text: string): OperationError =>
  refused('badNodeName', {
    problem: `${JSON.stringify(text.slice(0, 80))} is not a valid node name.`,
    fix: 'use up to 32 characters from a-z, 0-9 and "-", not starting with "-".',
  });

export const alreadyJoined = (path: string, node: string): OperationError =>
  refused('alreadyJoined', {
    problem: `${path} has already joined this cluster as node ${node}.`,
    fix: `run "ringpost start --data ${path}".`,
  });

export const directoryTaken = (path: string, node: string): OperationError =>
  refused('directoryTaken', {
    problem: `${path} already holds node ${node}.`,
    fix: 'choose an empty directory with --data DIR.',
  });

export const memberUnreachable = (address: string, cause: unknown): OperationError =>
  tryLater(
    'memberUnreachable',
    {
      problem: `Cannot connect to ${address}: ${messageOf(cause)}.`,
      fix: 'check that a node runs there and that its mesh.listen (default: loopback only) accepts connections from this machine.',
    },
    cause,
  );

export const notAMember = (address: string, what: string): OperationError =>
  refused('notAMember', {
    problem: `${address} is not the mesh listener of a Ringpost node: ${what}.`,
    fix: 'use the mesh.listen port of a member, not a port for clients.',
  });

export const otherCluster = (address: string): OperationError =>
  refused('otherCluster', {
    problem:
      `${address} does not belong to the cluster that issued the token: another cluster answers there, or the connection is ` +
      'intercepted. Nothing was sent to it.',
    fix: 'check the address, or run "ringpost token create" on that node. A CA rotation invalidates earlier tokens.',
  });

export const clockOff = (what: string, nowMs: number): OperationError =>
  refused('clockOff', {
    problem: `${what}, and the time on this machine is ${new Date(nowMs).toISOString()}.`,
    fix: 'synchronize the clock of this machine (NTP), then retry.',
  });

const thenRetry = 'then retry. The token and the node name are still valid.';

export const clocksApart = (aheadMs: number, memberMs: number): OperationError =>
  refused('clockOff', {
    problem:
      `The clock of the new node is ${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the member's ` +
      `clock, which shows ${new Date(memberMs).toISOString()}.`,
    fix: `synchronize the wrong clock (NTP), ${thenRetry}`,
  });

export const otherApplication = (joiner: Application): OperationError =>
  refused('otherApplication', {
    problem:
      joiner === 'library'
        ? 'A program that imports ringpost/runtime cannot join a cluster of Ringpost servers.'
        : 'A Ringpost server cannot join the cluster of a program that imports ringpost/runtime.',
    fix: 'use the address and a token of a cluster that runs the same program. This token was not used.',
  });

export const versionUnfit = (version: string, what: string, member: string, theirs: string): OperationError =>
  refused('versionUnfit', {
    problem: `Version ${version} ${what}.`,
    fix: `install the version that ${member} runs (${theirs}) on the new node, ${thenRetry}`,
  });

export const diskFull = (path: string, freeBytes: number, neededBytes: number): OperationError =>
  refused('diskFull', {
    problem:
      `The disk of ${path} has ${formatSize(freeBytes)} free, and this node needs at least ${formatSize(neededBytes)} ` +
      '(store.freeBytesMin).',
    fix: isStandalone()
      ? `free space there or choose another --data, ${thenRetry}`
      : 'free space there, or choose another data directory.',
  });

export const noDryRun = (address: string): OperationError =>
  refused('noDryRun', {
    problem: `${address} runs a version that does not support a dry run of a join. Nothing was changed.`,
    fix: 'upgrade that node, or join without --dry-run.',
  });

export const badJoinRequest = (what: string): OperationError =>
  refused('badJoinRequest', {
    problem: `Invalid join request: ${what}.`,
    fix: sameVersion,
  });

export const badJoinAnswer = (address: string, what: string): OperationError =>
  refused('badJoinAnswer', {
    problem: `Invalid join response from ${address}: ${what}.`,
    fix: sameVersion,
  });

export const joinBusy = (): OperationError =>
  tryLater('busy', {
    problem: 'Too many nodes are joining at the same time.',
    fix: 'retry in a few seconds.',
  });

export const otherRole = (address: string, wanted: string): OperationError =>
  refused('otherRole', {
    problem: `${address} did not admit this node as ${wanted === 'witness' ? 'a witness' : 'a full node'}: its version does not support witnesses.`,
    fix: 'run the same version on all nodes, then join with a new node name.',
  });

export const notAdmittedAsStandby = (address: string): OperationError =>
  refused('otherRole', {
    problem: `${address} did not admit this node as a standby: its version does not support standby nodes.`,
    fix: 'upgrade all nodes, then run this command again.',
  });

export const directoryIsCopy = (directory: string, node: string, evidence: string): OperationError =>
  refused('nodeIsCopy', {
    problem: `${directory} is a copy of node ${node}, whose original was found running: ${evidence}.`,
    fix:
      `to use it as a test system, run "ringpost cluster fork --data ${directory}". ` +
      'To move the node, stop the original and copy its directory again. ' +
      `If the original is permanently lost, delete ${join(directory, 'copy-of.json')}.`,
  });
