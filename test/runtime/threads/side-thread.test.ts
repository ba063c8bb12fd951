import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import type { MessagePort } from 'node:worker_threads';
import { systemClock } from '../../../runtime/base/clock.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { type SideCallOptions, SideThreadClient, SideThreadHost } from '../../../runtime/threads/side-thread.ts';
import { LoopClock } from '../../support/fake-clock.ts';
import { PlainTarget } from './plain-target.ts';

void test('a side thread starts at the first call, and is replaced after a full heap, a bug, a hang and an idle period', async (t) => {
  const errors: string[] = [];
  const log = { info() {}, warn() {}, error: (_: object, text: string) => void errors.push(text) };
  const entry = new URL('./side-edge.ts', import.meta.url);
  const host = new SideThreadHost({ name: 'side', entry, clock: systemClock, log, heapMegabytesMax: 48 });
  t.after(() => host.stop());
  const clock = new LoopClock();
  const ports: MessagePort[] = [];
  const connect = async () => ports[ports.push((await host.connect(new PlainTarget(), null)) as MessagePort) - 1]!;
  const client = new SideThreadClient<any, any>({ name: 'side', clock, connect, idleMs: 1_000, hungMs: 5_000 });
  const call = (does: string, options: SideCallOptions = { confirm: async () => {} }) => client.call({ does }, options);

  const [first, second] = await Promise.all([call('answer'), call('answer')]);
  assert.deepEqual([first.bytes, second.threadId], [Uint8Array.of(7, 7), first.threadId]);
  await assert.rejects(call('wait', { confirm: () => Promise.reject(refused('revoked', 'No.')) }), { code: 'revoked' });
  const abort = new AbortController();
  await call('wait', { signal: abort.signal, confirm: async () => abort.abort() });
  await call('wait', { signal: abort.signal, confirm: async () => {} });

  await assert.rejects(call('hoard'), { code: 'workerLost', transient: true });
  await call('answer');
  await assert.rejects(call('throw'), { transient: true });
  await once(ports[1]!, 'close');
  await call('answer');
  const hung = call('hang');
  await new Promise<void>((resolve) => clock.soon(resolve));
  clock.advance(5_000);
  await assert.rejects(hung, { code: 'deadlinePassed' });
  await call('answer');
  clock.advance(1_000);
  await once(ports[3]!, 'close');
  await call('answer');
  assert.equal(ports.length, 5);
  assert.match(errors.join(), /^[^,]*memory limit[^,]*,worker crashed$/);
});
