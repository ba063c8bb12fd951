import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { nodeId } from '../../../runtime/base/ids.ts';
import { systemRandom as random } from '../../../runtime/base/random.ts';
import { CoreCloser } from '../../../runtime/node/core-closer.ts';
import { openDataDirectory } from '../../../runtime/store/data-directory.ts';
import { keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { openNodeStore } from '../../../runtime/store/node-store.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

const row = (name: string) => ({ key: rowKey([keyspace.meta, name]), value: Buffer.from(name) });

void test('after a fatal error the store acknowledges no write and makes no checkpoint', async (t) => {
  const clock = new FakeClock();
  const create = () => ({ clusterId: 'cluster', nodeId: nodeId('n1'), shardCount: 1 });
  const directory = openDataDirectory({ path: tempDir(t), clock, create });
  atEnd(t, () => directory.close());
  const reported: unknown[] = [];
  const closer = new CoreCloser({ clock, fatal: (error) => void reported.push(error) });
  const open = () => openNodeStore(directory, { clock, random, fatal: closer.fatal });
  const { tree } = closer.addStore(await open());
  await tree.write([row('acknowledged')]);
  const before = readFileSync(directory.storePath);

  const writes = [tree.write([row('in flight')]), tree.write([row('waiting')])];
  closer.fatal('first');
  closer.fatal('second');
  writes.push(tree.write([row('late')]), tree.writeApart([row('late')]));
  await Promise.all(writes.map((write) => assert.rejects(write, { code: 'storeFailed' })));
  await closer.close();
  assert.deepEqual(reported, ['first']);
  assert.ok(before.equals(readFileSync(directory.storePath)));

  const { tree: reopened } = await open();
  atEnd(t, () => reopened.close());
  assert.deepEqual(
    ['acknowledged', 'waiting', 'late'].filter((name) => reopened.has(row(name).key)),
    ['acknowledged'],
  );
});
