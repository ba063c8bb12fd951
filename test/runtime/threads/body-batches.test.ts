import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { systemClock as clock } from '../../../runtime/base/clock.ts';
import { errorData } from '../../../runtime/base/errors.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { coreTarget } from '../../../runtime/node/core-target.ts';
import { runtimeMetrics } from '../../../runtime/node/metrics.ts';
import { NodeCounts } from '../../../runtime/observe/metric-table.ts';
import { bodyKey, bodyOps } from '../../../runtime/store/body-rows.ts';
import { CoreClient } from '../../../runtime/threads/core-client.ts';
import { CoreServer } from '../../../runtime/threads/core-server.ts';
import { openEmptyCore } from '../node/empty-core.ts';
import { directoryOf } from '../store/temporary-directory.ts';

void test('small reads share calls, and a missing or corrupt body fails alone', async (t) => {
  const core = await openEmptyCore(directoryOf(t), assert.ifError);
  const bodies = Array.from({ length: 64 }, (_, at) => randomBytes(at * 50));
  await core.framed.write(bodies.flatMap((bytes, at) => (at === 3 ? [] : bodyOps(`h${at}`, at + 1, bytes))));
  await core.framed.write([{ key: bodyKey(41, 0), value: randomBytes(2_000) }]);

  const parts = { topics: new Map(), inspections: new Map(), counts: new NodeCounts(runtimeMetrics) };
  const target = coreTarget({ core, clock, ...parts, unknownMetric: () => undefined });
  const calls = [t.mock.method(target, 'inspect').mock, t.mock.method(target, 'readBody').mock];
  const { port1, port2 } = new MessageChannel();
  const server = new CoreServer({ port: port1, target, clock, peer: 'w', onBug: assert.ifError });
  const client = new CoreClient({ port: port2, clock, random: systemRandom, shardCount: 16 });

  const results = await Promise.all(
    bodies.map((_, at) =>
      client.readBody(`h${at}`, { offset: at, length: 1_000 }, at < 32 ? 'ann' : 'background').then(
        (bytes) => Buffer.from(bytes).toString('hex'),
        (error: unknown) => errorData(error).code,
      ),
    ),
  );
  client.close();
  server.close();
  await core.close();

  const expected = bodies.map((bytes, at) => bytes.toString('hex', at, at + 1_000));
  assert.deepEqual(results, expected.with(3, 'bodyMissing').with(40, 'bodyDamaged'));
  assert.deepEqual(
    calls.map((each) => each.callCount()),
    [2, 2],
  );
});
