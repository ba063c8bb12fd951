import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedSettings, splitSetsOfNode } from '../../../../actors/base/settings/seeds.ts';
import { settingsKind } from '../../../../actors/base/settings/settings.ts';
import { configSchema } from '../../../../app/config.ts';
import { ActorBench } from '../../../support/actor-bench.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { settingNames, splitSets } from '../../../support/tables.ts';
import { settingCatalogue } from '../../../../app/catalogues.ts';

const machine = { hostname: 'mail.example.org', cores: 2 };

void test('--set: what is a setting of the cluster is told from a key of the node, and checked at once', () => {
  const { node, cluster } = splitSets([
    'smtp.listen=127.0.0.1:2525',
    ' relay = MX.example.net:25 ',
    'routes.Bücher.example=127.0.0.1:2526',
    'queue.expire=2d',
    'queue.expire=1d',
    'relay.password= a=b ',
    'nonsense',
    'relai=1',
  ]);
  assert.deepEqual(node, ['smtp.listen=127.0.0.1:2525', 'nonsense', 'relai=1']);
  assert.deepEqual(cluster, [
    { key: 'relay', value: 'mx.example.net:25' },
    { key: 'routes.xn--bcher-kva.example', value: '127.0.0.1:2526' },
    { key: 'queue.expire', value: '86400000' },
    { key: 'relay.password', value: ' a=b ' },
  ]);
  assert.throws(() => splitSets(['relay=nowhere']), { code: 'badSetting' });
});

void test('--set of a node that runs on: a secret would be in the list of processes', () => {
  const told: string[] = [];
  const split = (sets: readonly string[], isThere = false) =>
    splitSetsOfNode(settingCatalogue, sets, isThere, (text) => told.push(text));
  assert.deepEqual(split(['relay=mx.example.net:25']), splitSets(['relay=mx.example.net:25']));
  const refusal = { code: 'secretInCommandLine', message: /ringpost set relay\.password --stdin/ };
  const sets = ['relay=mx.example.net:25', 'relay.password=s3cret'];
  assert.throws(() => split(sets), refusal);
  assert.deepEqual(told, []);
  // A node that was always started so must start after an upgrade, too.
  assert.deepEqual(split(sets, true), splitSets(sets.slice(0, 1)));
  assert.match(told.join(), refusal.message);
});

void test('only the size limit is both a node’s and the cluster’s, and a slip in one of the cluster is found', () => {
  const nodeKeys = new Set(configSchema.keys(machine).map(({ key }) => key));
  assert.deepEqual(
    settingNames.filter((name) => nodeKeys.has(name)),
    ['limits.messageBytesMax'],
  );
  const load = () => configSchema.load({ machine, sets: ['relai=127.0.0.1:2526'], alsoKnown: settingNames });
  assert.throws(load, { code: 'unknownConfigKey', message: /relay/ });
});

void test('what is set already stays, and the operator is told', async () => {
  const bench = new ActorBench(settingsKind(settingCatalogue), { key: 'cluster' });
  const core = { ask: (_ref: unknown, command: never) => Promise.resolve(bench.ask(command)) } as never;
  const told: string[] = [];
  const clock = new FakeClock();
  const seeding = { clock, tell: (text: string) => void told.push(text), given: () => undefined };
  await seedSettings(
    settingCatalogue,
    core,
    splitSets(['relay=127.0.0.1:2526', 'relay.password=s3cret']).cluster,
    seeding,
  );
  assert.equal(bench.query({ kind: 'one', key: 'relay' }).value, '127.0.0.1:2526');
  assert.deepEqual(told, []);
  await seedSettings(settingCatalogue, core, splitSets(['relay=127.0.0.1:9', 'relay.password=other']).cluster, seeding);
  assert.equal(bench.query({ kind: 'one', key: 'relay' }).value, '127.0.0.1:2526');
  assert.match(
    told.join('\n'),
    /^relay stays at "127\.0\.0\.1:2526".*"ringpost set relay VALUE"\.\nrelay\.password stays at "set"/,
  );
});

void test('a node that waits for others starts, and its settings are given when these run', async () => {
  const answer = Promise.withResolvers<{ readonly kept: [] }>();
  const core = { ask: () => answer.promise } as never;
  const clock = new FakeClock();
  const told: string[] = [];
  const seeding = { clock, tell: (text: string) => void told.push(text), given: () => void told.push('given') };
  const seeded = seedSettings(settingCatalogue, core, splitSets(['relay=127.0.0.1:2526']).cluster, seeding);
  clock.advance(5_000);
  await seeded;
  assert.deepEqual(told, ['relay will be set when enough other nodes are running.']);
  answer.resolve({ kept: [] });
  await answer.promise;
  await Promise.resolve();
  assert.equal(told.at(-1), 'given');
});

void test('an LMTP route is not an initial value, because older nodes would ignore it', () => {
  assert.throws(() => splitSets(['routes.example.org=lmtp://127.0.0.1']), { code: 'badSetting' });
});
