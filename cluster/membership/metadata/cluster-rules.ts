/**
 * The stateless rules for which nodes may join and start.
 *
 * Guarantees: each rule returns an error or null. The checks are ordered so that a client without a token learns nothing about
 * the nodes.
 * Leaves to others: reading and writing rows (`cluster-actor.ts`).
 */
import type { OperationError } from '../../../runtime/base/errors.ts';
import { contradicts } from '../../mesh/boot-record.ts';
import {
  badRecord,
  diskOlder,
  keyTaken,
  nodeIdTaken,
  nodeRemoved,
  nodeUnknown,
  tokenExpired,
  tokenUnknown,
  tokenUsed,
  tooManyNodes,
} from './codes.ts';
import { featuresMax, isFeatureList } from './features.ts';
import { isNodeName } from './node-names.ts';
import type { Authorities, ClusterCommand, Mark, NodeRecord } from './protocol.ts';

/** A node needs a link to each other one; beyond this the mesh wants another shape. */
export const nodesMax = 64;
/** Removed ones included: their names stay taken. */
export const recordsMax = 1_000;
export const tokensMax = 100;
export const tokenLifeMs = 3_600_000;
const tokenLifeMsMax = 30 * 24 * 3_600_000;
/** Marks that travel with a hello or a start. */
export const marksSentMax = 256;
const replicasMax = 5;
const shardCountMax = 65_536;
const certificateCharactersMax = 8_192;

export interface TokenRow {
  readonly expiresMs: number;
  /** The first node that was admitted. An older leader knows only this field, and so admits no further node. */
  readonly usedBy: Joiner | null;
  /** Number of nodes that the token admits. Absent for one. */
  readonly uses?: number;
  /** The nodes that were admitted after the first. */
  readonly alsoUsedBy?: readonly Joiner[];
}

export interface Joiner {
  readonly node: string;
  readonly keyHash: string;
}

export type NewNode = (ClusterCommand & { readonly kind: 'admit' })['node'];
type Start = ClusterCommand & { readonly kind: 'started' };
type Found = ClusterCommand & { readonly kind: 'found' };

const roles: ReadonlySet<unknown> = new Set([undefined, 'full', 'witness']);

/** SHA-256, base64url. */
export const isHash = (text: unknown): text is string => typeof text === 'string' && /^[\w-]{43}$/.test(text);

export function judgeToken(token: TokenRow | undefined, joiner: Joiner, nowMs: number): OperationError | null {
  if (token === undefined) return tokenUnknown();
  if (token.expiresMs <= nowMs) return tokenExpired(token.expiresMs);
  const users = usersOf(token);
  if (users.length < (token.uses ?? 1) || hasUsed(token, joiner)) return null;
  return tokenUsed(users.map(({ node }) => node).join(', '));
}

/** Returns the token after it has admitted the node, or null if the node is repeating its request. */
export function withUse(token: TokenRow, joiner: Joiner): TokenRow | null {
  if (hasUsed(token, joiner)) return null;
  if (token.usedBy === null) return { ...token, usedBy: joiner };
  return { ...token, alsoUsedBy: [...(token.alsoUsedBy ?? []), joiner] };
}

const usersOf = ({ usedBy, alsoUsedBy = [] }: TokenRow): readonly Joiner[] =>
  usedBy === null ? [] : [usedBy, ...alsoUsedBy];

const hasUsed = (token: TokenRow, joiner: Joiner): boolean =>
  usersOf(token).some(({ node, keyHash }) => node === joiner.node && keyHash === joiner.keyHash);

export function unfitUses(uses: number): OperationError | null {
  return isCount(uses) && uses <= nodesMax ? null : badRecord(`uses is not between 1 and ${nodesMax}.`);
}

/** Whether the joiner may have that name, or have it again. */
export function judgeJoiner(records: readonly NodeRecord[], { node, keyHash }: Joiner): OperationError | null {
  const known = records.find(({ id }) => id === node);
  if (known?.state === 'removed') return nodeRemoved(node);
  // Whoever has started once has a disk that it has to come back with.
  if (known !== undefined) return known.keyHash === keyHash && known.started === null ? null : nodeIdTaken(node);
  const sameKey = records.find((record) => record.keyHash === keyHash);
  if (sameKey !== undefined) return keyTaken(sameKey.id);
  const living = records.filter(({ state }) => state !== 'removed').length;
  if (living >= nodesMax) return tooManyNodes(nodesMax);
  return records.length >= recordsMax ? tooManyNodes(recordsMax) : null;
}

export function judgeStart(known: NodeRecord | undefined, start: Start): OperationError | null {
  const { node, mark, marksBefore, incarnation } = start;
  if (known === undefined) return nodeUnknown(node);
  if (known.state === 'removed') return nodeRemoved(node);
  const before = known.started;
  if (before === null) return null;
  const isOlder = incarnation < before.incarnation || contradicts(before.mark, [mark, ...marksBefore]);
  return isOlder ? diskOlder(node, before.mark.number, mark.number) : null;
}

/** When a new token ends, or what is wrong with that. */
export function tokenEnd(expiresMs: number | null, nowMs: number): number | OperationError {
  if (expiresMs === null) return nowMs + tokenLifeMs;
  if (!Number.isSafeInteger(expiresMs))
    return badRecord('expiresMs of a token must be a Unix time in milliseconds, or null.');
  if (expiresMs <= nowMs) return tokenExpired(expiresMs);
  if (expiresMs <= nowMs + tokenLifeMsMax) return expiresMs;
  return badRecord({ problem: 'A join token can be valid for at most 30 days.', fix: 'use a shorter --expires.' });
}

/** @returns what does not fit, from a node that may be broken */
export function unfitNode(node: NewNode): OperationError | null {
  if (!isNodeName(node.id)) {
    return badRecord({
      problem: `${quoted(node.id)} is not a valid node name.`,
      fix: 'use up to 32 characters from a-z, 0-9 and "-", not starting with "-".',
    });
  }
  if (!isHash(node.keyHash)) return badRecord('keyHash is not a base64url SHA-256 hash.');
  if (!roles.has(node.role)) return badRecord(`Unknown role ${quoted(node.role)}: expected "full" or "witness".`);
  return unfitPlace(node) ?? unfitCertificate(node.certificate);
}

export function unfitStart(start: Start): OperationError | null {
  const { incarnation, mark, marksBefore, version } = start;
  if (!isCount(incarnation)) return badRecord('incarnation is not a positive integer.');
  if (!isText(version, 64)) return badRecord('version is not a string of at most 64 characters.');
  if (!Array.isArray(marksBefore) || marksBefore.length > marksSentMax || ![mark, ...marksBefore].every(isMark)) {
    return badRecord(`marks must be at most ${marksSentMax} pairs of a number and a nonce.`);
  }
  const { features = [], protocol = [1, 1] } = start;
  if (!Array.isArray(protocol) || protocol.length !== 2 || !protocol.every(isCount)) {
    return badRecord('protocol must be the lowest and highest wire version that the node supports.');
  }
  if (!isFeatureList(features)) {
    return badRecord(`features must be a list of at most ${featuresMax} names.`);
  }
  return unfitDuties(start.duties) ?? unfitPlace(start);
}

function unfitDuties(duties: Start['duties']): OperationError | null {
  if (duties === undefined) return null;
  const { keepsMail, takesMail, hostname } = duties;
  if (typeof keepsMail === 'boolean' && typeof takesMail === 'boolean' && isText(hostname, 255)) return null;
  return badRecord('duties must contain keepsMail, takesMail and hostname.');
}

export function unfitFounding({
  clusterId,
  shardCount,
  replicas,
  caCertificate,
  caKey,
  node,
}: Found): OperationError | null {
  if (!isText(clusterId, 64) || clusterId === '') return badRecord('clusterId is not a string of 1 to 64 characters.');
  if (!isCount(shardCount) || shardCount > shardCountMax)
    return badRecord(`shardCount is not between 1 and ${shardCountMax}.`);
  if (!isCount(replicas) || replicas > replicasMax) return badRecord(`replicas is not between 1 and ${replicasMax}.`);
  const unfitKey = typeof caKey === 'string' ? unfitCertificate(caKey) : unfitSealed(caKey);
  return unfitCertificate(caCertificate) ?? unfitKey ?? unfitNode(node);
}

export function unfitSealed(sealed: unknown): OperationError | null {
  const entries = typeof sealed === 'object' && sealed !== null ? Object.entries(sealed) : null;
  const isSound = entries?.every(([node, key]) => isNodeName(node) && isText(key, 1_024)) === true;
  return isSound ? null : badRecord('Sealed keys must map node names to strings of at most 1,024 characters.');
}

export function unfitAuthorities(of: Authorities): OperationError | null {
  const { trusts, shows } = of;
  if (Array.isArray(trusts) && trusts.length <= 3 && [...trusts, shows].every(isHash)) return null;
  return badRecord('authorities must list up to three base64url SHA-256 hashes and name the one in use.');
}

export function unfitCertificate(pem: unknown): OperationError | null {
  if (isText(pem, certificateCharactersMax) && pem !== '') return null;
  return badRecord(`A certificate or key must be PEM of at most ${certificateCharactersMax} characters.`);
}

function unfitPlace(of: {
  readonly address: string;
  readonly region?: string;
  readonly zone: string;
  readonly host: string;
}): OperationError | null {
  if (!isText(of.address, 300)) return badLabel('address', 300, 'mesh.advertise');
  if (!isText(of.region ?? '', 255)) return badLabel('region', 255, 'node.region');
  if (!isText(of.zone, 255)) return badLabel('zone', 255, 'node.zone');
  return isText(of.host, 255) ? null : badLabel('host', 255, 'node.host');
}

const isText = (value: unknown, charactersMax: number): value is string =>
  typeof value === 'string' && value.length <= charactersMax;

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 1;

export const isMark = (value: unknown): value is Mark =>
  typeof value === 'object' &&
  value !== null &&
  isCount((value as Partial<Mark>).number) &&
  isText((value as Partial<Mark>).nonce, 64);

const quoted = (text: unknown): string => JSON.stringify(text)?.slice(0, 80) ?? 'nothing';

const badLabel = (field: string, charactersMax: number, configKey: string): OperationError =>
  badRecord({
    problem: `${field} is not a string of at most ${charactersMax} characters.`,
    fix: `check ${configKey}.`,
  });
