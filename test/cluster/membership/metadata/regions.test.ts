/** Which values of `copies.leaderRegion` and `copies.durability` the cluster map accepts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMap } from '../../../../cluster/membership/metadata/protocol.ts';
import { withPolicy } from '../../../../cluster/membership/metadata/regions.ts';
import { inRegions, mapOf } from '../../placement/maps.ts';

const mapIn = (nodes: string): ClusterMap => mapOf({ nodes: inRegions(nodes) });
const regions = { durability: 'regions' } as const;

void test('durability regions needs labelled nodes that store mail in two regions, on an upgraded cluster', () => {
  assert.equal(withPolicy(mapIn('a1 b1 w!'), regions)?.durability, 'regions');
  assert.throws(() => withPolicy(mapIn('a1 a2 w!'), regions), { code: 'tooFewRegions' });
  assert.throws(() => withPolicy(mapIn('a1 b1 u1'), regions), { code: 'unlabelledNodes' });
  assert.throws(() => withPolicy({ ...mapIn('a1 b1'), features: [] }, regions), { code: 'featureOff' });
});

void test('the leader region must store mail', () => {
  assert.equal(withPolicy(mapIn('a1 b1 w!'), { leaderRegion: 'b' })?.leaderRegion, 'b');
  for (const leaderRegion of ['w', 'c']) {
    assert.throws(() => withPolicy(mapIn('a1 b1 w!'), { leaderRegion }), { code: 'noSuchRegion' });
  }
});

void test('each default can be set again after the nodes of the other setting are gone', () => {
  const left = mapIn('a1');
  const map = { ...left, ...regions, leaderRegion: 'b' };
  assert.deepEqual(withPolicy(map, { durability: 'majority' }), { ...left, leaderRegion: 'b' });
  assert.deepEqual(withPolicy(map, { leaderRegion: '' }), { ...left, ...regions });
});
