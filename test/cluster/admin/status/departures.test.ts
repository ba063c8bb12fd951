import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Departures } from '../../../../cluster/admin/status/departures.ts';
import { sample } from '../cli/sample-report.ts';

void test('rejections of a node around its removal are expected; later ones and those of members are not', () => {
  const { nodes } = sample({ nodes: 'n1 n2 n3' }).map!;
  const map = { nodes: nodes.map((node) => (node.id === 'n3' ? { ...node, state: 'removed' as const } : node)) };
  const departures = new Departures();
  departures.mapChanged(map, 1_000_000);
  departures.mapChanged(map, 2_000_000);
  assert.deepEqual(
    [999_000, 1_005_000, 1_500_000].map((atMs) => departures.explains({ of: 'n3', atMs })),
    [true, true, false],
  );
  assert.equal(departures.explains({ of: 'n2', atMs: 1_005_000 }), false);
});
