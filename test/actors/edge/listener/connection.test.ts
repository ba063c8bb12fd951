/** The end of a connection, over real sockets: what was said arrives, and nobody stays for ever. */
// Tier: heavy
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { constants, createDeflateRaw, createInflateRaw, inflateRawSync } from 'node:zlib';
import { pause, until } from '../../../../drill/harness/wait.ts';
import { Connection } from '../../../../actors/edge/listener/connection.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';

interface Ends {
  readonly client: Socket;
  /** The server's. */
  readonly socket: Socket;
  readonly heard: string[];
}

async function bothEnds(t: TestContext): Promise<Ends> {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  client.on('error', () => undefined);
  const [socket] = (await once(server, 'connection')) as [Socket];
  t.after(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });
  return { client, socket, heard: [] };
}

function served({ socket, heard }: Ends, unreadMsMax = 10_000): Connection {
  const facts = { clientAddress: '127.0.0.1', clock: systemClock, handshakeMsMax: 10_000, unreadMsMax };
  return new Connection(socket, facts, () => ({
    take: (bytes) => void heard.push(bytes.toString('latin1')),
    inputEnded: () => void heard.push('(end)'),
    closed: () => void heard.push('(closed)'),
  }));
}

/** All that comes, by somebody who reads some and rests. */
async function readSlowly(from: Socket): Promise<Buffer> {
  const got: Buffer[] = [];
  from.on('data', (bytes: Buffer) => {
    got.push(bytes);
    from.pause();
    setImmediate(() => from.resume());
  });
  await once(from, 'end');
  return Buffer.concat(got);
}

for (const isCompressed of [false, true]) {
  void test(`who reads slowly gets the end too${isCompressed ? ', compressed' : ''}`, async (t) => {
    const ends = await bothEnds(t);
    const connection = served(ends);
    if (isCompressed) connection.startDeflate();
    const reading = readSlowly(ends.client);
    const sent: Buffer[] = [];
    const send = (sizeBytes: number): void => {
      sent.push(randomBytes(sizeBytes));
      connection.write(sent.at(-1)!);
    };
    for (let i = 0; i < 40; i++) {
      send(200_000);
      assert.ok(await connection.drained());
    }
    send(10_000);
    connection.end();
    connection.write(Buffer.from('too late'));
    const got = await reading;
    const expected = Buffer.concat(sent);
    const read = isCompressed ? inflateRawSync(got, { finishFlush: constants.Z_SYNC_FLUSH }) : got;
    assert.equal(read.length, expected.length);
    assert.ok(read.equals(expected));
  });
}

void test('who closes his side of a compressed connection is heard to the end, and answered', async (t) => {
  const ends = await bothEnds(t);
  const connection = served(ends);
  connection.startDeflate();
  const deflate = createDeflateRaw();
  deflate.pipe(ends.client, { end: false });
  deflate.write('1 NOOP\r\n');
  // As programs do it: they flush, and never end the stream.
  await new Promise<void>((resolve) => deflate.flush(resolve));
  ends.client.end();
  await until('the end is heard', () => ends.heard.includes('(end)'), 60_000);
  assert.deepEqual(ends.heard, ['1 NOOP\r\n', '(end)']);
  connection.write('1 OK\r\n');
  connection.end();
  const inflate = createInflateRaw();
  ends.client.pipe(inflate);
  let answer = '';
  for await (const bytes of inflate) answer += bytes;
  assert.equal(answer, '1 OK\r\n');
});

void test('who reads nothing does not keep a connection that was ended', async (t) => {
  const ends = await bothEnds(t);
  const connection = served(ends, 100);
  ends.client.pause();
  // Until the system takes no more; what waits here is less than would count as full.
  while (ends.socket.writableLength === 0) {
    connection.write('x'.repeat(30_000));
    connection.flush();
    await pause(1);
  }
  assert.ok(!connection.isFull);
  connection.end();
  await until('it is closed', () => ends.heard.includes('(closed)'), 60_000);
});

void test('what is sent behind the end is not kept', async (t) => {
  const ends = await bothEnds(t);
  const connection = served(ends);
  connection.pause();
  connection.write('BYE\r\n');
  connection.end();
  ends.client.write('x'.repeat(1_000_000));
  let said = '';
  ends.client.on('data', (bytes: Buffer) => void (said += bytes.toString()));
  await until('it is closed', () => ends.heard.includes('(closed)'), 60_000);
  assert.deepEqual([said, ends.heard], ['BYE\r\n', ['(closed)']]);
});

void test('a socket that was lost before anybody listened is a connection that has closed', async (t) => {
  const ends = await bothEnds(t);
  ends.socket.destroy();
  await once(ends.socket, 'close');
  served(ends);
  await until('it is closed', () => ends.heard.includes('(closed)'), 60_000);
});

void test('a piece of 64 KiB leaves room for the rest of its response, and a second one does not', async (t) => {
  const connection = served(await bothEnds(t));
  connection.write(Buffer.alloc(65_536));
  assert.ok(!connection.isFull);
  connection.write(Buffer.alloc(65_536));
  assert.ok(connection.isFull);
});
