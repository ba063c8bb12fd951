import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spaceProblemsAt } from '../../../runtime/node/space-watch.ts';

void test('only a node in a cluster is told of replication and of a rebuild', () => {
  for (const limit of ['disk', 'map'] as const) {
    assert.doesNotMatch(JSON.stringify(spaceProblemsAt(limit, true)), /replica|rebuild/);
    assert.match(spaceProblemsAt(limit, false).full.fix, /ringpost rebuild/);
  }
});
