import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../runtime/base/clock.ts';
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { limits } from '../../../runtime/base/limits.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { type CoreOptions, type CoreParts, openCore } from '../../../runtime/node/core.ts';
import { openLoneCore } from '../../support/lone-log.ts';
import { directoryOf } from '../store/temporary-directory.ts';

void test('a core that cannot be opened leaves nothing open: the next process may take its directory at once', async (t) => {
  const told: string[] = [];
  const options = {
    dataPath: directoryOf(t),
    nodeId: nodeId('n1'),
    mayCreate: true,
    kinds: new Map(),
    clock: systemClock,
    random: systemRandom,
    limits,
    reports: { bug: () => undefined, turn: () => undefined, slow: () => undefined, noticeFailed: () => undefined },
    observe: () => undefined,
    fatal: (error: unknown) => void told.push(String(error)),
  };
  const failure = refused('meshListenFailed', 'no port');
  const parts: CoreParts[] = [];
  const writes = (): Promise<string> =>
    parts
      .at(-1)!
      .tree.write([{ key: 'a' as never, value: new Uint8Array(1) }])
      .then(
        () => 'written',
        (error: unknown) => (error as OperationError).code,
      );
  const failsWith = (openLog: CoreOptions['openLog']): Promise<void> =>
    assert.rejects(openCore({ ...options, openLog }), failure);

  await failsWith((given) => {
    parts.push(given);
    return Promise.reject(failure);
  });
  assert.equal(await writes(), 'storeClosed');

  await failsWith(async (given) => {
    parts.push(given);
    const cluster = await openLoneCore(given);
    const stop = async (): Promise<void> => {
      told.push('the cluster stops');
      await cluster.stop();
    };
    const connect = (): never => {
      throw failure;
    };
    return { ...cluster, connect, stop };
  });
  assert.deepEqual(told, ['the cluster stops']);
  assert.equal(await writes(), 'storeClosed');

  await (await openCore({ ...options, openLog: openLoneCore })).close();
  assert.deepEqual(told, ['the cluster stops']);
});
