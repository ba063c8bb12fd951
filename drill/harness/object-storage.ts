/** Connects a cluster to a MinIO server as its object storage. */
import type { ObjectStore } from '../../runtime/objects/object-store.ts';
import { s3Store } from '../../runtime/objects/s3/s3-store.ts';
import { type BucketTarget, parseTarget } from '../../runtime/objects/target.ts';
import type { Minio } from './minio.ts';
import type { RingpostNode } from './process-node.ts';

const urlOf = ({ bucket }: Minio): string => `s3://${bucket}/tier`;

export const tierBucket = (minio: Minio): ObjectStore =>
  s3Store(parseTarget(urlOf(minio)) as BucketTarget, minio.options);

/**
 * Bodies move at once and nothing is cached, so that every read of a moved body goes to the server.
 * @param settings further `objects.*` settings, without that prefix
 */
export async function useObjectStorage(
  node: Pick<RingpostNode, 'admin'>,
  minio: Minio,
  settings: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = minio.options;
  const all = { endpoint, region, accessKeyId, secretAccessKey, after: '0', cacheBytes: '0', ...settings };
  for (const [name, value] of Object.entries({ ...all, url: urlOf(minio) })) {
    await node.admin('settings-set', { key: `objects.${name}`, value });
  }
}

/** Lists the bodies that the clusters using this server have stored in it. */
export async function objectNames(minio: Minio): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of tierBucket(minio).list('')) if (!name.includes('/probe/')) names.push(name);
  return names.sort();
}
