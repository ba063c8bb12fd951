/** The S3 store against a real server. Run it with `npm run test:s3`. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { startMinio } from '../../../drill/harness/minio.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import type { S3Options } from '../../../runtime/objects/s3/options.ts';
import { type S3Environment, s3Store } from '../../../runtime/objects/s3/s3-store.ts';
import { httpTransport, type Transport } from '../../../runtime/objects/s3/transport.ts';
import { type BucketTarget, parseTarget } from '../../../runtime/objects/target.ts';
import { namesIn, objectStoreContract, textAt } from '../../support/object-store-contract.ts';

const directory = mkdtempSync(join(tmpdir(), 'ringpost-minio-'));
const minio = await startMinio(directory);
after(async () => {
  await minio.kill();
  rmSync(directory, { recursive: true });
});

let prefixes = 0;
function open(options: S3Options = {}, environment: Partial<S3Environment> = {}, bucket = minio.bucket) {
  const target = parseTarget(`s3://${bucket}/test ${++prefixes}`) as BucketTarget;
  return s3Store(target, { ...minio.options, ...options }, environment);
}

const bytes = Buffer.from('intact');

objectStoreContract('path style', () => open());

// The Host header names the bucket, but the connection needs no DNS.
const toLoopback: Transport = (request) => httpTransport({ ...request, origin: minio.options.endpoint });
const endpoint = minio.options.endpoint.replace('127.0.0.1', 'localhost');
objectStoreContract('virtual-host style', () => open({ endpoint, addressing: 'virtual' }, { transport: toLoopback }));

void test('a listing continues after its first 1,000 objects', async () => {
  const store = open();
  const names = Array.from({ length: 1_050 }, (_, index) => `packs/${index}`).sort();
  for (let at = 0; at < names.length; at += 15) {
    await Promise.all(names.slice(at, at + 15).map((name) => store.put(name, bytes)));
  }
  deepEqual(await namesIn(store), names);
});

void test('wrong credentials, bucket, region and clock are named, also for a large upload', async () => {
  const clock = { ...systemClock, nowMs: () => Date.now() - 3_600_000 };
  const cases = [
    [open({ accessKey: 'other' }), { code: 's3BadCredentials' }],
    [open({ secretKey: 'other' }), { code: 's3BadCredentials' }],
    [open({ sessionToken: 'other' }), { code: 's3BadCredentials' }],
    [open({}, {}, 'missing'), { code: 's3NoBucket' }],
    [open({ region: 'other-1' }), { code: 's3WrongRegion', fix: /test-1/ }],
    [open({}, { clock }), { code: 's3ClockSkew' }],
  ] as const;
  for (const [store, error] of cases) {
    await rejects(store.get('a'), error);
    await rejects(namesIn(store), error);
    await rejects(store.put('a', Buffer.alloc(16 << 20)), error);
  }
});

void test('an upload that is damaged in transit is rejected and sent again', async () => {
  let uploads = 0;
  const transport: Transport = (request) =>
    httpTransport(request.method === 'PUT' && ++uploads === 1 ? { ...request, body: Buffer.from('broken') } : request);
  const store = open({}, { transport });
  await store.put('a', bytes);
  deepEqual([uploads, await textAt(store, 'a')], [2, 'intact']);
});

void test('an upload survives a restart of the server', async () => {
  const store = open();
  await store.put('before', bytes);
  await minio.kill();
  await Promise.all([store.put('during', bytes), minio.start()]);
  equal(await textAt(store, 'during'), 'intact');
  deepEqual(await namesIn(store), ['before', 'during']);
});
