import assert from 'node:assert/strict';
import { test } from 'node:test';
import { registryUnreachable } from '../../../cluster/discovery/codes.ts';
import { Registrar } from '../../../cluster/discovery/registrar.ts';
import type { Registry } from '../../../cluster/discovery/registry.ts';
import { nextTurn } from '../../support/bench-core.ts';
import { FakeClock } from '../../support/fake-clock.ts';

async function startRegistrar() {
  const clock = new FakeClock();
  const world = { problem: null as string | null, isDraining: false, registry: 'up' as 'up' | 'down' | 'hanging' };
  const calls: string[] = [];
  const warnings: string[] = [];
  let abort = (): void => undefined;
  const answer = (call: string): Promise<void> => {
    calls.push(call);
    return new Promise((resolve, reject) => {
      abort = () => reject(registryUnreachable('etcd://registry', 'it is down'));
      if (world.registry === 'up') resolve();
      if (world.registry === 'down') abort();
    });
  };
  const registry: Registry = {
    register: ({ services }) => answer(services[0]?.problem ?? 'healthy'),
    deregister: () => answer('deregister'),
    listMesh: () => Promise.resolve([]),
    close: () => abort(),
  };
  const registrar = new Registrar({
    connection: { call: (act) => act(registry), close: () => registry.close() },
    clock,
    log: { info: () => undefined, warn: (_: unknown, text?: string) => void warnings.push(text ?? '') },
    ttlMs: 15_000,
    registration: () => ({
      node: 'n1',
      labels: {},
      services: [{ name: 'smtp', host: 'n1', port: 25, problem: world.problem }],
    }),
    isDraining: () => world.isDraining,
  });
  /** Returns the calls since the last time. */
  const callsWithin = async (durationMs: number): Promise<string[]> => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 250) {
      clock.advance(250);
      await nextTurn();
    }
    return calls.splice(0);
  };
  registrar.start();
  await nextTurn();
  assert.deepEqual(calls.splice(0), ['healthy']);
  return { registrar, world, clock, warnings, callsWithin };
}

void test('registrar: renews three times per TTL, and reports a change of health at once', async () => {
  const { world, callsWithin } = await startRegistrar();
  assert.deepEqual(await callsWithin(15_000), ['healthy', 'healthy', 'healthy']);
  world.problem = 'low on space';
  assert.deepEqual(await callsWithin(250), ['low on space']);
});

void test('registrar: deregisters once on a drain, retries if that fails, and registers after the drain', async () => {
  const { registrar, world, callsWithin } = await startRegistrar();
  Object.assign(world, { isDraining: true, registry: 'down' });
  assert.deepEqual(await callsWithin(250), ['deregister']);
  world.registry = 'up';
  assert.deepEqual(await callsWithin(30_000), ['deregister']);
  assert.equal(registrar.state.isRegistered, false);
  world.isDraining = false;
  assert.deepEqual(await callsWithin(250), ['healthy']);
});

void test('registrar: backs off during an outage, warns once, and recovers', async () => {
  const { registrar, world, warnings, callsWithin } = await startRegistrar();
  world.registry = 'down';
  // At 5, 5.5, 6.5, 8.5, 12.5, 17.5, 22.5 and 27.5 seconds.
  assert.equal((await callsWithin(30_000)).length, 8);
  assert.deepEqual([warnings.length, registrar.state.error?.code], [1, 'registryUnreachable']);
  world.registry = 'up';
  await callsWithin(5_000);
  assert.deepEqual(registrar.state, { isRegistered: true, failures: 8, error: null });
});

void test('registrar: stopping deregisters, and takes at most a second if the registry hangs', async () => {
  for (const [registry, isCallOpen, calls] of [
    ['up', false, ['deregister']],
    ['hanging', false, ['deregister']],
    ['hanging', true, []],
  ] as const) {
    const { registrar, world, clock, callsWithin } = await startRegistrar();
    world.registry = registry;
    if (isCallOpen) await callsWithin(5_000);
    let isStopped = false;
    void registrar.stop().then(() => (isStopped = true));
    assert.deepEqual(await callsWithin(1_000), calls);
    assert.deepEqual([isStopped, clock.alarms], [true, 0]);
  }
});
