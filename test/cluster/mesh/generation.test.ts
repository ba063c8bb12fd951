import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatGeneration, nextGeneration, ordinalOf } from '../../../cluster/mesh/generation.ts';
import { judgeHello } from '../../../cluster/mesh/hello.ts';
import { nodeId } from '../../../runtime/base/ids.ts';

const drawing = (...bytes: readonly number[]) => ({ bytes: () => Uint8Array.from(bytes) });

void test('two nodes that were promoted on both sides of a cut: one of them gives way, and the other goes on', () => {
  const [a, b] = [nextGeneration(1, drawing(0xff, 0, 0, 1)), nextGeneration(1, drawing(0x0f, 0x3a, 0x77, 0xc1))];
  const hello = (generation: number, name: string) => ({
    protocol: [1, 1] as const,
    features: [],
    clusterId: 'c1',
    generation,
    node: nodeId(name),
    incarnation: 3,
    marks: [],
    address: '',
    version: '0',
    linkId: 'l',
    lane: 'control' as const,
  });
  const judged = (own: ReturnType<typeof hello>, other: ReturnType<typeof hello>) =>
    judgeHello(own, other, { certificateName: other.node, record: null, seen: null });
  const [one, two] = [hello(a, 'n1'), hello(b, 'n2')];
  assert.equal(judged(one, two)?.code, 'generationOver');
  assert.equal(judged(two, one)?.code, 'otherGeneration');
  assert.match(judged(two, one)!.text, /^n1 .* 2-ff000001\b.* 2-0f3a77c1\b/);
});

void test('a generation is later than all before, also those of versions that counted 1, 2, 3', () => {
  const lowest = drawing(0, 0, 0, 0);
  const highest = drawing(0xff, 0xff, 0xff, 0xff);
  assert.ok(nextGeneration(nextGeneration(1, highest), lowest) > nextGeneration(1, highest));
  assert.ok(nextGeneration(3, lowest) > 3);
  assert.deepEqual([1, 3, nextGeneration(3, highest)].map(ordinalOf), [1, 3, 4]);
  assert.deepEqual([1, nextGeneration(1, lowest)].map(formatGeneration), ['1', '2-00000000']);
});
