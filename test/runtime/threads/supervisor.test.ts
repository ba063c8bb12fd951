// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../runtime/base/clock.ts';
import { EdgeWorker } from '../../../runtime/threads/edge-worker.ts';
import { Supervisor } from '../../../runtime/threads/supervisor.ts';
import type { FrailConfig } from './frail-edge.ts';
import { PlainTarget } from './plain-target.ts';

function supervised(config: Partial<FrailConfig> = {}, entry = new URL('./frail-edge.ts', import.meta.url)) {
  const target = new PlainTarget();
  const lines: string[] = [];
  const log = (_fields: unknown, text: string): void => void lines.push(text);
  let generation = 0;
  const backUp: (() => void)[] = [];
  const supervisor = new Supervisor({
    name: 'frail-1',
    entry,
    clock: systemClock,
    heapMegabytesMax: 32,
    config: (): FrailConfig => ({ ...config, generation: ++generation }),
    log: {
      info: (fields, text) => {
        log(fields, text);
        if (text === 'worker restarted') for (const wake of backUp.splice(0)) wake();
      },
      warn: log,
      error: log,
    },
  });
  const edge = Object.assign(supervisor, { begin: () => supervisor.start({ target }) });
  const servesAgain = (): Promise<void> => new Promise((resolve) => backUp.push(resolve));
  return { edge, target, lines, servesAgain };
}

void test('a worker starts, reaches the core, answers and stops', async () => {
  const { edge } = supervised();
  await edge.begin();
  assert.equal(edge.status, 'serving');
  assert.deepEqual(await edge.stats(), { generation: 1, callsInFlight: 0 });
  await assert.rejects(edge.reloadCertificate({ certificate: '', key: '' }), {
    code: 'badCertificate',
    transient: false,
  });
  await edge.stop(100);
  assert.equal(edge.status, 'stopped');
  await assert.rejects(edge.stats(), { code: 'workerLost' });
});

void test('a first start that fails says why and is not repeated', async () => {
  const { edge } = supervised({ refuseStart: true });
  await assert.rejects(edge.begin(), {
    code: 'portInUse',
    transient: false,
    message: /frail-1 did not start: port 25/,
  });
  assert.equal(edge.status, 'stopped');
});

for (const [source, message] of [
  ['throw new RangeError("no such instruction")', /frail-1 did not start: RangeError: no such instruction$/],
  ['import "node:no-such-module"', /frail-1 did not start: .*no-such-module/],
  ['process.exit(7)', /frail-1 did not start: .*code 7/],
] as const) {
  void test(`a worker that fails to load reports the cause: ${source}`, async () => {
    const { edge, lines } = supervised({}, new URL(`data:text/javascript,${source}`));
    edge.load();
    await assert.rejects(edge.begin(), { code: 'workerLost', message });
    assert.deepEqual(lines, ['worker exited during startup']);
  });
}

void test('a worker that is killed while it starts is not logged as a failure', async () => {
  const lines: string[] = [];
  const add = (_fields: unknown, text: string): void => void lines.push(text);
  const log = { info: add, warn: add, error: add };
  const entry = new URL('./frail-edge.ts', import.meta.url);
  const worker = new EdgeWorker({ name: 'frail-1', entry, clock: systemClock, log }, () => undefined);

  await Promise.all([assert.rejects(worker.start(new PlainTarget(), {}), { code: 'workerLost' }), worker.kill()]);
  assert.deepEqual(lines, []);
});

for (const fault of ['throw', 'exit', 'memory']) {
  void test(`fault "${fault}": what is pending fails as transient, and the worker serves again`, async () => {
    const { edge, target, lines, servesAgain } = supervised();
    await edge.begin();
    const pending = edge.reloadCertificate({ certificate: '', key: 'hang' });
    // After a call that was answered the one before it is in the worker too.
    await edge.stats();
    const again = servesAgain();
    target.topics.get('fault')?.(fault);
    await assert.rejects(pending, { code: 'workerLost', transient: true });
    assert.equal(edge.status, 'waiting');
    await assert.rejects(edge.stats(), { code: 'workerLost', transient: true });
    await again;
    assert.deepEqual(await edge.stats(), { generation: 2, callsInFlight: 0 }, 'with the configuration as it is now');
    assert.equal(edge.crashCount, 1);
    assert.ok(lines.includes('worker exited; restarting it'));
    await edge.stop(100);
  });
}

void test('a certificate that is renewed while a worker starts reaches it once it serves', async () => {
  const { edge, lines } = supervised();
  const begun = edge.begin();
  assert.equal(edge.status, 'starting');
  await edge.reloadCertificate({ certificate: 'new', key: 'new' });
  await begun;
  // The worker of this test takes none.
  assert.deepEqual(lines, ['worker failed to load a certificate that changed during its startup']);
  await edge.stop(100);
});

void test('stop also ends a worker that waits to be restarted', async () => {
  const { edge, target } = supervised();
  await edge.begin();
  const pending = edge.reloadCertificate({ certificate: '', key: 'hang' });
  await edge.stats();
  target.topics.get('fault')?.('exit');
  await assert.rejects(pending, { code: 'workerLost' });
  await edge.stop(100);
  assert.equal(edge.status, 'stopped');
});
