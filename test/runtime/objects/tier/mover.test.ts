import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { tryLater } from '../../../../runtime/base/errors.ts';
import {
  accessDenied,
  badCredentials,
  noBucket,
  unexpectedReply,
  unreachable,
} from '../../../../runtime/objects/s3/codes.ts';
import { Mover } from '../../../../runtime/objects/tier/mover.ts';
import { TierWorld } from './world.ts';
import { ObjectJobs } from '../../../../runtime/objects/tier/jobs.ts';

const isProbe = (name: string): boolean => name.includes('/probe/');

void test('a name is registered before its upload, and reveals nothing of the body', async () => {
  const world = new TierWorld();
  world.store.before = (operation, name) => ok(operation !== 'put' || isProbe(name) || world.uploading.has(name));
  const { body } = await world.addMoved(1_000);
  ok(/^c1\/1-k0\/7\/[0-9a-z]{26}$/.test(body.name), body.name);
  deepEqual([...world.store.objects.keys()], [body.name]);
});

void test('an upload that the store loses or damages is not committed', async () => {
  for (const code of ['objectMissing', 'objectCorrupt']) {
    const world = new TierWorld();
    world.add(1_000);
    world.store.before = (operation, name) => {
      if (operation !== 'get' || isProbe(name)) return;
      if (code === 'objectMissing') world.store.objects.delete(name);
      else world.store.objects.get(name)![500]! ^= 1;
    };
    await rejects(world.mover.round(), { code });
    deepEqual([world.locations.size, world.bodies.size, world.retired.size], [0, 1, 1]);
  }
});

void test('an object whose commit had an unknown outcome is kept', async () => {
  const world = new TierWorld();
  const commit = world.calls.commitUpload.bind(world.calls);
  world.calls.commitUpload = (...args) => commit(...args).then(() => Promise.reject(tryLater('notLeader', 'Lost.')));
  const { body, bytes } = await world.addMoved(1_000);
  world.clock.advance(3_600_000);
  await world.mover.round();
  deepEqual(await world.reader.read(body), bytes);
});

void test('an outage is reported, costs few requests and no log entries, and its backlog moves afterwards', async () => {
  const failures = {
    objectStoreDown: unreachable('endpoint', 'refused'),
    objectStoreCredentials: badCredentials('endpoint', 'ExpiredToken'),
  };
  for (const [code, error] of Object.entries(failures)) {
    const world = new TierWorld();
    for (let count = 0; count < 20; count++) world.add(100);
    let requests = 0;
    world.store.before = () => (requests++, Promise.reject(error));
    const running = world.mover.run();
    await world.pass(120_000, 1_000);
    deepEqual([world.problemCodes, world.uploading.size + world.retired.size], [[code], 0]);
    ok(requests < 15, `${requests} requests`);
    world.store.before = () => undefined;
    await world.pass(31_000, 1_000);
    deepEqual([world.problemCodes, world.locations.size], [[], 20]);
    world.mover.stop();
    await running;
    equal(world.clock.alarms, 0);
  }
});

void test('bodies that the store always rejects are reported, and do not hold up the others', async () => {
  const world = new TierWorld();
  for (let count = 0; count < 14; count++) world.add(count < 9 ? 5_000 : 100);
  const put = world.store.put.bind(world.store);
  world.store.put = (name, bytes) =>
    bytes.length > 1_000 ? Promise.reject(unexpectedReply('endpoint', 'HTTP 413')) : put(name, bytes);
  void world.mover.run();
  await world.pass(300_000, 1_000);
  equal(world.locations.size, 5);
  ok(world.problemCodes.includes('objectUploadFailing'));
  world.bodies.clear();
  await world.pass(1_200_000, 30_000);
  deepEqual(world.problemCodes, []);
  world.mover.stop();
});

void test('uploads keep to objects.rate', async () => {
  const world = new TierWorld();
  world.policy = { ...world.policy, bytesPerSecond: 1_000 };
  for (let count = 0; count < 10; count++) world.add(1_000);
  const round = world.mover.round();
  await world.pass(4_500);
  equal(world.locations.size, 5);
  await world.pass(5_000);
  await round;
  equal(world.locations.size, 10);
});

void test('the sweep deletes an old orphan, and nothing that is foreign, in use or young', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(100);
  const [folder, random] = ['c1/1-k0/7/', 'a'.repeat(26)];
  const uploading = folder + 'b'.repeat(26);
  world.uploading.add(uploading);
  const foreign = [
    `${folder}notes.txt`,
    `${body.name}.bak`,
    `${folder}sub/${random}`,
    `c2/1-k0/7/${random}`,
    `c1/1-twin/7/${random}`,
    `c1/1-k0/70/${random}`,
  ];
  for (const name of [...foreign, uploading, folder + random]) await world.store.put(name, Buffer.from('x'));
  world.clock.advance(61_000);
  const young = folder + 'c'.repeat(26);
  await world.store.put(young, Buffer.from('x'));
  await world.mover.round();
  deepEqual([...world.store.objects.keys()], [body.name, ...foreign, uploading, young]);
  equal(world.mover.orphansDeleted, 1);
});

void test('an old copy of a data directory that is started briefly keeps the newer objects of the original', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(100);
  const newer = `c1/1-k0/7/${'a'.repeat(26)}`;
  await world.store.put(newer, Buffer.from('x'));
  world.clock.advance(3_600_000);
  const copy = new Mover(world.parts);
  await copy.round();
  world.clock.advance(world.policy.graceMs - 1);
  await copy.round();
  deepEqual([...world.store.objects.keys()], [body.name, newer]);
});

void test('the sweep keeps a located object whose name the leader has lost to corruption', async () => {
  const world = new TierWorld();
  const moved = [await world.addMoved(100), await world.addMoved(100)];
  const locations = world.calls.locations.bind(world.calls);
  world.calls.locations = async (...args) => (await locations(...args)).slice(0, 1);
  world.calls.unknownNames = async (_, names) => names;
  world.clock.advance(61_000);
  await world.mover.round();
  for (const { body, bytes } of moved) deepEqual(await world.reader.read(body), bytes);
});

void test('objects that were copied to another bucket are recalled from there, and deleted there', async () => {
  for (const error of [noBucket('endpoint', 'bucket'), accessDenied('s3://bucket', 'GET', 'HTTP 403')]) {
    const world = new TierWorld();
    const { body, bytes } = await world.addMoved(100);
    const moved = world.storeAt('s3://new');
    await moved.put(body.name, world.store.objects.get(body.name)!);
    world.store.before = () => Promise.reject(error);
    for (const url of ['s3://new', 's3://third', '']) {
      world.policy = { ...world.policy, url };
      await world.mover.round();
      deepEqual(await world.reader.read(body), bytes);
    }
    await world.jobs.step({ run: 'r', job: 'recall', shard: 7, after: null });
    world.clock.advance(61_000);
    await world.mover.round();
    deepEqual([world.bodies.get(body.hash), moved.objects.size, world.retired.size], [bytes, 0, 0]);
    deepEqual(world.problemCodes, []);
  }
});

void test('an object is not missing while one bucket is down, and not deleted while all refuse', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(100);
  for (const url of ['s3://new', '']) {
    world.policy = { ...world.policy, url };
    await world.mover.round();
  }
  world.store.objects.delete(body.name);
  await rejects(world.objects.download(body), { code: 'objectMissing' });
  world.storeAt('s3://new').before = () => Promise.reject(unreachable('endpoint', 'refused'));
  await rejects(world.objects.download(body), { code: 'objectStoreDown' });
  for (const store of [world.store, world.storeAt('s3://new')])
    store.before = () => Promise.reject(accessDenied('s3://bucket', 'DELETE', 'HTTP 403'));
  await rejects(world.objects.delete(world.keys[0]!, body.name), { code: 'objectStoreRefused' });
});

void test('a later generation deletes its own objects, and never those of its predecessor', async () => {
  const world = new TierWorld();
  const [retired, forgotten] = [await world.addMoved(100), await world.addMoved(100)];
  world.policy = { ...world.policy, generation: 2 };
  const own = await world.addMoved(100);
  world.retire(retired.body.hash);
  world.retire(own.body.hash);
  world.locations.delete(forgotten.body.hash);
  world.clock.advance(61_000);
  await world.mover.round();
  deepEqual([[...world.store.objects.keys()], world.retired.size], [[retired.body.name, forgotten.body.name], 0]);
});

void test('recall needs objects.url unset, goes on past a lost object, and lets a slow step be joined', async () => {
  const world = new TierWorld();
  const [lost, intact] = [await world.addMoved(100), await world.addMoved(200)];
  const request = { run: 'r', job: 'recall', shard: 7, after: null } as const;
  await rejects(world.jobs.step(request), { code: 'objectsStillMoving' });
  world.policy = { ...world.policy, url: '' };
  world.store.objects.delete(lost.body.name);
  let gets = 0;
  world.store.before = () => new Promise((resolve) => (gets++, world.clock.after(4_000, resolve)));
  equal((await Promise.all([world.jobs.step(request), world.pass(3_000)]))[0], null);
  const [step] = await Promise.all([world.jobs.step(request), world.pass(2_000)]);
  deepEqual([step?.objects, step?.failures.map(({ name }) => name), gets], [1, [lost.body.name], 2]);
  deepEqual([...world.bodies], [[intact.body.hash, intact.bytes]]);
  equal((await world.jobs.step({ ...request, after: step!.next }))?.next, null);
});

void test('a corrupt object is downloaded less and less often', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(100);
  world.store.objects.get(body.name)![50]! ^= 1;
  await rejects(world.objects.download(body), { code: 'objectCorrupt' });
  let downloads = 0;
  world.store.before = (_, name) => void (downloads += Number(name === body.name));
  void world.mover.run();
  await world.pass(600_000, 2_000);
  world.mover.stop();
  ok(downloads > 3 && downloads < 20, `${downloads} downloads`);
});

void test('the problem of a mistyped objects.url ends when it is unset', async () => {
  const world = new TierWorld();
  world.store.before = () => Promise.reject(noBucket('endpoint', 'bucket'));
  for (let times = 0; times < 2; times++) await rejects(world.mover.round());
  deepEqual(world.problemCodes, ['objectStoreNoBucket']);
  world.policy = { ...world.policy, url: '' };
  world.mover.settingsChanged();
  await world.mover.round();
  deepEqual(world.problemCodes, []);
});

void test('a former bucket that denies access does not stop the mover', async () => {
  const world = new TierWorld();
  world.retire((await world.addMoved(100)).body.hash);
  world.store.before = () => Promise.reject(accessDenied('s3://bucket', 'DELETE', 'HTTP 403'));
  world.policy = { ...world.policy, url: 's3://new' };
  world.clock.advance(61_000);
  await world.addMoved(100);
  deepEqual([world.storeAt('s3://new').objects.size, world.retired.size, world.problemCodes], [1, 0, []]);
});

void test('the check of one mailbox reports each of its objects once, and no other', async () => {
  const world = new TierWorld();
  const own = Array.from({ length: 90 }, () => world.add(20).hash).slice(30);
  await world.mover.round();
  world.store.objects.clear();
  const actor = { kind: 'mailbox', key: 'ann' };
  const jobs = new ObjectJobs(world.parts, (hash, shard) =>
    own.includes(hash) ? [{ shard, ...actor, tag: '1:1' }] : [],
  );
  const found: string[] = [];
  let after: string | null = null;
  do {
    const step = await jobs.step({ run: 'r', job: 'verify', shard: 7, after, actor });
    found.push(...step!.failures.map(({ hash }) => hash));
    after = step!.next;
  } while (after !== null);
  deepEqual(found.sort(), own.sort());
});
