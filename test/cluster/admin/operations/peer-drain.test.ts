import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { clusterApi } from '../../../../cluster/admin/api.ts';
import { answeringDrain, askingDrain } from '../../../../cluster/admin/operations/peer-drain.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { nodeId } from '../../../../runtime/base/ids.ts';
import type { CoreTarget } from '../../../../runtime/threads/core-target.ts';

/** The order is given to n1. n2 is up, n3 is down, and n4 runs an older release. */
function cluster() {
  const taken: unknown[] = [];
  const peers = Object.entries({ n2: 'alive', n3: 'dead', n4: 'alive' }).map(([id, status]) => ({ id, status }));
  const core = (node: string) => {
    const inspect = async (topic: string, argument: any) => {
      if (topic === clusterApi.report.name) return { self: { id: node }, peers };
      if (topic !== clusterApi.orderMembers.name) throw refused('unknownTopic', topic);
      taken.push([node, argument.order.kind, argument.isPlan]);
      return { node };
    };
    return { inspect } as CoreTarget;
  };
  const target = askingDrain(core('n1'), {
    inspectAt: (node, topic, argument) =>
      (node === 'n4' ? core(node) : answeringDrain(core(node))).inspect(topic, argument),
  });
  const drain = (node: string, isDrained = true, isPlan = false) =>
    clusterApi.drainNode.call(target, { node: nodeId(node), isDrained, isPlan });
  return { taken, drain };
}

void describe('draining a node by its name', () => {
  void test('only the named node takes the order', async () => {
    const { taken, drain } = cluster();
    await drain('n2', true, true);
    await drain('n2');
    await drain('n1', false);
    assert.deepEqual(taken, [
      ['n2', 'drain', true],
      ['n2', 'drain', false],
      ['n1', 'undrain', false],
    ]);
  });

  void test('a node that is unknown, down or too old is an error, and nothing is drained', async () => {
    const { taken, drain } = cluster();
    await assert.rejects(drain('n9'), { code: 'noSuchNode' });
    await assert.rejects(drain('n3'), { code: 'drainNotReached', transient: true });
    await assert.rejects(drain('n4'), { code: 'drainUnsupported' });
    assert.deepEqual(taken, []);
  });
});
