/** How the courier reads the bytes of a body, and when it frees them. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { courierLimits } from '../../../../actors/delivery/courier/limits.ts';
import { openAsciiContent } from '../../../../actors/delivery/courier/mail-content.ts';
import { Session, type SessionOptions } from '../../../../actors/delivery/courier/session.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { chunkBytesMax } from '../../../../runtime/store/body-rows.ts';
import { CourierCore } from '../../../support/courier-core.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { until } from '../../../support/smtp-until.ts';

const header = 'Subject: x\r\n\r\n';
const linesOf = (bytes: number): string => `${'a'.repeat(78)}\r\n`.repeat(bytes / 80);

/** Returns a function that tells, for each read so far, whether its buffer was freed. */
function watchReads(t: TestContext, core: CourierCore): () => Promise<boolean[]> {
  const { mock } = t.mock.method(core, 'readBody');
  return () => Promise.all(mock.calls.map(async ({ result }) => (await result!).byteLength === 0));
}

for (const sizeBytes of [100_000, 1_000_000]) {
  const text = header + linesOf(sizeBytes);

  void test(`a body of ${sizeBytes} bytes is freed only after the last server has it`, async (t) => {
    const { core, remote } = await courierWorld(t);
    const areFreed = watchReads(t, core);
    await remote('there.example', { DOT: '451 4.3.0 later' });
    const second = await remote('there.example', {}, { preference: 20 });
    const job = core.mail('there.example', { to: 'bob@there.example', text });
    await until(() => core.resultOf(job)?.outcome === 'delivered');
    assert.equal(second.mails[0]!.wire.toString(), text);
    assert.ok((await areFreed()).includes(true));
  });

  void test(`no part of a body of ${sizeBytes} bytes is freed while a socket has unsent bytes`, async (t) => {
    t.mock.getter(Session.prototype, 'hasUnsentBytes', () => true);
    const { core, remote } = await courierWorld(t);
    const areFreed = watchReads(t, core);
    await remote('there.example');
    const job = core.mail('there.example', { to: 'bob@there.example', text });
    await until(() => core.resultOf(job)?.outcome === 'delivered');
    assert.ok(!(await areFreed()).includes(true));
  });
}

void test('a session has unsent bytes until its socket has taken them, even after a reply', async () => {
  let taken = (): void => {};
  const socket = new Duplex({ read: () => {}, write: (_bytes, _encoding, done) => void (taken = done) });
  const session = new Session({
    socket: socket as Socket,
    clock: systemClock,
    limits: courierLimits,
  } as SessionOptions);
  const reply = session.command('.');
  socket.push('250 ok\r\n');
  await reply;
  assert.equal(session.hasUnsentBytes, true);
  taken();
  assert.equal(session.hasUnsentBytes, false);
  session.end(await reply);
});

void test('a large body is freed while it is sent, except for the start that announces a signature', async (t) => {
  t.mock.getter(Session.prototype, 'hasUnsentBytes', () => false);
  // Blocks of this size are always flushed before the next one.
  const limits = { ...courierLimits, blockBytes: courierLimits.pieceBytes };
  const { core, remote } = await courierWorld(t, { limits });
  const areFreed = watchReads(t, core);
  let freedAtDot: boolean[] = [];
  core.go = async () => {
    freedAtDot = await areFreed();
    return true;
  };
  const server = await remote('there.example');
  const text = `Content-Type: multipart/signed\r\n\r\n${linesOf(600_000)}${'b'.repeat(180_000)}\r\n`;
  const job = core.mail('there.example', { to: 'bob@there.example', text });
  await until(() => core.resultOf(job)?.outcome === 'delivered');
  assert.equal(server.mails[0]!.wire.toString(), text);
  assert.deepEqual(freedAtDot, [false, true, true]);
  assert.deepEqual(await areFreed(), [true, true, true]);
});

void test('the pieces of a large body end where the chunks of the store do, also after a rewritten header', async (t) => {
  const core = new CourierCore();
  const text = header + linesOf(600_000);
  const job = core.mail('there.example', { to: 'bob@there.example', text });
  const content = await openAsciiContent(core, job, courierLimits.pieceBytes, 0);
  const { mock } = t.mock.method(core, 'readBody');
  assert.equal(Buffer.concat(await Array.fromAsync(content!.pieces())).toString(), text);
  const ends = mock.calls.map(({ arguments: [, range] }) => range!.offset + range!.length);
  assert.deepEqual(ends, [4 * chunkBytesMax, 8 * chunkBytesMax, text.length]);
});
