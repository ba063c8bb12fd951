import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asPlaced, publicHostsOf } from '../../../../cluster/membership/metadata/duties.ts';
import type { ClusterMap, NodeRecord } from '../../../../cluster/membership/metadata/protocol.ts';
import { DesiredPlacement } from '../../../../cluster/placement/desired-placement.ts';
import { shardId } from '../../../../runtime/base/ids.ts';
import { mapOf } from '../../placement/maps.ts';

/** Nodes whose names begin with an e keep no mail, those with an s take none. */
function mapWith(...names: string[]): ClusterMap {
  const map = mapOf({ nodes: names.map((id) => ({ id })), shardCount: 16 });
  const duties = ({ id }: NodeRecord) => {
    return { keepsMail: !id.startsWith('e'), takesMail: !id.startsWith('s'), hostname: `${id}.example.org` };
  };
  return { ...map, nodes: map.nodes.map((node) => ({ ...node, duties: duties(node) })) };
}

void test('who keeps no mail gets no shard, and learns the map', () => {
  const map = mapWith('e1', 'n1', 'n2', 's1');
  const desired = new DesiredPlacement(asPlaced(map));
  for (let shard = 0; shard < 16; shard++) {
    assert.deepEqual([...desired.goal(shardId(shard)).voters].sort(), ['n1', 'n2', 's1']);
  }
  assert.deepEqual(desired.goal(desired.metadataShard).learners, ['e1']);
  assert.equal(map.nodes[0]?.state, 'member', 'only placement sees it so');
});

void test('where nobody is left that keeps mail, all do: it has to be somewhere', () => {
  const map = mapWith('e1', 'e2');
  assert.equal(asPlaced(map), map);
});

void test('a witness is nobody who keeps mail: beside it alone, those who keep none do', () => {
  const map = mapWith('e1', 'e2', 'w1');
  const nodes = map.nodes.map((node): NodeRecord => (node.id === 'w1' ? { ...node, role: 'witness' } : node));
  assert.deepEqual(asPlaced({ ...map, nodes }).nodes, nodes);
});

void test('the DNS is told of all that take mail, and of those that only send it', () => {
  const taking = (hostname: string, takesMail = true) => ({ hostname: `${hostname}.example.org`, takesMail });
  assert.deepEqual(publicHostsOf(mapWith('e1', 'n1', 's1')), [taking('e1'), taking('n1'), taking('s1', false)]);
  // It has said nothing yet.
  assert.deepEqual(publicHostsOf(mapOf({ nodes: [{ id: 'old' }] })), []);
});
