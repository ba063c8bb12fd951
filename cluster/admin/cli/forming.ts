/**
 * What `ringpost init` and `ringpost join` do to a data directory.
 *
 *     configuration checked -> ringpost.toml -> (init) header, key, CA, certificate      then: ringpost start --data DIR
 *                                               (join) key, what a member answers, header
 *
 * Invalid arguments change nothing. After an interruption the command can be repeated, or `start` finishes the work.
 * The contents of the files and the admission of nodes are in `cluster/identity/`.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { nodeId, randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { provideKeyFile } from '../../../runtime/cli/first-store-key.ts';
import { keyValuesOf, saveKeys } from '../../../runtime/config/edit-file.ts';
import { parseHostPort } from '../../../runtime/config/host-ports.ts';
import type { ConfigSchema, ConfigSources } from '../../../runtime/config/load.ts';
import { isLoopback } from '../../../runtime/config/loopback.ts';
import { meshAddress } from '../../mesh/advertised-address.ts';
import { keepInNodeFile } from '../../../runtime/config/node-file.ts';
import type { ClusterConfig } from '../../membership/config.ts';
import { shardCountOfNewCluster } from '../../../runtime/node/core.ts';
import {
  type Application,
  holdsNode,
  openDataDirectory,
  requireApplication,
} from '../../../runtime/store/data-directory.ts';
import { unlockDirectory } from '../../../runtime/store/sealing/key-source.ts';
import { prepareFounding } from '../../identity/founding.ts';
import { readMembership } from '../../identity/identity-files.ts';
import { join, type Joined, type JoinOptions, planJoin } from '../../identity/join-client.ts';
import { requireRoom } from '../../identity/join-free-space.ts';
import { parseToken } from '../../identity/token.ts';
import type { NodeRole } from '../../membership/metadata/protocol.ts';
import type { MemberPlan } from '../../membership/member-plan.ts';
import {
  badJoinTarget,
  joinUnfinished,
  meshAddressShared,
  meshOff,
  meshOnLoopback,
  nodeExists,
  nodeIdNotInFile,
} from './codes.ts';
import { type JoinDefaults, saveListeners, type TakenDefaults } from './join-defaults.ts';

export interface FormingOrder {
  readonly configSchema: ConfigSchema<ClusterConfig>;
  /** Those of the node alone; settings of the cluster are taken out. */
  readonly sources: ConfigSources;
  /** Null: what the configuration says. */
  readonly node: string | null;
  readonly clock: Clock;
  readonly random: Random;
  /** With `--cluster-defaults`. Keys are then also saved in a file that the operator named. */
  readonly takesDefaults?: boolean;
}

export interface JoinOrder extends FormingOrder {
  /** Default: the server. */
  readonly application?: Application;
  readonly address: string;
  readonly token: string;
  readonly role: NodeRole;
  readonly isStandby?: boolean;
  /** Whether `store.keyFile` is created if it does not exist. */
  readonly createsKey?: boolean;
  /** Absent for an application without listeners. */
  readonly joinDefaults?: JoinDefaults | undefined;
  /** Of the program. */
  readonly version: string;
  readonly features: readonly string[];
}

export interface Formed {
  readonly clusterId: string;
  readonly node: string;
  readonly dataDirectory: string;
  /** Null: the mesh is off. */
  readonly meshAddress: string | null;
  /** Where its keys were kept; null: nowhere. */
  readonly nodeFile: string | null;
}

/** Makes the directory of the first node of a new cluster. @throws {OperationError} `nodeExists`, `joinUnfinished` … */
export async function formCluster(order: FormingOrder): Promise<Formed> {
  const { clock, random } = order;
  const config = configOf(order);
  const { data: path, node } = config;
  requireApplication(path, 'server');
  await requireNoNode(path, clock);
  await requireStoreKey(order, config);
  if ((await readMembership(path))?.role === 'joined') throw joinUnfinished(path);
  const nodeFile = keepConfig(order, config);
  const self = nodeId(node.id);
  const create = () => ({ clusterId: randomText(random, 26), nodeId: self, shardCount: shardCountOfNewCluster });
  const directory = openDataDirectory({ path, clock, create });
  try {
    const { clusterId } = directory.header;
    const address = meshAddress(config);
    await prepareFounding({ dataDirectory: path, clusterId, node: self, address: address ?? '', clock });
    return { clusterId, node: self, dataDirectory: path, meshAddress: address, nodeFile };
  } finally {
    directory.close();
  }
}

type JoinedNode = Formed & Pick<Joined, 'members' | 'plan'> & { readonly defaults?: TakenDefaults };

/** Creates the directory of a new node of an existing cluster. @throws {OperationError} what `join` refuses, and more */
export async function joinCluster(order: JoinOrder): Promise<JoinedNode> {
  const config = configOf(order);
  const { options, roomBytes } = checkJoin(order, config);
  if (order.createsKey === true) await provideKeyFile(config.store.keyFile, config.data, order.random);
  await requireStoreKey(order, config);
  if (!holdsNode(config.data)) keepConfig(order, config);
  const taken: { defaults?: TakenDefaults } = {};
  const { plan, ...joined } = await join({
    ...options,
    admitted({ listeners }) {
      if (order.takesDefaults === true && order.role !== 'witness') taken.defaults = saveListeners(order, listeners);
    },
  });
  return {
    ...joined,
    ...taken,
    dataDirectory: config.data,
    meshAddress: options.meshAddress,
    nodeFile: keepConfig(order, config),
    plan: plan === null ? null : againstRoom(plan, roomBytes),
  };
}

/** The same as a dry run. @throws {OperationError} what `joinCluster` would */
export async function planJoining(order: JoinOrder): Promise<{ readonly node: string; readonly plan: MemberPlan }> {
  const config = configOf(order);
  const { options, roomBytes } = checkJoin(order, config);
  if (order.createsKey !== true) await requireStoreKey(order, config);
  return { node: options.node, plan: againstRoom(await planJoin(options), roomBytes) };
}

/** All that can be refused without a member, before anything is written. */
function checkJoin(order: JoinOrder, config: ClusterConfig) {
  const { application = 'server', address, token, role, isStandby, version, features, clock } = order;
  requireApplication(config.data, application);
  const { id: node, region, zone, host, keepsMail } = config.node;
  const options: JoinOptions = {
    application,
    address,
    token,
    role,
    isStandby,
    version,
    features,
    clock,
    node,
    region,
    zone,
    host,
    keepsMail,
    dataDirectory: config.data,
    meshAddress: requireReachable(config, address),
  };
  parseToken(token);
  // A directory that holds a node is refused for that, whatever its disk.
  return { options, roomBytes: holdsNode(config.data) ? 0 : requireRoom(config.data, config.store.freeBytesMin, role) };
}

/** No refusal: the bytes are a guess by the member's file, whose free pages count too. */
function againstRoom(plan: MemberPlan, roomBytes: number): MemberPlan {
  if (plan.bytes <= roomBytes) return plan;
  const warning = `This disk has only ${formatSize(roomBytes)} free for replicas, so replication would stall. Free some space before you start the node.`;
  return { ...plan, warnings: [...plan.warnings, warning] };
}

/** Loads the configuration of a new node. `--node` is short for the key `node.id`. */
export function configOf({ configSchema, sources, node, takesDefaults }: FormingOrder): ClusterConfig {
  const { config } = configSchema.load({
    ...sources,
    sets: [...(sources.sets ?? []), ...(node === null ? [] : [`node.id=${node}`])],
  });
  if (sources.file === undefined || takesDefaults === true) return config;
  const atStart = configSchema.load({ ...sources, sets: [] }).config.node.id;
  if (atStart !== config.node.id) throw nodeIdNotInFile(sources.file, config.node.id);
  return config;
}

/** Fetches the store key of a new node, so that an unusable one is refused before anything is written. */
async function requireStoreKey({ sources, clock, random }: FormingOrder, config: ClusterConfig): Promise<void> {
  await unlockDirectory(config, { clock, random, environment: sources.env ?? {} });
}

/** Saves the keys in the data directory, unless the node starts from a file that the operator named. Returns the path. */
export function keepConfig({ sources, takesDefaults }: FormingOrder, { data, node }: ClusterConfig): string | null {
  const sets = [...(sources.sets ?? []), `node.id=${node.id}`];
  if (takesDefaults === true) return saveKeys(sources, data, keyValuesOf(sets)).file;
  return sources.file === undefined ? keepInNodeFile(data, sets) : null;
}

async function requireNoNode(path: string, clock: Clock): Promise<void> {
  if (!holdsNode(path)) return;
  const directory = openDataDirectory({ path, clock });
  directory.close();
  throw nodeExists(path, directory.header.nodeId);
}

/** Spellings of the default loopback address. Every other address in 127.0.0.0/8 is a separate one. */
const localhostNames = ['localhost', '127.0.0.1'];

/** The others have to reach it, and where they are told to must not be somebody else. */
function requireReachable(config: ClusterConfig, joined: string): string {
  const member = parseHostPort(joined);
  if (member === null) throw badJoinTarget(joined);
  const address = meshAddress(config);
  if (address === null) throw meshOff();
  const own = parseHostPort(address);
  const isHere = (host: string): boolean => isLoopback(host) || host === 'localhost';
  if (own === null) return address;
  const isSameHost = own.host === member.host || [own.host, member.host].every((host) => localhostNames.includes(host));
  if (isSameHost && own.port === member.port) throw meshAddressShared(joined);
  if (isHere(own.host) && !isHere(member.host)) throw meshOnLoopback(address, joined);
  return address;
}
