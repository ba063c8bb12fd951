import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ActorSearch, searchActors } from '../../../runtime/actor/actor-search.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { type KeyPart, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';

const row = (shard: number, actor: string, key: readonly KeyPart[], value: unknown) => ({
  key: rowKey([keyspace.state, shard, 'kind', actor, ...key]),
  value: encodeRow(1, value),
});

const search = (store: MemoryStore, options: Partial<ActorSearch>): Promise<string[]> =>
  searchActors(store, 2, { kind: 'kind', row: 'm', texts: [['x']], limit: 10_000, ...options }, () =>
    Promise.resolve(),
  );

void test('a search takes its texts literally, needs one of each list, and includes corrupt rows', async () => {
  const store = new MemoryStore();
  await store.write([
    row(0, 'both', ['m'], { field: ['jörg+a@x.example'] }),
    row(0, 'one', ['m'], { other: ['jörg+a@x.example'] }),
    row(0, 'similar', ['m'], { field: ['jörgga@x-example'] }),
    row(0, 'elsewhere', ['n'], { field: ['jörg+a@x.example'] }),
    { ...row(1, 'corrupt', ['m'], null), value: new Uint8Array(9) },
  ]);
  const texts = [['field'], ['(', 'jörg+a@x.example']];
  assert.deepEqual(await search(store, { texts }), ['both', 'corrupt']);
  assert.deepEqual(await search(store, { texts, shards: new Set([0]) }), ['both']);
  assert.deepEqual(await search(store, { texts, limit: 1 }), ['both']);
});

void test('a search misses no actor at the end of a page, and skips the other rows of a large actor', async (t) => {
  const store = new MemoryStore();
  const actors = Array.from({ length: 900 }, (_, index) => `a${1000 + index}`);
  const sorts = [['m'], ['a', 'm'], ['a', 'b', 'm', 'z']];
  await store.write(actors.flatMap((actor, index) => sorts[index % 3]!.map((key) => row(0, actor, [key], 'x'))));
  const many = Array.from({ length: 4_000 }, (_, index) => row(1, 'large', [index % 2 === 0 ? 'a' : 'z', index], 'x'));
  await store.write([...many, row(1, 'large', ['m'], 'x'), row(1, 'last', ['m'], 'x')]);
  assert.deepEqual(await search(store, {}), [...actors, 'large', 'last']);
  const reads = t.mock.method(store, 'range').mock;
  await search(store, { shards: new Set([1]) });
  assert.equal(reads.callCount(), 3);
});
