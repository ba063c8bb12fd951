import { rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { s3Transfers } from '../../../../runtime/objects/tier/s3-transfers.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

async function readFrom(t: TestContext, serve: RequestListener, clock = new FakeClock()): Promise<Uint8Array> {
  const server = createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const object = { name: 'a', hash: 'h', sizeBytes: 10, secret: '' };
  return await s3Transfers({ endpoint, accessKey: 'a', secretKey: 's' }, clock).read('s3://bucket', object, {
    offset: 0,
    length: 10,
  });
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
    await rejects(read, { code, transient: true, message: /^(?!.*backup)/ });
  }
});

void test('a response that never ends, or is far too long, is cut off', async (t) => {
  const clock = new FakeClock();
  const endless = readFrom(t, (_, response) => response.write('x', () => clock.advance(11_000)), clock);
  await rejects(endless, { code: 'objectStoreSlow' });
  await rejects(
    readFrom(t, (_, response) => response.write(Buffer.alloc(100_000))),
    { code: 'objectStoreDown', message: /longer than/ },
  );
});
