/**
 * The joining side: turns an empty data directory and a token into a node that can start.
 *
 *     lock -> key -> call a member -> verify the response -> CA, certificate, mesh.json -> directory header
 *
 * Guarantees: it can be interrupted and repeated, with the same key and certificate. The header is written last, so an
 * unfinished directory holds no node. Only what the token's CA signed is trusted.
 * Leaves to others: starting the node.
 */
import { X509Certificate } from 'node:crypto';
import { resolve } from 'node:path';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { type NodeId, nodeId } from '../../runtime/base/ids.ts';
import {
  type Application,
  type DataHeader,
  holdsNode,
  requireApplication,
  requireNoUnfinishedRestore,
  makeDirectory,
  openDataDirectory,
  readDataHeader,
} from '../../runtime/store/data-directory.ts';
import { lockDirectory } from '../../runtime/store/directory-lock.ts';
import { parseAddress } from '../mesh/addresses.ts';
import { ownProtocol } from '../mesh/hello.ts';
import { isNodeName } from '../membership/metadata/node-names.ts';
import type { NodeRole } from '../membership/metadata/protocol.ts';
import type { MemberPlan } from '../membership/member-plan.ts';
import { splitBundle, isIssuedBy, keyHashOf } from '../mesh/authority-bundle.ts';
import { caHash, newNodeKey, nodeOfCertificate, publicKeyOf } from './certificates.ts';
import {
  alreadyJoined,
  badAddress,
  badJoinAnswer,
  badNodeName,
  directoryTaken,
  noDryRun,
  notAdmittedAsStandby,
  notAMember,
  otherApplication,
  otherRole,
} from './codes.ts';
import { readKey, readMembership, readOrMakeKey, writeIdentity } from './identity-files.ts';
import { callMember, requireInTime } from './join-call.ts';
import {
  decodeJoinAnswer,
  decodeJoinForecast,
  decodeRefusal,
  dryRunProtocol,
  encodeJoinRequest,
  type JoinAnswer,
  type JoinRequest,
  joinProtocolVersion,
} from './join-protocol.ts';
import { parseToken } from './token.ts';

export interface JoinOptions {
  /** Of a member's mesh, `host:port`. */
  readonly address: string;
  /** As the operator pasted it. */
  readonly token: string;
  readonly dataDirectory: string;
  readonly node: string;
  /** Where this node's mesh will listen, as far as it is known. */
  readonly meshAddress: string;
  readonly region?: string;
  readonly zone: string;
  readonly host: string;
  /** Left out: `full`. */
  readonly role?: NodeRole;
  readonly isStandby?: boolean | undefined;
  readonly keepsMail: boolean;
  /** Default: the server. */
  readonly application?: Application | undefined;
  /** Of the program. */
  readonly version: string;
  readonly features: readonly string[];
  readonly clock: Clock;
  /** Called before the directory becomes a node, so that an interruption cannot leave a node without its configuration. */
  readonly admitted?: (answer: Pick<JoinAnswer, 'listeners'>) => void;
}

export interface Joined {
  readonly clusterId: string;
  readonly node: NodeId;
  /** Its members now, this one included. */
  readonly members: JoinAnswer['nodes'];
  /** What its first start sets going; null: the member is too old to say. */
  readonly plan: MemberPlan | null;
}

/**
 * @throws {OperationError} what the member refused (`tokenUnknown`, `tokenExpired`, `tokenUsed`, `nodeIdTaken`, `versionUnfit` …);
 *   `badToken`, `badAddress`, `badNodeName`, `alreadyJoined`, `directoryTaken`, `dataDirectoryInUse`, `memberUnreachable`,
 *   `notAMember`, `otherCluster`, `clockOff`, `badJoinAnswer`
 */
export async function join(options: JoinOptions): Promise<Joined> {
  const { token, node, path } = parseOptions(options);
  const { clock, address, role = 'full', application = 'server' } = options;
  requireApplication(path, application);
  requireNoUnfinishedRestore(path);
  if (holdsNode(path)) throw await heldBy(path, headerOf(path, clock), node, token.caHash);
  makeDirectory(path);
  const lock = lockDirectory(path);
  let answer: JoinAnswer;
  try {
    const key = await readOrMakeKey(path);
    const publicKeyPem = publicKeyOf(key);
    answer = decodeJoinAnswer(await askMember(options, joinProtocolVersion, publicKeyPem), address);
    requireOurs(answer, { node, publicKeyPem, caHash: token.caHash, address, nowMs: clock.nowMs() });
    if ((answer.role ?? 'full') !== role) throw otherRole(address, role);
    if (options.isStandby === true && answer.isStandby !== true) throw notAdmittedAsStandby(address);
    const { clusterId, generation, caCertificate, certificate, nodes } = answer;
    const members = { clusterId, generation, role: 'joined', isWitness: role === 'witness', nodes } as const;
    await writeIdentity(path, { ...members, caCertificate, certificate });
    options.admitted?.(answer);
  } finally {
    lock.release();
  }
  const { clusterId, shardCount, nodes, isRehearsal, plan = null } = answer;
  const create = () => ({ clusterId, nodeId: node, shardCount, isRehearsal });
  openDataDirectory({ path, clock, application, create }).close();
  return { clusterId, node, members: nodes, plan };
}

/** A dry run: nothing is written, here or in the cluster. @throws {OperationError} what `join` would; `noDryRun` */
export async function planJoin(options: JoinOptions): Promise<MemberPlan> {
  const { token, node, path } = parseOptions(options);
  if (holdsNode(path)) throw await heldBy(path, readDataHeader(path), node, token.caHash);
  // A join that was cut off may have bound token and name to its key.
  const key = (await readKey(path)) ?? newNodeKey().key;
  return decodeJoinForecast(await askMember(options, dryRunProtocol, publicKeyOf(key)), options.address).plan;
}

function parseOptions(options: JoinOptions) {
  const token = parseToken(options.token);
  const to = parseAddress(options.address.trim());
  if (to === null) throw badAddress(options.address);
  if (!isNodeName(options.node)) throw badNodeName(options.node);
  return { token, to, node: nodeId(options.node), path: resolve(options.dataDirectory) };
}

/** @returns its answer, not looked at yet @throws {OperationError} what it refused */
async function askMember(
  options: JoinOptions,
  protocol: JoinRequest['protocol'],
  publicKeyPem: string,
): Promise<unknown> {
  const { token, to, node } = parseOptions(options);
  const { address, meshAddress, zone, host, role = 'full', keepsMail, version, features, clock } = options;
  const request: JoinRequest = {
    protocol,
    secret: token.secret,
    node,
    publicKeyPem,
    address: meshAddress,
    ...(options.region ? { region: options.region } : {}),
    zone,
    host,
    role,
    ...(options.isStandby === true ? { isStandby: true } : {}),
    version,
    facts: { nowMs: clock.nowMs(), meshProtocol: ownProtocol, features, keepsMail },
  };
  const { application = 'server' } = options;
  const encoded = encodeJoinRequest(request, application);
  const { status, body } = await callMember({ to, address, caHash: token.caHash, body: encoded, clock });
  if (status === 200) return body;
  const refusal = decodeRefusal(body);
  if (refusal === null) throw notAMember(address, `it returned HTTP ${status}`);
  // Released servers have no code for it.
  if (application === 'library' && refusal.code === 'badJoinRequest') throw otherApplication(application);
  if (protocol === dryRunProtocol && refusal.code === 'badJoinRequest') throw noDryRun(address);
  throw new OperationError(refusal);
}

/** Why a directory that holds a node is refused: it may be that everything is done already. */
async function heldBy(path: string, header: DataHeader, node: NodeId, pinned: string): Promise<OperationError> {
  const identity = await readMembership(path);
  const isSame =
    header.nodeId === node &&
    identity !== null &&
    splitBundle(identity.caCertificate).some((ca) => caHash(ca) === pinned);
  return isSame ? alreadyJoined(path, node) : directoryTaken(path, header.nodeId);
}

/** @throws {OperationError} also `dataDirectoryInUse`, when its node runs */
function headerOf(path: string, clock: Clock): DataHeader {
  const directory = openDataDirectory({ path, clock });
  directory.close();
  return directory.header;
}

interface Expected {
  readonly node: NodeId;
  readonly publicKeyPem: string;
  readonly caHash: string;
  readonly address: string;
  readonly nowMs: number;
}

/** @throws {OperationError} `badJoinAnswer`, `clockOff` */
function requireOurs(answer: JoinAnswer, { node, publicKeyPem, caHash: pinned, address, nowMs }: Expected): void {
  // With nothing of that form in it, the whole text is looked at, and found wrong.
  const [first = answer.caCertificate, ...others] = splitBundle(answer.caCertificate);
  const authorities = [first, ...others].map((each) => certificateOf(each, address));
  const certificate = certificateOf(answer.certificate, address);
  const isOurs = authorities.some((ca) => caHash(ca) === pinned);
  if (!isOurs || !isIssuedBy(certificate, authorities[0]!))
    throw badJoinAnswer(address, 'the certificate is from another CA');
  if (nodeOfCertificate(certificate) !== node) throw badJoinAnswer(address, 'the certificate is for another name');
  if (keyHashOf(certificate) !== keyHashOf(publicKeyPem))
    throw badJoinAnswer(address, 'the certificate is for another key');
  requireInTime(certificate, "The new certificate, dated by the member's clock,", nowMs);
}

function certificateOf(pem: string, address: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch {
    // What is wrong with it helps nobody here: the two programs do not fit.
    throw badJoinAnswer(address, 'a certificate cannot be parsed');
  }
}
