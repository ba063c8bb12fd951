/**
 * The top-level object of a target, which names the format, the cluster and the key. It holds nothing that the manifests lack, so
 * its loss costs no backup.
 */
import { hash } from 'node:crypto';
import { type OperationError, refused } from '../../base/errors.ts';
import type { BackupApplication, ClusterFacts } from '../source.ts';
import { asBuffer, declaresEncryption } from './blocks.ts';
import { descriptorName, formatOf, formatVersion, objectName, parseObjectName } from './layout.ts';
import { listManifestIds, loadManifest, newerFormat } from './manifest.ts';
import { type Loaded, missing, type Target } from './target.ts';

interface Descriptor {
  readonly format: number;
  readonly clusterId: string;
  /** Null if the target is not encrypted. */
  readonly keyId: string | null;
  readonly application?: BackupApplication;
}

export interface TargetIdentity {
  /** Null if no cluster has claimed the target. */
  readonly clusterId: string | null;
  readonly application: BackupApplication;
  /** Why the descriptor cannot be read, or null if it is intact. */
  readonly problem: string | null;
}

const withChecksum = (line: string): Buffer => Buffer.from(`${line}\n${hash('sha256', line, 'hex')}\n`);

async function loadDescriptor({ store }: Target): Promise<Loaded<Descriptor>> {
  const bytes = await store.get(descriptorName);
  if (bytes === null) return { value: null, problem: missing };
  const [line = ''] = asBuffer(bytes).toString().split('\n', 1);
  if (!withChecksum(line).equals(bytes)) return { value: null, problem: 'The checksum does not match.' };
  return { value: JSON.parse(line) as Descriptor };
}

/** Refuses a target that this program cannot use with the given key. */
export async function identifyTarget(target: Target): Promise<TargetIdentity> {
  const loaded = await loadDescriptor(target);
  if ('problem' in loaded) {
    const cluster = await clusterOfManifests(target);
    if (cluster === null && loaded.problem === missing) await refuseOtherFiles(target);
    return { clusterId: cluster?.clusterId ?? null, application: cluster?.application, problem: loaded.problem };
  }
  const { format, clusterId, keyId, application } = loaded.value;
  if (format > formatVersion) throw newerFormat(target, format);
  if (keyId !== target.codec.keyId) throw keyMismatch(target, keyId !== null);
  return { clusterId, application, problem: null };
}

/** Makes the target belong to a cluster, and replaces a lost descriptor. Returns the bytes written. */
export async function claimTarget(target: Target, cluster: ClusterFacts): Promise<number> {
  const { clusterId, application } = cluster;
  const { store, codec } = target;
  const identity = await identifyTarget(target);
  if (identity.clusterId !== null && identity.clusterId !== clusterId) {
    throw refused('backupOtherCluster', {
      problem: `${store.location} holds the backups of cluster ${identity.clusterId}, but this is cluster ${clusterId}.`,
      fix: 'use a separate directory or prefix for each cluster.',
    });
  }
  if (identity.problem === null) return 0;
  const descriptor: Descriptor = { format: formatOf(application), clusterId, keyId: codec.keyId, application };
  const bytes = withChecksum(JSON.stringify(descriptor));
  if (identity.problem !== missing) await store.put(descriptorName, bytes);
  else if (!(await store.putIfAbsent(descriptorName, bytes))) {
    // Another process claimed the target first, perhaps for another cluster or with another key.
    if ((await store.get(descriptorName)) === null) throw holdsOtherFiles(target, descriptorName);
    return claimTarget(target, cluster);
  }
  return bytes.length;
}

async function clusterOfManifests(target: Target): Promise<ClusterFacts | null> {
  let sample: Uint8Array | null = null;
  for (const id of await listManifestIds(target)) {
    const { manifest } = await loadManifest(target, id);
    if (manifest !== null) return manifest.summary.cluster;
    sample ??= await target.store.get(objectName('backups', id));
  }
  if (sample === null) return null;
  const isEncrypted = declaresEncryption(sample);
  if (isEncrypted || target.codec.keyId !== null) throw keyMismatch(target, isEncrypted);
  return null;
}

/** Names that file systems and file managers create in an otherwise empty directory. */
const incidental = /^(\.|lost\+found\/|Thumbs\.db$|desktop\.ini$)|\/$/;

async function refuseOtherFiles(target: Target): Promise<void> {
  for await (const { name } of target.store.list('')) {
    if (name === descriptorName) return;
    if (parseObjectName(name) === null && !incidental.test(name)) throw holdsOtherFiles(target, name);
  }
}

function holdsOtherFiles({ store }: Target, name: string): OperationError {
  return refused('backupTargetForeign', {
    problem: `${store.location} is not a Ringpost backup target: it holds other files, such as ${JSON.stringify(name)}.`,
    fix: `name the directory or prefix that contains the file "${descriptorName}", or an empty one for a first backup.`,
  });
}

function keyMismatch({ store, codec }: Target, isEncrypted: boolean): OperationError {
  if (!isEncrypted) {
    return refused('backupNotEncrypted', {
      problem: `A key was given, but the backups at ${store.location} are not encrypted.`,
      fix: 'leave out the key file, or use a new, empty target for encrypted backups.',
    });
  }
  if (codec.keyId === null) {
    return refused('backupKeyMissing', {
      problem: `The backups at ${store.location} are encrypted, and no key was given.`,
      fix: 'pass the key that they were made with, using --key-file.',
    });
  }
  return refused('backupKeyWrong', {
    problem: `The backups at ${store.location} are encrypted with a different key.`,
    fix: 'pass the key that they were made with, using --key-file. A new key needs a new, empty target.',
  });
}
