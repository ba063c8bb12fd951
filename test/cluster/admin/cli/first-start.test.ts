/** What `ringpost start` does in a directory without a node. */
// Tier: heavy
import assert from 'node:assert/strict';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { joinAtFirstStart } from '../../../../cluster/admin/cli/first-start.ts';
import { joinThroughSeeds } from '../../../../cluster/admin/cli/join-through-seeds.ts';
import { readMembership, readOrMakeKey } from '../../../../cluster/identity/identity-files.ts';
import { formatToken } from '../../../../cluster/identity/token.ts';
import { ownFeatures } from '../../../../cluster/membership/metadata/features.ts';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { configSchema } from '../../../../app/config.ts';
import { holdsNode, readDataHeader, restoreMarkerName } from '../../../../runtime/store/data-directory.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { clusterId, identityWorld, n1, openDoor, started } from '../../identity/identity-world.ts';
import { emptyDirectory } from './cli-world.ts';
import { joinDefaults } from '../../../../actors/base/config/production.ts';

const unusedToken = formatToken({ caHash: 'A'.repeat(43), secret: 'A'.repeat(27) });
const seeds = { RINGPOST_MESH_SEEDS: 'file:/nonexistent/seeds' };

function firstStart(data: string, env: Record<string, string>, clock: Clock = new FakeClock()): Promise<boolean> {
  return joinAtFirstStart({
    configSchema,
    joinDefaults,
    sources: { withNodeFile: true, env, sets: [`data=${data}`] },
    version: '0.1.0',
    features: () => Promise.resolve(ownFeatures),
    clock,
    random: systemRandom,
    tell: (text) => assert.doesNotMatch(text, /rp1\./),
  });
}

void test('first start: a node that is meant to join never founds a cluster', async (t) => {
  const data = join(emptyDirectory(t), 'node');
  const cases: [Record<string, string>, string][] = [
    [{ RINGPOST_MESH_SEEDS: 'etcd://127.0.0.1:2379/mail' }, 'joinTokenNeeded'],
    [{ RINGPOST_JOIN_ROLE: 'witness' }, 'joinTokenNeeded'],
    [{ RINGPOST_JOIN_TOKEN: '' }, 'joinTokenUnusable'],
    [{ ...seeds, RINGPOST_JOIN_TOKEN_FILE: `${data}.missing` }, 'joinTokenUnusable'],
    [{ ...seeds, RINGPOST_JOIN_TOKEN: unusedToken, RINGPOST_JOIN_TOKEN_FILE: data }, 'joinTokenUnusable'],
    [{ ...seeds, RINGPOST_JOIN_TOKEN: unusedToken.slice(0, -1) }, 'badToken'],
    [{ RINGPOST_JOIN_TOKEN: unusedToken }, 'joinSeedsMissing'],
    [{ RINGPOST_JOIN_SECRET: '' }, 'joinPeersMissing'],
  ];
  for (const [env, code] of cases) await assert.rejects(firstStart(data, env), { code }, JSON.stringify(env));
  assert.equal(await firstStart(data, {}), false);
  assert.equal(await firstStart(data, seeds), false);
  assert.equal(existsSync(data), false);
});

void test('first start: a peer without its store key fails before it waits', async (t) => {
  const data = join(emptyDirectory(t), 'node');
  const env = {
    RINGPOST_JOIN_PEERS: '127.0.0.1:2580,127.0.0.1:2581',
    RINGPOST_JOIN_SELF: '127.0.0.1:2580',
    RINGPOST_STORE_KEY_FILE: `${data}.missing`,
  };
  await assert.rejects(firstStart(data, env), { code: 'storeKeyUnreadable' });
});

void test('first start: a store without its header, or an unfinished restore, is not taken for a node that must join', async (t) => {
  for (const [name, code] of Object.entries({
    'store.lmdb': 'dataMissing',
    [restoreMarkerName]: 'restoreUnfinished',
  })) {
    const data = emptyDirectory(t);
    writeFileSync(join(data, name), 'mail');
    await assert.rejects(firstStart(data, { RINGPOST_JOIN_ROLE: 'witness' }), { code });
    await readOrMakeKey(data);
    await assert.rejects(firstStart(data, {}), { code });
  }
});

void test('first start: a node joins under its host name, and continues after a refusal', async (t) => {
  const world = await identityWorld(t);
  const member = await openDoor(t, world);
  await started(world, n1, ownFeatures);
  const data = world.place('new');
  const file = world.place('token');
  const env = {
    RINGPOST_MESH_SEEDS: member.address,
    RINGPOST_MESH_LISTEN: '127.0.0.2:2580',
    RINGPOST_JOIN_TOKEN_FILE: file,
    RINGPOST_JOIN_ROLE: 'witness',
    RINGPOST_HOSTNAME: 'mx2.example.org',
  };
  await assert.rejects(firstStart(data, { RINGPOST_MESH_SEEDS: member.address }), { code: 'seedHasCluster' });
  writeFileSync(file, `\uFEFF${await member.token()}\r\n`);
  await assert.rejects(firstStart(data, { ...env, RINGPOST_NODE_ID: 'n1' }, world.clock), { code: 'nodeIdTaken' });
  await assert.rejects(firstStart(data, {}), { code: 'joinUnfinished' });
  assert.equal(holdsNode(data), false);
  assert.equal(await firstStart(data, { ...env, RINGPOST_NODE_ID: 'w1' }, world.clock), true);
  assert.deepEqual([readDataHeader(data).clusterId, (await readMembership(data))?.isWitness], [clusterId, true]);

  writeFileSync(file, await member.token());
  const damaged = emptyDirectory(t);
  writeFileSync(join(damaged, 'store.lmdb'), 'mail');
  await assert.rejects(firstStart(damaged, env, world.clock), { code: 'dataMissing' });
  assert.ok(!readdirSync(damaged).some((name) => /\.(pem|toml)$/.test(name)));
  await firstStart(world.place('other'), { ...env, RINGPOST_JOIN_ROLE: 'full' }, world.clock);
  assert.equal(readDataHeader(world.place('other')).nodeId, 'mx2');
});

/** Skips each wait. */
class HurriedClock extends FakeClock {
  override after(delayMs: number, wake: () => void): () => void {
    const cancel = super.after(delayMs, wake);
    queueMicrotask(() => this.advance(delayMs));
    return cancel;
  }
}

void test('first start: failing seeds are retried, and each reason is reported once a minute', async () => {
  const clock = new HurriedClock();
  const upMs = clock.monotonicMs() + 100_000;
  const told: string[] = [];
  const failures: Record<string, Error> = {
    self: refused('meshAddressShared', 'Shared.'),
    foreign: refused('otherCluster', 'Foreign.'),
    member: tryLater('memberUnreachable', 'Down.'),
  };
  const joined = await joinThroughSeeds({
    seeds: ['broken', 'empty', 'good'],
    async lookUp(seed) {
      if (seed === 'broken') throw tryLater('seedNotFound', 'Unresolved.');
      return seed === 'empty' ? [] : Object.keys(failures);
    },
    async join(address) {
      if (address === 'member' && clock.monotonicMs() >= upMs) return address;
      throw failures[address]!;
    },
    clock,
    tell: (text) => told.push(text),
  });
  assert.equal(joined, 'member');
  assert.deepEqual([new Set(told).size, told.length], [5, 10]);
});

void test('first start: a refused token ends the attempts, an unknown one only after a while', async () => {
  for (const [code, isRetried] of Object.entries({ tokenUsed: false, tokenExpired: false, tokenUnknown: true })) {
    let attempts = 0;
    const joining = joinThroughSeeds({
      seeds: ['member'],
      lookUp: async (seed) => [seed],
      async join() {
        attempts++;
        throw refused(code, 'Refused.');
      },
      clock: new HurriedClock(),
      tell: () => undefined,
    });
    await assert.rejects(joining, { code });
    assert.equal(attempts > 1, isRetried, code);
  }
});
