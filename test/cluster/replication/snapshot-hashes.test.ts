/** Until a snapshot ends, a replica's state hash is provisional, and must not be compared with the leader's. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HostedGroup } from '../../../cluster/replication/hosted-group.ts';
import { StateHashes } from '../../../cluster/replication/log/state-hashes.ts';
import type { MessageSender } from '../../../cluster/replication/wire/message-sender.ts';
import { nodeId } from '../../../runtime/base/ids.ts';

/** Applies entry 1024 on a follower, completes any snapshot, and counts the answers to a late request for that hash. */
function answersAfter(installing: object | null): number {
  let answers = 0;
  const outgoing: Partial<MessageSender> = { send: () => void answers++ };
  const hashes = new StateHashes(outgoing as MessageSender, () => assert.fail('only a leader compares'));
  const state = { shard: 0, applied: { index: 1_024, hash: 7 }, raft: { role: 'follower' }, mark: { installing } };
  const group = state as unknown as HostedGroup;
  hashes.applied(group);
  state.mark.installing = null;
  hashes.received(group, nodeId('n1'), 1_024, 8);
  return answers;
}

void test('state hashes: a late request is not answered with a hash from during a snapshot', () => {
  assert.equal(answersAfter(null), 1);
  assert.equal(answersAfter({}), 0);
});
