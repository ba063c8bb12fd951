/** Locations on a single node: when bytes are freed, when objects may be deleted, and how candidates are found. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tryLater } from '../../../runtime/base/errors.ts';
import { readBody } from '../../../runtime/store/body-rows.ts';
import { MemoryDisk } from '../../../runtime/store/memory-store.ts';
import { actorIn, bodyOf, TieringWorld } from './tiering-world.ts';

const body = bodyOf('large');
const box = actorIn(0);

void test('tiering: bytes are freed only after the location is committed, and a new reference needs none', async () => {
  const w = await TieringWorld.open();
  await w.run(w.calls.configure(0, 100));
  await w.change(box, { hold: [body] }, [body]);
  await w.run(w.calls.beginUpload(0, 'a'));
  assert.equal(await w.keeps(body), true);
  assert.equal(await w.commit(0, body, 'a'), true);
  assert.equal(await w.commit(0, body, 'a'), true, 'a repeated commit');
  assert.equal(await w.keeps(body), false);
  assert.deepEqual(await w.run(w.calls.totals(0)), { objects: 1, bytes: 1_000, retired: 0 });

  assert.equal(await w.change(box, { hold: [body], tag: '1' }), 'ok');
  assert.equal(await w.change(actorIn(1), { hold: [body] }), 'bodyNotHere', 'another shard');
  assert.equal(await w.change(actorIn(0, 'queue'), { hold: [body] }), 'bodyNotHere', 'a queue');
  assert.equal(await w.change(box, { send: body }), 'bodyNotHere', 'a notice');
});

void test('tiering: a queue, or another shard without a location, keeps the bytes until it releases them', async () => {
  for (const other of [actorIn(0, 'queue'), actorIn(1)]) {
    const w = await TieringWorld.open();
    await w.change(other, { hold: [body] }, [body]);
    await w.tier(0, body, 'a');
    assert.equal(await w.keeps(body), true);
    await w.change(other, { release: [body] });
    assert.equal(await w.keeps(body), false);
  }
});

void test('tiering: an object is listed for deletion only after its last reference and the grace period', async () => {
  const w = await TieringWorld.open();
  await w.tier(0, body, 'a');
  await w.change(box, { hold: [body], tag: '1' });
  await w.change(box, { release: [body] });
  await w.plan(0);
  assert.deepEqual((await w.plan(0, { graceMs: 0 })).deletions, []);
  assert.equal(await w.keeps(body), false);

  await w.change(box, { release: [body], tag: '1' });
  await w.plan(0);
  assert.equal(await w.change(box, { hold: [body] }), 'bodyNotHere', 'a retired location covers nothing');
  assert.deepEqual((await w.plan(0, { graceMs: 5_000 })).deletions, []);
  await w.pass(5_000);
  assert.deepEqual((await w.plan(0, { graceMs: 5_000 })).deletions, ['a']);
  assert.deepEqual(await w.run(w.calls.unknownNames(0, ['a'])), []);
  await w.run(w.calls.deleted(0, ['a']));
  assert.deepEqual(await w.run(w.calls.unknownNames(0, ['a', 'x\0'])), ['a']);
  assert.deepEqual(await w.run(w.calls.totals(0)), { objects: 0, bytes: 0, retired: 0 });
});

void test('tiering: a reference that is not committed yet keeps its location', async () => {
  const w = await TieringWorld.open();
  await w.tier(0, body, 'a');
  assert.equal(await w.keeps(body), false);
  await w.change(box, { release: [body] });
  const asked = w.start(box, { hold: [body] });
  await w.world.turn();
  const planned = w.planOnce(0);
  await w.world.turn();
  await w.run(planned);
  assert.equal(asked.outcome?.ok, true);
  await w.plan(0);
  assert.deepEqual(await w.run(w.calls.totals(0)), { objects: 1, bytes: 1_000, retired: 0 });
});

void test('tiering: an upload that has expired, lost a race or lost its message is deleted', async () => {
  const w = await TieringWorld.open();
  const [late, gone] = [bodyOf('late'), bodyOf('gone')];
  await w.tier(0, body, 'first');
  await w.change(box, { hold: [late, gone] }, [late, gone]);
  for (const name of ['second', 'gone', 'late']) await w.run(w.calls.beginUpload(0, name));
  assert.deepEqual(await w.run(w.calls.unknownNames(0, ['late'])), [], 'the sweep leaves an upload alone');
  assert.equal(await w.commit(0, body, 'second'), false);
  await w.change(box, { release: [gone] });
  await w.commit(0, gone, 'gone');
  await w.plan(0, { uploadMsMax: 0 });
  assert.equal(await w.commit(0, late, 'late'), false);
  assert.equal(await w.commit(0, late, 'never begun'), false);
  await w.run(w.calls.abandonUpload(0, 'first'));
  assert.deepEqual((await w.plan(0, { graceMs: 0 })).deletions.sort(), ['gone', 'late', 'second']);
  assert.equal(await w.keeps(late), true);
  await assert.rejects(w.run(w.calls.beginUpload(0, 'late')), { code: 'badArgument' });
});

void test('tiering: a recall, or a delivery with the bytes, retires the location and keeps the bytes', async () => {
  const bringBack = [
    (w: TieringWorld) => w.run(w.calls.recall(0, body.hash, body.bytes)),
    (w: TieringWorld) => w.change(box, { hold: [body], tag: '1' }, [body]),
  ];
  for (const bring of bringBack) {
    const w = await TieringWorld.open();
    await w.tier(0, body, 'a');
    assert.equal(await w.keeps(body), false);
    await assert.rejects(w.run(w.calls.recall(0, body.hash, bodyOf('wrong').bytes)), { code: 'badArgument' });
    await bring(w);
    assert.equal(await w.keeps(body), true);
    assert.deepEqual(Buffer.from(readBody(w.world.store, body.hash)!), body.bytes);
    assert.deepEqual(await w.plan(0, { graceMs: 0 }), { hashes: [body.hash], deletions: ['a'] });
  }
});

void test('tiering: a full disk refuses a recall, and the location stays', async () => {
  const disk = { isFull: false };
  const w = await TieringWorld.open({ isStorageFull: () => disk.isFull });
  await w.tier(0, body, 'a');
  disk.isFull = true;
  await assert.rejects(w.run(w.calls.recall(0, body.hash, body.bytes)), { code: 'storageFull' });
  assert.equal((await w.run(w.calls.locations(0, null))).length, 1);
});

void test('tiering: locations and their references survive a crash, and the bytes are still freed', async () => {
  const disk = new MemoryDisk();
  const before = await TieringWorld.open({ disk });
  await before.tier(0, body, 'a');
  await before.change(box, { hold: [body], tag: '1' });
  before.world.tree.halt(0);
  const w = await TieringWorld.open({ disk });
  assert.equal(await w.keeps(body), false);
  assert.equal(await w.change(box, { hold: [body], tag: '2' }), 'ok');
});

void test('tiering: existing bodies are scanned once and dated by their actor, and new ones are queued', async () => {
  const w = await TieringWorld.open();
  const old = Array.from({ length: 250 }, (_, i) => bodyOf(`old ${i} `));
  const [young, small, queued, next] = [bodyOf('young'), bodyOf('small', 99), bodyOf('queued'), bodyOf('next')];
  await w.change(box, { hold: [...old, small], tag: '1' }, [...old, small]);
  await w.change(box, { hold: [young] }, [young]);
  await w.change(actorIn(0, 'queue'), { hold: [queued], tag: '1' }, [queued]);
  await w.change(actorIn(1), { hold: [next], tag: '1' }, [next]);
  await w.run(w.calls.configure(0, 100));
  const found = async (afterMs: number) => (await w.plan(0, { afterMs, limit: 64 })).hashes.sort();
  const hashes = (...more: { hash: string }[]) => [...old, ...more].map(({ hash }) => hash).sort();
  await found(5_000);
  assert.deepEqual(await found(5_000), hashes());

  const last = w.world.log.lastIndex(w.calls.ledShards()[0]!);
  await found(5_000);
  assert.equal(w.world.log.lastIndex(w.calls.ledShards()[0]!), last, 'a plan without changes writes nothing');

  await w.pass(5_000);
  await w.change(box, { hold: [next] });
  assert.deepEqual(await found(5_000), hashes(young));
  assert.deepEqual(await found(0), hashes(young, next));
  await w.run(w.calls.configure(0, 50));
  await found(0);
  assert.deepEqual(await found(0), hashes(young, next, small));
  await w.run(w.calls.configure(0, null));
  assert.deepEqual(await found(0), []);
});

void test("tiering: a read tries each shard's object, and clamps its range", async () => {
  const w = await TieringWorld.open();
  assert.equal(w.calls.read(body.hash, undefined), undefined);
  await w.tier(0, body, 'lost');
  await assert.rejects(w.calls.read(body.hash, undefined)!, { code: 'objectReaderMissing', transient: true });
  w.calls.readWith(async ({ location }, { offset, length }) => {
    if (location.name === 'lost') throw tryLater('objectMissing', 'The object is missing.');
    return new Uint8Array(length).fill(offset % 256);
  });
  await assert.rejects(w.calls.read(body.hash, undefined)!, { code: 'objectMissing' });
  await w.tier(1, body, 'intact');
  assert.deepEqual(await w.calls.read(body.hash, { offset: 998, length: 50 }), Uint8Array.of(230, 230));
});

void test('tiering: a clock that is ahead neither shortens nor extends the grace period', async () => {
  const w = await TieringWorld.open();
  const { clock } = w.world;
  let jumpMs = 0;
  const range = () => ({ nowMs: clock.nowMs(), earliestMs: clock.nowMs() - jumpMs, latestMs: clock.nowMs() });
  Object.assign(clock, { range });
  const deletions = async () => (await w.plan(0, { graceMs: 5_000 })).deletions;
  for (const [name, byMs] of [
    ['a', 1e10],
    ['b', -1e10],
  ] as const) {
    await w.tier(0, bodyOf(name), name);
    await w.change(box, { release: [bodyOf(name)] });
    await deletions();
    clock.jump(byMs);
    jumpMs += byMs;
    assert.deepEqual(await deletions(), []);
  }
  await w.pass(5_001);
  assert.deepEqual(await deletions(), ['a', 'b']);
});

void test('tiering: a deferred body lets others pass, and stays in the queue', async () => {
  const w = await TieringWorld.open();
  const other = bodyOf('other');
  await w.run(w.calls.configure(0, 100));
  await w.change(box, { hold: [body, other] }, [body, other]);
  w.calls.deferWith((_shard, { hash }) => hash === body.hash);
  assert.deepEqual((await w.plan(0)).hashes, [other.hash]);
  w.calls.deferWith(() => false);
  assert.deepEqual((await w.plan(0)).hashes.sort(), [body.hash, other.hash].sort());
});
