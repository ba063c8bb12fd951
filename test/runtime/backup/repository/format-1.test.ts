/** `test/data/backup-format-1` was written by the first version of the format. Never regenerate it: every later version must read it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseKeyFile } from '../../../../runtime/backup/repository/key-file.ts';
import { directoryStore } from '../../../../runtime/objects/directory-store.ts';
import { Data, World } from './world.ts';

const folder = join(import.meta.dirname, '../../../data/backup-format-1');

for (const name of ['plain', 'encrypted']) {
  void test(`the ${name} target of format 1 can be read and continued`, async () => {
    const world = new World(name === 'plain' ? null : parseKeyFile(readFileSync(join(folder, 'test-key.txt')), 'key'));
    const stored = directoryStore(join(folder, name));
    for await (const object of stored.list('')) await world.store.put(object.name, (await stored.get(object.name))!);
    const [older, newer] = [Data.of(0, 6), Data.of(2, 8)];
    newer.addMessage(8, Buffer.alloc(600, 'a body in three blocks'));

    const ids = await world.ids();
    assert.equal(ids.length, 2);
    await world.assertRestores(ids[0]!, older);
    await world.assertRestores(ids[1]!, newer);
    assert.deepEqual(await world.check(), []);

    const packs = world.names('packs/');
    await world.backUp(newer);
    assert.deepEqual(world.names('packs/'), packs);
    assert.deepEqual((await world.prune()).removed, ids);
    await world.assertRestores(null, newer);
  });
}
