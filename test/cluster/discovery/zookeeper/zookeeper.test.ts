/** Replies that a healthy ZooKeeper does not send. `test/peers/zookeeper.network.test.ts` uses the real server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { Registry } from '../../../../cluster/discovery/registry.ts';
import { int, sized } from '../../../../cluster/discovery/zookeeper/wire.ts';
import { openZooKeeper } from '../../../../cluster/discovery/zookeeper/zookeeper.ts';
import { parseRegistryUrl } from '../../../../runtime/config/registry-url.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const session = sized(int(0), int(15_000), Buffer.alloc(8, 1), sized(Buffer.alloc(16)));
const reply = (xid: number, error: number, ...body: Buffer[]) => sized(int(xid), Buffer.alloc(8), int(error), ...body);
const znode = (xid: number, data: string) => reply(xid, 0, sized(data), Buffer.alloc(68));

/** The server answers each request with the next of `replies`. */
async function clientOf(t: TestContext, replies: Buffer[]): Promise<Registry> {
  const server = createServer((socket) => {
    let received = Buffer.alloc(0);
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      while (received.length >= 4 && received.length >= 4 + received.readInt32BE()) {
        received = received.subarray(4 + received.readInt32BE());
        socket.write(replies.shift() ?? '');
      }
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = openZooKeeper({
    url: parseRegistryUrl(`zk://127.0.0.1:${(server.address() as AddressInfo).port}`)!,
    clock: new FakeClock(),
    ttlMs: 15_000,
    token: undefined,
    login: undefined,
    tls: { ca: undefined, cert: undefined, key: undefined },
  });
  t.after(() => {
    client.close();
    server.close();
  });
  return client;
}

void test('ZooKeeper: malformed replies are errors', async (t) => {
  const cases = {
    'another protocol': [Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n')],
    'an empty frame': [sized()],
    'no session': [sized(Buffer.alloc(36))],
    'a wrong xid': [session, reply(7, 0, int(0))],
    'more children than bytes': [session, reply(1, 0, int(2 ** 31 - 1))],
    'a negative length': [session, reply(1, 0, int(1), int(-5))],
    'an unknown error': [session, reply(1, -999)],
  };
  for (const [name, replies] of Object.entries(cases))
    await assert.rejects((await clientOf(t, replies)).listMesh(), { code: 'registryBadResponse' }, name);
});

void test('ZooKeeper: invalid, protected and vanished entries do not hide the others', async (t) => {
  const names = ['a', 'b', 'c', 'line\nbreak', 'd'].map((name) => sized(name));
  const entries = [znode(2, '<html>'), reply(3, -102), reply(4, -101), znode(5, '{"host":"::1","port":2580}')];
  const client = await clientOf(t, [session, reply(1, 0, int(names.length), ...names), ...entries, reply(6, 0)]);
  assert.deepEqual(await client.listMesh(), ['[::1]:2580']);
});

void test('ZooKeeper: close rejects the call in progress', async (t) => {
  const client = await clientOf(t, []);
  const listing = client.listMesh();
  client.close();
  await assert.rejects(listing, /closed/);
});
