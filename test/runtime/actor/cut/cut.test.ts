/** The cut on a single node, where the test decides when each entry commits. `test/sim/backup/` covers clusters. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRow } from '../../../../runtime/codec/row.ts';
import { cutActorsByShard, type CutCommand, leaseMs, pauseMsMax } from '../../../../runtime/actor/cut/protocol.ts';
import { endedCuts } from '../../../../runtime/actor/cut/recovery.ts';
import { shardId } from '../../../../runtime/base/ids.ts';
import { keyBytesMax } from '../../../../runtime/store/check-ops.ts';
import { joinKey, statePrefix } from '../../../../runtime/store/keys.ts';
import { MemoryDisk } from '../../../../runtime/store/memory-store.ts';
import { type Asked, shardCount } from '../../../support/engine-world.ts';
import { bodyOf, CutWorld, shardOfTable } from './cut-world.ts';

const names = (count: number, prefix = 'row'): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const puts = (all: readonly string[], value: unknown): [string, unknown][] => all.map((name) => [name, value]);
const rowOf = (actor: string, name: string) =>
  joinKey(statePrefix(shardId(shardOfTable(actor)), 'table', actor), [name]);

/** Sends one step of attempt 1 of cut "c" to the shards. */
function step(cut: CutWorld, kind: CutCommand['kind'], attempt = 1): Asked[] {
  const command = { kind, cutId: 'c', attempt };
  return cutActorsByShard(shardCount).map((actor) => cut.world.ask(actor.kind, actor.key, command));
}

const codesOf = (asked: readonly Asked[]): unknown[] => [
  ...new Set(asked.map(({ outcome }) => (outcome?.ok === false ? outcome.error.code : outcome?.ok))),
];

void test('a cut shows the rows and references of its mark while they change between pages', async () => {
  const cut = await CutWorld.open();
  const bodies = names(1_200, 'body').map(bodyOf);
  await cut.change('a', { put: puts(names(4_000), 'old'), hold: bodies });
  // One body with more references than a read takes at once, in all shards.
  for (const key of names(200, 'owner')) cut.start(key, { hold: [bodies[0]!] });
  await cut.world.settle();
  const expected = cut.liveRows();
  await cut.run(cut.source.begin('c'));
  await cut.change('a', { put: puts(names(700, 'new'), 1), delete: names(500), release: bodies.slice(0, 600) });
  await cut.change('a', { hold: [bodyOf('later')], put: puts(names(250), 'again') });
  let pages = 0;
  const rows = await cut.read('c', () => cut.change('a', { put: puts(names(4_000).slice(2_000), ++pages) }));
  assert.ok(pages > 0);
  assert.deepEqual(rows, expected);
});

void test('entries that are not committed at the mark, or right after it, fall on the correct side', async () => {
  const cut = await CutWorld.open();
  const reference = await CutWorld.open();
  const body = bodyOf('held just before the mark');
  for (const each of [cut, reference]) await each.change('a', { put: [['x', 0]] });
  await reference.change('a', { put: [['x', 1]], hold: [body] });
  step(cut, 'prepare');
  await cut.world.settle();
  for (const start of [
    () => cut.start('a', { put: [['x', 1]], hold: [body] }),
    () => step(cut, 'mark'),
    () => cut.start('a', { put: [['x', 2]], release: [body] }),
    () => cut.start('a', { put: [['x', 3]] }),
  ]) {
    start();
    await cut.world.turn();
  }
  await cut.world.settle();
  step(cut, 'resume');
  await cut.world.settle();
  assert.deepEqual(await cut.read('c'), reference.liveRows());
});

void test('a released body stays until its shard is released, and then nothing of the cut remains', async () => {
  const cut = await CutWorld.open();
  const body = bodyOf('deleted during the backup');
  const stored = async (): Promise<boolean> => {
    await cut.run(cut.world.log.reclaim());
    const [read] = await Array.fromAsync(cut.source.readBodies([body.hash]));
    return read!.bytes !== null;
  };
  await cut.change('a', { put: puts(names(900), 1), hold: [body] });
  await cut.run(cut.source.begin('c'));
  await cut.change('a', { delete: names(900), release: [body] });
  assert.equal(await stored(), true);
  await cut.run(cut.source.release('c', shardOfTable('a')));
  await cut.change('a', { put: puts(names(5, 'later'), 1) });
  await cut.advance(1_000);
  assert.equal(cut.leftovers(), 0);
  assert.equal(await stored(), false);
  await cut.source.renew('c');
  await assert.rejects(cut.source.readRows('c', shardOfTable('a'), 'rows', null), { code: 'cutLost' });
});

void test('large before-images are deleted a few at a time', async (t) => {
  const cut = await CutWorld.open();
  for (const name of names(20)) await cut.change('a', { put: [[name, new Uint8Array(600_000)]] });
  await cut.run(cut.source.begin('c'));
  await cut.change('a', { delete: names(20) });
  const append = t.mock.method(cut.world.log, 'append');
  await cut.run(cut.source.release('c', shardOfTable('a')));
  await cut.advance(1_000);
  assert.equal(cut.leftovers(), 0);
  assert.equal(Math.max(...append.mock.calls.map((call) => call.arguments[1].rows.length)), 8);
});

void test('a row whose key has the maximum length gets a before-image, and can end a page', async (t) => {
  const cut = await CutWorld.open();
  const room = keyBytesMax - rowOf('a', 'x').length + 1;
  const long = names(700, '').map((number) => number.padStart(room, 'k'));
  await cut.change('a', { put: puts([...long.slice(0, 600), 'j', 'l'], 'old') });
  const expected = cut.liveRows();
  await cut.run(cut.source.begin('c'));
  await cut.change('a', { put: puts([...long.slice(400), 'l'], 'new'), delete: long.slice(0, 100) });
  const range = t.mock.method(cut.world.store, 'range');
  assert.deepEqual(await cut.read('c'), expected);
  // LMDB rejects a longer end.
  assert.ok(range.mock.calls.every((call) => call.arguments[0].end.length <= keyBytesMax));
});

void test('before-images that exceed the entry limit follow in further entries', async () => {
  const cut = await CutWorld.open({ limits: { turnEntryBytesMax: 20_000 } });
  await cut.change('a', { put: puts(names(30), 'x'.repeat(3_000)) });
  const expected = cut.liveRows();
  await cut.run(cut.source.begin('c'));
  const shard = shardId(shardOfTable('a'));
  const before = cut.world.log.lastIndex(shard);
  await cut.change('a', { delete: names(30) });
  assert.ok(cut.world.log.lastIndex(shard) - before > 90_000 / 20_000);
  assert.deepEqual(await cut.read('c'), expected);
});

void test('a cut is not readable while before-images are outstanding, and ends if a crash loses them', async () => {
  const disk = new MemoryDisk();
  const cut = await CutWorld.open({ disk, limits: { turnEntryBytesMax: 20_000, groupCommitBytesMax: 100 } });
  const read = (from: CutWorld) => from.source.readRows('c', shardOfTable('a'), 'rows', null);
  await cut.change('a', { put: puts(names(30), 'x'.repeat(3_000)) });
  await cut.run(cut.source.begin('c'));
  const deletion = cut.start('a', { delete: names(30) });
  while (deletion.outcome === undefined) await cut.world.commit();
  await assert.rejects(read(cut), { code: 'cutBusy', transient: true });
  cut.world.tree.halt();
  await assert.rejects(read(await CutWorld.open({ disk })), { code: 'cutLost', transient: false });
});

void test('a cut continues after a restart', async () => {
  const disk = new MemoryDisk();
  const first = await CutWorld.open({ disk });
  await first.change('a', { put: puts(['x', 'y'], 0), hold: [bodyOf('one')] });
  const expected = first.liveRows();
  await first.run(first.source.begin('c'));
  await first.change('a', { put: [['x', 1]] });
  first.world.tree.halt();
  const second = await CutWorld.open({ disk });
  await second.change('a', { put: puts(['x', 'y'], 2), release: [bodyOf('one')] });
  await second.advance(500);
  assert.deepEqual(await second.read('c'), expected);
});

void test('a quorum recovery ends a cut', async () => {
  const disk = new MemoryDisk();
  const first = await CutWorld.open({ disk });
  await first.run(first.source.begin('c'));
  const { log, store, tree } = first.world;
  const shards = Array.from({ length: shardCount }, (_, shard) => shardId(shard));
  for (const [shard, rows] of endedCuts(store, shards)) {
    log.append(shard, { timeMs: log.lastTimeMs(shard) + 1, rows, holds: [], bodies: [] });
  }
  log.flush();
  await first.world.settle();
  tree.halt();
  const second = await CutWorld.open({ disk });
  await assert.rejects(second.read('c'), { code: 'cutLost', message: /recovery/ });
  await second.run(second.source.begin('next'));
});

void test('notices wait during the pause, and an abandoned attempt ends by itself', async () => {
  const cut = await CutWorld.open();
  step(cut, 'prepare');
  await cut.world.settle();
  await cut.change('a', { tell: 'b' });
  await cut.advance(pauseMsMax - 500, 500);
  assert.equal(cut.notices('b'), 0);
  await cut.advance(11_000, 500);
  assert.equal(cut.notices('b'), 1);
  assert.deepEqual(cut.world.bugs, []);
  // Neither a delayed duplicate nor the next step revives the attempt.
  const late = [...step(cut, 'prepare'), ...step(cut, 'mark')];
  await cut.world.settle();
  assert.deepEqual(codesOf(late), ['cutInterrupted']);
});

void test('a cut lasts while it is renewed, then expires and cleans up', async () => {
  const cut = await CutWorld.open();
  await cut.change('a', { hold: [bodyOf('one')] });
  await cut.run(cut.source.begin('c'));
  await cut.change('a', { put: [['x', 1]], release: [bodyOf('one')] });
  for (let i = 0; i < 3; i++) {
    await cut.advance(leaseMs / 2, 10_000);
    await cut.source.renew('c');
  }
  assert.equal(cut.leftovers(), 3);
  await cut.advance(leaseMs, 10_000);
  await cut.advance(500);
  assert.equal(cut.leftovers(), 0);
  await assert.rejects(cut.source.renew('c'), { code: 'cutLost', message: /did not renew/ });
  await cut.run(cut.source.begin('next'));
});

void test('one cut runs at a time; it can be begun again, or replaced', async () => {
  const cut = await CutWorld.open();
  await cut.change('a', { put: [['x', 0]] });
  const first = cut.liveRows();
  await cut.run(cut.source.begin('c'));
  await cut.change('a', { put: [['x', 1]] });
  await cut.run(cut.source.begin('c'));
  assert.deepEqual(await cut.read('c'), first);
  await cut.run(cut.source.release('c', 0));
  await assert.rejects(cut.run(cut.source.begin('d')), { code: 'cutInUse', transient: false });
  const second = cut.liveRows();
  await cut.run(cut.source.begin('d', 'c'));
  await cut.change('a', { put: [['x', 2]] });
  await cut.run(cut.source.end('c'));
  await cut.advance(500);
  assert.equal(cut.leftovers(), 1);
  assert.deepEqual(await cut.read('d'), second);
  await assert.rejects(cut.read('c'), { code: 'cutLost' });
});

void test('a full node can be backed up, but a deletion there ends the cut instead of waiting for it', async () => {
  let isFull = false;
  const cut = await CutWorld.open({ isStorageFull: () => isFull });
  await cut.change('a', { hold: [bodyOf('one')] });
  isFull = true;
  await cut.run(cut.source.begin('c'));
  assert.deepEqual(await cut.read('c'), cut.liveRows());
  await cut.change('a', { release: [bodyOf('one')] });
  assert.equal(cut.leftovers(), 0);
  await assert.rejects(cut.read('c'), { code: 'cutLost', message: /nearly full/ });
  await assert.rejects(cut.run(cut.source.release('c', shardOfTable('a'))), { code: 'cutLost' });
});

void test('a corrupt row without another replica is listed, and the other rows are read', async () => {
  const cut = await CutWorld.open();
  await cut.change('a', { put: puts(['x', 'y'], 0) });
  cut.world.store.apply([{ key: rowOf('a', 'x'), value: Buffer.from('not a row') }]);
  await cut.run(cut.source.begin('c'));
  const { rows, corrupt } = await cut.source.readRows('c', shardOfTable('a'), 'rows', null);
  assert.deepEqual([rows.map(({ key }) => key), corrupt], [[rowOf('a', 'y')], [rowOf('a', 'x')]]);
});

void test('a corrupt derived row is backed up as null, and not listed', async () => {
  const cut = await CutWorld.open();
  const key = rowOf('a', 'derived');
  cut.world.store.apply([{ key, value: Buffer.from('not a row') }]);
  await cut.run(cut.source.begin('c'));
  const { rows, corrupt } = await cut.source.readRows('c', shardOfTable('a'), 'rows', null);
  assert.deepEqual([rows, corrupt], [[{ key, value: encodeRow(1, null) }], []]);
});

void test('large rows are not read again for each page', async (t) => {
  const cut = await CutWorld.open();
  await cut.change('a', { put: names(60, 'large').map((name) => [name, Buffer.alloc(64 * 1024)]) });
  const expected = cut.liveRows();
  await cut.run(cut.source.begin('c'));
  const range = t.mock.method(cut.world.store, 'range');
  assert.deepEqual(await cut.read('c'), expected);
  const rowsRead = range.mock.calls.reduce((sum, { result }) => sum + result!.length, 0);
  assert.ok(rowsRead < 90, `${rowsRead} rows were read`);
});

void test('large rows that follow small ones are read a few at a time, and so are their before-images', async (t) => {
  const cut = await CutWorld.open();
  const large = names(60, 'large');
  await cut.change('a', { put: names(10, 'first').map((name) => [name, Buffer.alloc(1)]) });
  await cut.change('a', { put: large.map((name) => [name, Buffer.alloc(64 * 1024)]) });
  const expected = cut.liveRows();
  await cut.run(cut.source.begin('c'));
  const range = t.mock.method(cut.world.store, 'range');
  assert.deepEqual(await cut.read('c'), expected);
  await cut.change('a', { put: large.map((name) => [name, Buffer.alloc(1)]) });
  assert.deepEqual(await cut.read('c'), expected);
  const largeRead = range.mock.calls.map(({ result }) => result!.filter(({ value }) => value.length > 60_000).length);
  assert.ok(Math.max(...largeRead) <= 32, `${Math.max(...largeRead)} large rows were read at once`);
});

void test('the references of all shards cost one scan', async (t) => {
  const cut = await CutWorld.open();
  const bodies = names(4_000, 'body').map(bodyOf);
  for (let i = 0; i < 40; i++) await cut.change(`a${i}`, { hold: bodies.slice(100 * i, 100 * (i + 1)) });
  await cut.run(cut.source.begin('c'));
  const range = t.mock.method(cut.world.store, 'range');
  await cut.read('c');
  const rowsRead = range.mock.calls.reduce((sum, { result }) => sum + result!.length, 0);
  // Each body has a head and a reference. The scan reads both, and so does the page.
  assert.ok(rowsRead < 4.2 * bodies.length, `${rowsRead} rows were read`);
});
