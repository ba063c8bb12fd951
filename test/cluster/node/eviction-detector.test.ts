/** When a node stops because the others want nothing of it any more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EvictionDetector } from '../../../cluster/node/eviction-detector.ts';
import type { PeerRefusal } from '../../../cluster/mesh/refusal-log.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { mapOf, type NodeWords } from '../placement/maps.ts';

/** @param map null: not read yet @returns why n1 stops, after these refusals: `who code`, with `us` behind it where n1 refused */
function stops(map: readonly (string | NodeWords)[] | null, ...refusals: readonly string[]): string | null {
  let why: string | null = null;
  const linked = new Set();
  const disowning = new EvictionDetector({
    self: nodeId('n1'),
    map: () => (map === null ? null : mapOf({ nodes: map })),
    remembered: () => ['n1', 'n2', 'n3'].map((id) => ({ id: nodeId(id), address: '' })),
    isAccepted: () => refusals.includes('accepted'),
    isLinked: (peer) => linked.has(peer),
    isCopy: () => (why = 'copy'),
    turnedAway: () => false,
    fatal: ({ code }) => (why = code),
  });
  for (const refusal of refusals) {
    const [of = '', code = '', by = 'them'] = refusal.split(' ');
    if (code === 'linked') linked.add(of);
    else disowning.refused({ of, code, by: by as PeerRefusal['by'], text: 'said', atMs: 0, times: 1 });
  }
  return why;
}

const gone = (id: string): NodeWords => ({ id, state: 'removed' });

void test('half of the others are believed, and who was removed is none of them', () => {
  const five = ['n1', 'n2', 'n3', 'n4', 'n5'];
  assert.equal(stops(five, 'n2 diskOlder'), null);
  assert.equal(stops(five, 'n2 diskOlder', 'n2 diskOlder'), null);
  assert.equal(stops(five, 'n2 diskOlder', 'n3 diskOlder'), 'diskOlder');
  const changed = ['n1', gone('a1'), gone('a2'), gone('a3'), 'n2', 'n3'];
  assert.equal(stops(changed, 'n2 nodeRemoved'), 'nodeRemoved');
  assert.equal(stops(null, 'n2 diskOlder'), 'diskOlder');
});

void test('a newer generation ends this node, unless it is that of a node that was removed before', () => {
  assert.equal(stops(['n1', 'n2', 'n3'], 'n3 otherGeneration us'), 'generationOver');
  assert.equal(stops(['n1', 'n2', 'n3'], 'n3 generationOver'), 'generationOver');
  assert.equal(stops(['n1', 'n2', 'n3'], 'n9 otherGeneration us'), 'generationOver', 'it joined there');
  assert.equal(stops(['n1', 'n2', gone('n3')], 'n3 generationOver'), null);
  assert.equal(stops(null, 'n2 otherGeneration us'), 'generationOver');
  assert.equal(stops(null, 'n4 otherGeneration us'), null, 'before the map is read only who was there counts');
});

void test('a node whose older disk a quorum has accepted stops only if most of the others reject it', () => {
  const three = ['n1', 'n2', 'n3'];
  assert.equal(stops(three, 'n2 diskOlder'), 'diskOlder');
  assert.equal(stops(three, 'accepted', 'n2 diskOlder'), null);
  assert.equal(stops(three, 'accepted', 'n2 diskOlder', 'n3 diskOlder'), 'diskOlder');
  assert.equal(stops(['n1'], 'accepted', 'n2 diskOlder'), 'diskOlder');
});

void test('a refusal under the name of a linked peer comes from its clone, and counts for nothing', () => {
  const map = ['n1', 'n2', 'n3'];
  assert.equal(stops(map, 'n2 nodeIsCopy'), 'copy');
  for (const code of ['nodeIsCopy', 'diskOlder', 'nodeRemoved', 'generationOver'])
    assert.equal(stops(map, 'n2 linked', `n2 ${code}`), null);
  assert.equal(stops(map, 'accepted', 'n2 diskOlder', 'n2 linked', 'n3 diskOlder'), null);
});
