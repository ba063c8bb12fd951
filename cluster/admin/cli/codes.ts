/** Errors of the cluster commands. */
import { isStandalone, joinByOptions } from '../../../runtime/base/embedding.ts';
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';

export const nodeExists = (directory: string, node: string): OperationError =>
  refused('nodeExists', {
    problem: `${directory} already contains node ${node}.`,
    fix: `run "ringpost start --data ${directory}", or choose another directory.`,
  });

export const clusterUnhealthy = (findings: string): OperationError =>
  tryLater('clusterUnhealthy', {
    problem: `The cluster is not healthy: ${findings}.`,
    fix: 'apply the fixes that "ringpost cluster status" lists, or wait until the replicas are built.',
  });

export const settingAtJoin = (set: string): OperationError =>
  refused('settingAtJoin', {
    problem: `Cannot use --set ${set} with join: it is a cluster-wide setting.`,
    fix: 'omit it. Once the node is running, change it for all nodes with "ringpost set".',
  });

export const nodeIdNotInFile = (file: string, node: string): OperationError =>
  refused('nodeIdNotInFile', {
    problem: `The node will start from ${file}, which does not set node.id to ${node}.`,
    fix: `add id = "${node}" to its [node] section.`,
  });

export const nodeNameMissing = (): OperationError =>
  refused('wrongUsage', { problem: '--node is required.', fix: 'give the new node a name, for example --node n2.' });

export const tokenMissing = (): OperationError =>
  refused('wrongUsage', {
    problem: '--token is required.',
    fix: 'run "ringpost token create" on a node of the cluster.',
  });

export const badJoinTarget = (address: string): OperationError =>
  refused('wrongUsage', {
    problem: `"${address}" is not a valid host:port address.`,
    fix: 'use the mesh.listen address of a node of the cluster, for example 192.0.2.1:2580.',
  });

export const meshOff = (): OperationError =>
  refused('meshOff', {
    problem: 'mesh.listen is off, so the other nodes could not reach this node.',
    fix: isStandalone()
      ? 'add --set mesh.listen=:2580, or another address.'
      : 'pass listen to startNode, for example ":2580".',
  });

export const meshAddressShared = (address: string): OperationError =>
  refused('meshAddressShared', {
    problem: `This node would listen on ${address}, which is the address of the node it is joining.`,
    fix: isStandalone()
      ? 'give it its own address, for example --set mesh.listen=127.0.0.1:2581.'
      : 'give it its own address in listen, for example "127.0.0.1:2581".',
  });

export const meshOnLoopback = (own: string, joined: string): OperationError =>
  refused('meshOnLoopback', {
    problem: `This node would advertise the loopback address ${own}, which ${joined} cannot reach.`,
    fix: isStandalone()
      ? 'add --set mesh.listen=:2580. If other nodes reach it at a different address, also add --set mesh.advertise=HOST:PORT.'
      : 'pass an address that they can reach as listen. If they reach it at a different one, also set mesh.advertise in config.',
  });

export const startFirst = (directory: string): OperationError =>
  refused('startFirst', {
    problem: `The node in ${directory} has not created a cluster yet.`,
    fix: isStandalone()
      ? `start it once with "ringpost start --data ${directory}", then try again.`
      : 'start your program once, then try again.',
  });

export const nodeStarting = (directory: string): OperationError =>
  tryLater('nodeStarting', {
    problem: `The node in ${directory} is starting or stopping and is not responding.`,
    fix: 'try again in a moment.',
  });

export const pendingTokensDamaged = (path: string): OperationError =>
  refused('pendingTokensDamaged', {
    problem: `${path} is not a valid list of join tokens.`,
    fix: 'delete the file and create new tokens.',
  });

export const joinUnfinished = (directory: string): OperationError =>
  refused('joinUnfinished', {
    problem: `${directory} contains an unfinished join.`,
    fix: isStandalone()
      ? 'run "ringpost join" again, start with RINGPOST_JOIN_TOKEN, or choose another directory.'
      : `${joinByOptions} again, or choose another directory.`,
  });

export const leaveUnfinished = (directory: string): OperationError =>
  tryLater('leaveUnfinished', {
    problem: 'The node stopped before it finished leaving.',
    fix: isStandalone()
      ? `run "ringpost start --data ${directory}". The node resumes leaving and exits when it is done.`
      : 'start your program. The node resumes leaving and closes when it is done.',
  });

export const promotionSlow = (): OperationError =>
  tryLater('promotionSlow', {
    problem: 'The promotion has started, but not all shards are served yet.',
    fix:
      'check the log of this node and "ringpost cluster status", and start the other surviving nodes. If one of them is also ' +
      'permanently lost, delete promotion.json from this data directory, restart the node, and run "ringpost promote" again.',
  });

export const upgradeRefused = (refusals: readonly string[]): OperationError =>
  refused(
    'upgradeRefused',
    `This version cannot be started on this node:\n${refusals.map((each) => `  ${each}`).join('\n')}`,
  );

export const joinTokenNeeded = (directory: string, key: string): OperationError =>
  refused('joinTokenNeeded', {
    problem: `${directory} has no node, and ${key} is set without a join token. Starting could create a second cluster.`,
    fix:
      'to join, set RINGPOST_JOIN_TOKEN to the output of "ringpost token create". For the first node of a new cluster, run ' +
      '"ringpost init" first. If the node exists, mount its disk.',
  });

export const joinTokenUnusable = (problem: string): OperationError =>
  refused('joinTokenUnusable', {
    problem: `${problem}.`,
    fix: 'put the output of "ringpost token create" either in RINGPOST_JOIN_TOKEN, or in a file that RINGPOST_JOIN_TOKEN_FILE names.',
  });

export const joinSeedsMissing = (): OperationError =>
  refused('joinSeedsMissing', {
    problem: 'A join token is set, but mesh.seeds is empty, so this node cannot find its cluster.',
    fix: 'set RINGPOST_MESH_SEEDS to the mesh address of a member, such as 192.0.2.1:2580, or to the URL of a service registry.',
  });
