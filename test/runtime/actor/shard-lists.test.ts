/** Lists that are read of some shards only, where other nodes tell of the others: actors, events, dead letters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorKeys } from '../../../runtime/actor/actor-keys.ts';
import { deadLetterEntry, describeDeadLetters, listDeadLetters } from '../../../runtime/actor/dead-letters.ts';
import { eventsOf, findSubjects, manyEventsOf } from '../../../runtime/actor/history.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { shardId, timeOrderedId } from '../../../runtime/base/ids.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';

const shardCount = 8;
const shards = new Set([1, 4, 6]);
const noPause = () => Promise.resolve();
const goOn = () => Promise.resolve(true);

void test('actors of other shards are not listed, and pages go on where they ended', async () => {
  const store = new MemoryStore();
  const keys = Array.from({ length: 60 }, (_, i) => `d${String(i).padStart(2, '0')}.example`);
  const rowOf = (key: string) => rowKey([keyspace.state, shardOf('queue', key, shardCount), 'queue', key, 'q']);
  await store.write(keys.map((key) => ({ key: rowOf(key), value: new Uint8Array(1) })));
  const expected = keys.filter((key) => shards.has(shardOf('queue', key, shardCount)));
  const listed: string[] = [];
  for (let after: string | null = null; ; after = listed.at(-1) as string) {
    const page = await actorKeys(store, shardCount, { kind: 'queue', after, limit: 5, shards }, noPause);
    listed.push(...page);
    if (page.length < 5) break;
  }
  assert.deepEqual(listed, expected);
  const none = { kind: 'queue', after: null, limit: 5, shards: new Set<number>() };
  assert.deepEqual(await actorKeys(store, shardCount, none, noPause), []);
});

void test('events of other shards are neither told nor found', async () => {
  const store = new MemoryStore();
  await store.write(
    Array.from({ length: shardCount }, (_, shard) => {
      const events = [{ kind: 'accepted', detail: { messageId: 'id' } }];
      const value = { atMs: 100 - shard, actor: 'mailbox', key: 'm', events };
      return { key: rowKey([keyspace.event, shard, `s${shard % 4}`, 7]), value: encodeRow(1, value) };
    }),
  );
  const lines = ['s0', 's1', 's2'].flatMap((subject) => eventsOf(store, shardCount, subject, shards));
  assert.deepEqual(
    lines.map(({ shard }) => shard),
    [4, 1, 6],
  );
  assert.equal(eventsOf(store, shardCount, 's0').length, 2);
  const search = { field: 'messageId', value: 'id', limit: 10, nowMs: 1_800_000_000_000 };
  assert.deepEqual(await findSubjects(store, shardCount, { ...search, shards: new Set([1, 5]) }, goOn), ['s1']);
  assert.equal((await findSubjects(store, shardCount, search, goOn)).length, 4);
});

void test('of very many events an answer has a bounded part, says so, and can select any of them', async () => {
  const store = new MemoryStore();
  await store.write(
    Array.from({ length: 1_200 }, (_, index) => {
      const detail = index === 1_199 ? {} : { via: `M${index}.`, text: 'x'.repeat(8_000) };
      const value = { atMs: index, actor: 'a', key: 'k', events: [{ kind: 'sent', detail }] };
      return { key: rowKey([keyspace.event, 1, 's', index]), value: encodeRow(1, value) };
    }),
  );
  const read = (...texts: string[]) =>
    manyEventsOf(store, shardCount, { subject: 's', bulk: { fields: ['via'], texts } }, noPause);
  const all = await read();
  assert.deepEqual([all.length < 1_000, all.at(-2)?.kind, all.at(-1)?.atMs], [true, 'truncated', 1_199]);
  assert.deepEqual(
    (await read('m1150.')).map(({ atMs }) => atMs),
    [1_150, 1_199],
  );
});

void test('a search for a Message-ID reads the latest days first, and ends soon after it has found some', async () => {
  const store = new MemoryStore();
  const [nowMs, hours] = [1_800_000_000_000, 30 * 24];
  const subjectAt = (hour: number): string => timeOrderedId(nowMs - hour * 3_600_000 - 1, systemRandom);
  const subjects = Array.from({ length: hours }, (_, hour) => subjectAt(hour));
  await store.write(
    subjects.flatMap((subject, hour) =>
      Array.from({ length: shardCount }, (_, shard) => {
        // A mail to two spools, its resend on the day after, and others.
        const messageId = [100, 110].includes(hour) && shard > 5 ? 'sought' : hour === 500 ? 'old' : 'other';
        const value = { atMs: 0, actor: 'mailbox', key: 'm', events: [{ kind: 'accepted', detail: { messageId } }] };
        return { key: rowKey([keyspace.event, shard, subject, 7]), value: encodeRow(1, value) };
      }),
    ),
  );
  let read = 0;
  const range = store.range.bind(store);
  store.range = (options) => {
    const rows = range(options);
    read += rows.length;
    return rows;
  };
  const find = (value: string, wait = goOn) =>
    findSubjects(store, shardCount, { field: 'messageId', value, limit: 20, nowMs }, wait);
  assert.deepEqual((await find('sought')).sort(), [subjects[110], subjects[100]]);
  assert.equal(read, 6 * 24 * shardCount, 'five days, and the one before');
  assert.deepEqual(await find('old'), [subjects[500]]);
  read = 0;
  assert.deepEqual(await find('absent'), []);
  assert.equal(read, hours * shardCount);
  // Who asked has gone.
  read = 0;
  await assert.rejects(
    find('absent', () => Promise.resolve(false)),
    { code: 'searchUnfinished' },
  );
  assert.ok(read < 600, `${read} were read for nobody`);
});

void test('dead letters of other shards are not listed, and do not count against the limit', async () => {
  const store = new MemoryStore();
  const notice = { kind: 'mailbox', key: 'm', notice: { kind: 'deliver' }, bodies: [], trace: 't' };
  const error = { code: 'no', transient: false, text: 'no' };
  for (let shard = 0; shard < shardCount; shard++) {
    for (const index of [3, 5])
      await store.write(deadLetterEntry(shardId(shard), index, { entryMs: 1, nowMs: 1 }, notice, error).rows);
  }
  const placesOf = (limit: number, of?: ReadonlySet<number>) =>
    listDeadLetters(store, limit, of).map(({ shard, index }) => `${shard}.${index}`);
  assert.deepEqual(placesOf(100, shards), ['1.3', '1.5', '4.3', '4.5', '6.3', '6.5']);
  assert.deepEqual(placesOf(3, new Set([6, 1])), ['1.3', '1.5', '6.3']);
  assert.deepEqual(placesOf(3), ['0.3', '0.5', '1.3']);
});

void test('an operator is told to whom dead letters were and why they failed, not the megabytes in them', async () => {
  const store = new MemoryStore();
  const notice = { kind: 'deliver', prefix: 'x'.repeat(100_000) };
  const error = { code: 'no', transient: false, text: 'no' };
  for (let index = 0; index < 40; index++) {
    const told = { kind: 'mailbox', key: 'm', notice, bodies: [{ hash: 'a', sizeBytes: 1 }], trace: 't' };
    await store.write(deadLetterEntry(shardId(3), index, { entryMs: 1, nowMs: 1 }, told, error).rows);
  }
  const all = describeDeadLetters(store, 1_000, new Set([1, 3]));
  assert.equal(all.length, 40);
  const to = { kind: 'mailbox', key: 'm', notice: { kind: 'deliver' } };
  assert.deepEqual(all[39], { shard: 3, index: 39, atMs: 1, error, notice: to });
});
