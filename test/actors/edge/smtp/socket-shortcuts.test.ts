/** The ways past Node's streams: that they are taken at all, and that bytes keep their order between them and the streams. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { lendReads, writeText } from '../../../../actors/edge/smtp/socket-shortcuts.ts';

async function pair(context: TestContext): Promise<{ readonly accepted: Socket; readonly client: Socket }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [accepted] = (await once(server, 'connection')) as [Socket];
  context.after(() => {
    client.destroy();
    accepted.destroy();
    server.close();
  });
  return { accepted, client };
}

const numbered = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at} ${'\xe9'.repeat(999)}`);

void test('shortcuts: this Node lends what is read, and what is not taken comes by the stream, in order', async (t) => {
  const { accepted, client } = await pair(t);
  const sent = numbered(8_000).join('');
  let [got, offers, streamed] = ['', 0, 0];
  lendReads(accepted, (lent) => {
    assert.ok(lent.length <= 64 * 1024, 'a client has no more of a turn than without this');
    if (++offers % 3 !== 0) {
      got += lent.toString('latin1');
      return true;
    }
    // The stream has it for a while, and what comes meanwhile must not overtake it.
    accepted.pause();
    setImmediate(() => accepted.resume());
    return false;
  });
  accepted.on('data', (chunk: Buffer) => {
    streamed++;
    got += chunk.toString('latin1');
  });
  client.end(sent, 'latin1');
  await once(accepted, 'end');
  assert.ok(got === sent);
  assert.ok(offers > 2 && streamed > 0, `${offers} reads were lent, ${streamed} came by the stream`);
});

void test('shortcuts: what waits in a paused stream is not written over, and nothing is lent meanwhile', async (t) => {
  const { accepted, client } = await pair(t);
  const lent: string[] = [];
  lendReads(accepted, (bytes) => lent.push(bytes.toString('latin1')) > 0);
  accepted.pause();
  // Pausing stops the reads of such a socket; a reader that asks for more than is there begins them again.
  for (const text of ['first ', 'other']) {
    const waiting = accepted.readableLength;
    client.write(text);
    while (accepted.readableLength === waiting && lent.length === 0) {
      accepted.read(1_000);
      await new Promise(setImmediate);
    }
  }
  assert.deepEqual(lent, []);
  assert.equal(String(accepted.read()), 'first other');
});

void test('shortcuts: what a full socket does not take at once waits in its stream, and nothing overtakes it', async (t) => {
  const { accepted, client } = await pair(t);
  const texts = numbered(20_000);
  for (const text of texts.slice(0, -1_000)) writeText(accepted, text);
  assert.ok(accepted.writableNeedDrain);
  const read = buffer(client);
  for (const text of texts.slice(-1_000)) {
    await new Promise(setImmediate);
    writeText(accepted, text);
  }
  accepted.end();
  assert.ok((await read).toString('latin1') === texts.join(''));
});

void test('shortcuts: a broken connection is told by the socket, as ever', async (t) => {
  const { accepted, client } = await pair(t);
  const failed = once(accepted, 'error');
  client.resetAndDestroy();
  for (let i = 0; i < 3; i++) writeText(accepted, '250 Ok\r\n');
  await failed;
});
