import { rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { sealObject } from '../../../../runtime/objects/tier/format.ts';
import { s3Transfers } from '../../../../runtime/objects/tier/s3-transfers.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const body = Buffer.alloc(10);
const object = { name: 'a', hash: bodyHash(body), sizeBytes: body.length, secret: '' };

async function transfersTo(t: TestContext, serve: RequestListener, clock = new FakeClock()) {
  const server = createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return s3Transfers({ endpoint, accessKey: 'a', secretKey: 's' }, clock);
}

async function readFrom(t: TestContext, serve: RequestListener, clock = new FakeClock()): Promise<Uint8Array> {
  return await (await transfersTo(t, serve, clock)).read('s3://bucket', object, { offset: 0, length: 10 });
}

void test('the replies of Amazon S3, Google Cloud Storage and MinIO become temporary errors that name the cause', async (t) => {
  const replies = [
    [503, 'SlowDown', 'objectStoreThrottling'],
    [503, 'SlowDownRead', 'objectStoreThrottling'],
    [429, 'TooManyRequests', 'objectStoreThrottling'],
    [503, 'ServiceUnavailable', 'objectStoreDown'],
    [400, 'ExpiredToken', 'objectStoreCredentials'],
    [403, 'InvalidSecurity', 'objectStoreCredentials'],
    [403, 'AccessDenied', 'objectStoreRefused'],
    [301, 'PermanentRedirect', 'objectStoreRefused'],
    [404, 'NoSuchBucket', 'objectStoreNoBucket'],
    [404, 'NoSuchKey', 'objectMissing'],
    [404, '', 'objectStoreRefused'],
    [200, '', 'objectCorrupt'],
    [416, 'InvalidRange', 'objectCorrupt'],
  ] as const;
  for (const [status, reply, code] of replies) {
    const read = readFrom(t, (_, response) => response.writeHead(status).end(`<Error><Code>${reply}</Code></Error>`));
    // The S3 client's own errors name the settings of backups. Only the advice to repair from one may remain.
    await rejects(read, { code, transient: true, message: /^(?!.*(?<!repairs them from a )backup)/ });
  }
});

void test('a response that never ends, or is far too long, is cut off', async (t) => {
  const clock = new FakeClock();
  const endless = readFrom(t, (_, response) => response.write('x', () => clock.advance(11_000)), clock);
  await rejects(endless, { code: 'objectStoreSlow' });
  const tooLong = { code: 'objectStoreDown', message: /longer than/ };
  await rejects(
    readFrom(t, (_, response) => response.writeHead(500).write(Buffer.alloc(100_000))),
    tooLong,
  );
  const listing = await transfersTo(t, (_, response) => response.write(Buffer.alloc(5_000_000)));
  await rejects(listing.list('s3://bucket', ''), tooLong);
});

void test('an object that is far too long is corrupt, and is not read to its end', async (t) => {
  const sealed = sealObject(object, body);
  const transfers = await transfersTo(t, (_, response) =>
    response.write(Buffer.concat([sealed, Buffer.alloc(100_000)])),
  );
  await rejects(transfers.download('s3://bucket', object), { code: 'objectCorrupt' });
  await rejects(
    readFrom(t, (_, response) => response.write(Buffer.alloc(100_000))),
    { code: 'objectCorrupt' },
  );
});
