import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commitMsFor } from '../../../../actors/edge/listener/commit-time.ts';

void test('a large mail has the time that a slow link between nodes needs, and the answer comes while the client waits', () => {
  assert.equal(commitMsFor(30_000, 10_000), 30_040);
  // 35 MiB at 10 Mbit/s, to the leader and on to a follower: 59 s.
  assert.ok(commitMsFor(30_000, 35 * 1024 ** 2) > 120_000);
  assert.equal(commitMsFor(30_000, 1024 ** 3), 240_000);
});
