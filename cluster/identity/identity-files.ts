/**
 * The identity files in a data directory: the node's key and certificate, the CA certificate, and the last known members.
 *
 *     mesh-key.pem (0600) -> cluster-ca.pem -> mesh-certificate.pem -> mesh.json     written in this order
 *     cluster-ca-key.pem (0600)       only on the founder, until the cluster has committed it
 *     left.json                       the node has left the cluster and must not start again
 *     diverged.txt                    the node has changes that its cluster has lost, and must not start again
 *     promotion.json                  a pending quorum recovery
 *
 * Guarantees: each file is replaced atomically and is durable when the call resolves. An identity without `mesh.json` is
 * unfinished and counts as absent. One that lost a file later is rejected.
 * The two private keys are encrypted if the directory has a key, and can then be read only once the store is open.
 * Leaves to others: the header and the store (`runtime/store/data-directory.ts`).
 */
import { constants, existsSync } from 'node:fs';
import { open, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { type NodeId, nodeId } from '../../runtime/base/ids.ts';
import { holdsNode, makeDirectory } from '../../runtime/store/data-directory.ts';
import { eraseFile } from '../../runtime/store/erase-file.ts';
import { openText, sealText } from '../../runtime/store/sealing/sealed-text.ts';
import { newNodeKey, publicKeyOf } from './certificates.ts';
import { identityDamaged, identityUnusable } from './codes.ts';

const keyName = 'mesh-key.pem';
const certificateName = 'mesh-certificate.pem';
const caName = 'cluster-ca.pem';
const caKeyName = 'cluster-ca-key.pem';
const membersName = 'mesh.json';
const leftName = 'left.json';
const divergedName = 'diverged.txt';
const promotionName = 'promotion.json';
const secretMode = 0o600;
const publicMode = 0o644;
const nodesMax = 1_000;

export interface MemberAddress {
  readonly id: NodeId;
  /** `host:port` of its mesh. */
  readonly address: string;
}

/** `mesh.json`: only used to find others before the store knows a map. */
export interface Members {
  readonly clusterId: string;
  readonly generation: number;
  readonly role: 'founder' | 'joined';
  /** It was let in as one, and holds no mail. Left out: it was not. */
  readonly isWitness?: boolean;
  readonly nodes: readonly MemberAddress[];
  /** Switched on in the cluster when this node was there last (`cluster/membership/metadata/features.ts`). */
  readonly features?: readonly string[];
}

export interface Identity extends Members {
  /** PEM, all three. */
  readonly key: string;
  readonly certificate: string;
  /** More than one while the CA is changed (`authority-bundle.ts`). */
  readonly caCertificate: string;
}

/**
 * Returns null if the node has no complete identity yet.
 * @throws {OperationError} `identityDamaged`, `identityUnusable`, `fileEncrypted`, `dataFileDamaged`
 */
export async function readIdentity(directory: string): Promise<Identity | null> {
  const stored = await readStoredIdentity(directory);
  return stored && { ...stored, key: openText(directory, keyName, stored.key) };
}

/** The identity without its private key, for callers that have not opened the store. */
export const readMembership: (directory: string) => Promise<Omit<Identity, 'key'> | null> = readStoredIdentity;

/** The CA certificates, also while founding is pending. Undefined if there are none yet. */
export async function readCaCertificate(directory: string): Promise<string | undefined> {
  const path = (name: string): string => join(resolve(directory), name);
  const pending = existsSync(path(caKeyName)) ? await readIfThere(path(caName)) : undefined;
  return pending ?? (await readMembership(directory))?.caCertificate;
}

async function readStoredIdentity(directory: string): Promise<Identity | null> {
  const path = (name: string): string => join(resolve(directory), name);
  const [members, key, certificate, caCertificate] = await Promise.all(
    [membersName, keyName, certificateName, caName].map((name) => readIfThere(path(name))),
  );
  if (members === undefined) {
    const isUnderWay = certificate === undefined || !holdsNode(directory) || existsSync(path(caKeyName));
    if (isUnderWay) return null;
    throw identityDamaged(path(membersName), 'is missing');
  }
  if (key === undefined) throw identityDamaged(path(keyName), 'is missing');
  if (certificate === undefined) throw identityDamaged(path(certificateName), 'is missing');
  if (caCertificate === undefined) throw identityDamaged(path(caName), 'is missing');
  return { ...parseMembers(path(membersName), members), key, certificate, caCertificate };
}

/** The key must be there already: a certificate without its key would be of no use. */
export async function writeIdentity(directory: string, identity: Omit<Identity, 'key'>): Promise<void> {
  const { certificate, caCertificate, ...members } = identity;
  await replaceFile(directory, caName, caCertificate, publicMode);
  await replaceFile(directory, certificateName, certificate, publicMode);
  await writeMembers(directory, members);
}

export async function writeMembers(directory: string, members: Members): Promise<void> {
  const { clusterId, generation, role, isWitness = false, nodes, features } = members;
  const addresses = nodes.map(({ id, address }) => ({ id, address }));
  const text = JSON.stringify({ clusterId, generation, role, isWitness, nodes: addresses, features }, null, 2);
  await replaceFile(directory, membersName, `${text}\n`, secretMode);
}

/** An order for quorum recovery (`../admin/quorum-recovery/`), carried out at the next start. */
export interface PromotionOrder {
  /** Of the cluster, from then on. */
  readonly generation: number;
  /** Who goes on with what (`cluster/admin/quorum-recovery/wire.ts`). Left out: this node with all. */
  readonly division?: unknown;
  /** It is not known yet whether all who go on have it, so it is not to be carried out. */
  readonly isPrepared?: true;
}

/** Null: there is none. @throws {OperationError} `identityDamaged` */
export async function readPromotion(directory: string): Promise<PromotionOrder | null> {
  const path = join(resolve(directory), promotionName);
  const text = await readIfThere(path);
  if (text === undefined) return null;
  const { generation, division, isPrepared } = parseJson(path, text);
  if (!Number.isSafeInteger(generation)) throw promotionDamaged(directory);
  return { generation: generation as number, division, ...(isPrepared === undefined ? {} : { isPrepared: true }) };
}

export const promotionDamaged = (directory: string): Error =>
  identityDamaged(join(resolve(directory), promotionName), 'is not a valid promotion order');

export async function writePromotion(directory: string, order: PromotionOrder): Promise<void> {
  await replaceFile(directory, promotionName, `${JSON.stringify(order)}\n`, secretMode);
}

export async function removePromotion(directory: string): Promise<void> {
  await rm(join(resolve(directory), promotionName), { force: true });
  await syncDirectory(resolve(directory));
}

/** A renewed one. */
export async function writeCertificate(directory: string, certificate: string): Promise<void> {
  await replaceFile(directory, certificateName, certificate, publicMode);
}

/** PEM, the one that signed the node's certificate first. */
export async function writeAuthorities(directory: string, caCertificate: string): Promise<void> {
  await replaceFile(directory, caName, caCertificate, publicMode);
}

/** The node's own key, PEM; made when it is not there, with the directory. @throws {OperationError} `identityDamaged` */
export async function readOrMakeKey(directory: string): Promise<string> {
  const there = await readKey(directory);
  if (there !== null) return there;
  makeDirectory(resolve(directory));
  const { key } = newNodeKey();
  await replaceFile(directory, keyName, sealText(directory, keyName, key), secretMode);
  return key;
}

export const hasKey = (directory: string): boolean => existsSync(join(directory, keyName));

/** Null: none was made yet. @throws {OperationError} `identityDamaged` */
export async function readKey(directory: string): Promise<string | null> {
  const path = join(resolve(directory), keyName);
  const stored = await readIfThere(path);
  if (stored === undefined) return null;
  const there = openText(directory, keyName, stored);
  try {
    publicKeyOf(there);
    return there;
  } catch {
    // The name of a node is bound to its key: another one in its place would only be refused by all others.
    throw identityDamaged(path, 'is not a valid private key');
  }
}

/** The CA that a founder has made and not committed yet; null when there is none. */
export async function readPendingCa(
  directory: string,
): Promise<{ readonly certificate: string | undefined; readonly key: string } | null> {
  const path = (name: string): string => join(resolve(directory), name);
  const [certificate, key] = await Promise.all([readIfThere(path(caName)), readIfThere(path(caKeyName))]);
  return key === undefined ? null : { certificate, key: openText(directory, caKeyName, key) };
}

/** The key first: with it there, everything else can be made anew. */
export async function writePendingCa(
  directory: string,
  ca: { readonly certificate: string; readonly key: string },
): Promise<void> {
  await replaceFile(directory, caKeyName, sealText(directory, caKeyName, ca.key), secretMode);
  await replaceFile(directory, caName, ca.certificate, publicMode);
}

/** Call this once the cluster has committed the key. `init` wrote it in clear, so it is overwritten. */
export async function removePendingCa(directory: string): Promise<void> {
  eraseFile(join(resolve(directory), caKeyName));
  await syncDirectory(resolve(directory));
}

/** That the node has left its cluster for ever. */
export interface Left {
  readonly node: string;
  readonly atMs: number;
}

export async function writeLeft(directory: string, left: Left): Promise<void> {
  await replaceFile(directory, leftName, `${JSON.stringify(left)}\n`, publicMode);
}

/** Null: it has not. */
export async function readLeft(directory: string): Promise<Left | null> {
  const path = join(resolve(directory), leftName);
  const text = await readIfThere(path);
  if (text === undefined) return null;
  const { node, atMs } = parseJson(path, text);
  // Whatever stands there, nobody writes that file but a node that has left.
  return { node: String(node), atMs: Number.isSafeInteger(atMs) ? (atMs as number) : 0 };
}

export const writeDiverged = (directory: string, evidence: string): Promise<void> =>
  replaceFile(directory, divergedName, `${evidence}\n`, publicMode);

/** Returns the evidence, or null if the node has not diverged. */
export const readDiverged = async (directory: string): Promise<string | null> =>
  (await readIfThere(join(resolve(directory), divergedName)))?.trim() ?? null;

function parseJson(path: string, text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return (typeof value === 'object' && value !== null ? value : {}) as Readonly<Record<string, unknown>>;
  } catch {
    // Each of these files is replaced as a whole, so it was changed by somebody else.
    throw identityDamaged(path, 'is not valid JSON');
  }
}

function parseMembers(path: string, text: string): Members {
  const { clusterId, generation, role, isWitness, nodes, features = [] } = parseJson(path, text);
  const isWhole =
    typeof clusterId === 'string' &&
    Number.isSafeInteger(generation) &&
    (role === 'founder' || role === 'joined') &&
    Array.isArray(nodes) &&
    nodes.length <= nodesMax &&
    nodes.every(isMember) &&
    Array.isArray(features) &&
    features.every((each) => typeof each === 'string');
  if (!isWhole) throw identityDamaged(path, 'lacks a required field');
  const members = nodes as readonly { id: string; address: string }[];
  return {
    clusterId,
    generation: generation as number,
    role,
    ...(isWitness === true ? { isWitness } : {}),
    nodes: members.map(({ id, address }) => ({ id: nodeId(id), address })),
    ...(features.length === 0 ? {} : { features }),
  };
}

function isMember(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { id, address } = value as Readonly<Record<string, unknown>>;
  return typeof id === 'string' && typeof address === 'string';
}

export async function readIfThere(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    // The directory itself may not be there either.
    if ((cause as { readonly code?: string }).code === 'ENOENT') return undefined;
    throw identityUnusable(path, cause);
  }
}

/** Path -> the last write of it that was asked for. */
const underWay = new Map<string, Promise<void>>();

/** Of one file one write after another: they share the name of what is not whole yet. */
export function replaceFile(directory: string, name: string, text: string, mode: number): Promise<void> {
  const path = join(resolve(directory), name);
  const written = (underWay.get(path) ?? Promise.resolve()).then(() => replaceNow(path, text, mode));
  // The caller gets the error through `written`. The next write replaces the whole file, so it need not fail too.
  const settled = written.catch(() => undefined);
  underWay.set(path, settled);
  void settled.then(() => {
    if (underWay.get(path) === settled) underWay.delete(path);
  });
  return written;
}

/** A crash leaves the old file or the new one, and perhaps a part of the new one under another name. */
async function replaceNow(path: string, text: string, mode: number): Promise<void> {
  const temporary = `${path}.new`;
  try {
    // One that a crash left may have had another mode.
    await rm(temporary, { force: true });
    const file = await open(temporary, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL, mode);
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
    await syncDirectory(dirname(path));
  } catch (cause) {
    throw identityUnusable(path, cause);
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
