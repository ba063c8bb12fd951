/** The behaviour that every object store must have. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import type { ByteRange, ObjectInfo, ObjectStore } from '../../runtime/objects/object-store.ts';

export async function namesIn(store: ObjectStore, prefix = ''): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of store.list(prefix)) names.push(name);
  return names.sort();
}

export async function textAt(store: ObjectStore, name: string, range?: ByteRange): Promise<string | null> {
  const bytes = await store.get(name, range);
  return bytes === null ? null : Buffer.from(bytes).toString();
}

/** @param open returns an empty store */
export function objectStoreContract(kind: string, open: (t: TestContext) => ObjectStore | Promise<ObjectStore>): void {
  const check = (title: string, run: (store: ObjectStore) => Promise<void>): void =>
    void test(`${kind}: ${title}`, async (t) => await run(await open(t)));

  check('an object is created, replaced and deleted', async (store) => {
    equal(await store.get('a/b'), null);
    deepEqual(await namesIn(store), []);
    await store.delete('a/b');
    await store.put('a/b', Buffer.from('the first'));
    await store.put('a/b', Buffer.from('second'));
    equal(await textAt(store, 'a/b'), 'second');
    await store.delete('a/b');
    equal(await store.get('a/b'), null);
    deepEqual(await namesIn(store), []);
  });

  check('empty and large objects are stored exactly, and listed with size and time', async (store) => {
    const large = randomBytes(3_000_001).subarray(1);
    await store.put('empty', new Uint8Array());
    await store.put('large', large);
    equal(await textAt(store, 'empty'), '');
    ok(large.equals((await store.get('large'))!));
    const listed: ObjectInfo[] = [];
    for await (const info of store.list('')) listed.push(info);
    deepEqual(listed.map(({ name, sizeBytes }) => `${name} ${sizeBytes}`).sort(), ['empty 0', 'large 3000000']);
    ok(listed.every(({ modifiedMs }) => Math.abs(modifiedMs - Date.now()) < 3_600_000));
  });

  check('a range that passes the end returns fewer bytes', async (store) => {
    await store.put('digits', Buffer.from('0123456789'));
    await store.put('empty', new Uint8Array());
    const ranges = [
      [2, 3, '234'],
      [8, 5, '89'],
      [10, 1, ''],
      [50, 1, ''],
      [3, 0, ''],
    ] as const;
    for (const [offset, length, text] of ranges) equal(await textAt(store, 'digits', { offset, length }), text);
    equal(await textAt(store, 'empty', { offset: 0, length: 4 }), '');
    equal(await store.get('missing', { offset: 0, length: 4 }), null);
  });

  check('exactly one of several conditional writers wins', async (store) => {
    const writers = ['0', '1', '2', '3', '4', '5', '6', '7'];
    const results = await Promise.all(writers.map((text) => store.putIfAbsent('locks/one', Buffer.from(text))));
    const winners = writers.filter((_, index) => results[index]);
    deepEqual([await textAt(store, 'locks/one')], winners);
    equal(await store.putIfAbsent('locks/one', Buffer.from(winners[0]!)), false);
  });

  check('a listing matches a prefix, also inside a part of the name', async (store) => {
    const names = ['config', 'packs/ab/1', 'packs/ab/2', 'packs/ac/1', 'packs2/x', "x/a b+c&d=<é>'(1)%41"];
    for (const name of names) await store.put(name, Buffer.from(name));
    deepEqual(await namesIn(store), names);
    deepEqual(await namesIn(store, 'packs/'), names.slice(1, 4));
    deepEqual(await namesIn(store, 'packs/ab'), names.slice(1, 3));
    deepEqual(await namesIn(store, 'pack'), names.slice(1, 5));
    deepEqual(await namesIn(store, 'none/'), []);
    equal(await textAt(store, names[5]!), names[5]);
  });
}
