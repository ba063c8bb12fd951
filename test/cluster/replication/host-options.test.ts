import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsOf } from '../../../cluster/replication/host-options.ts';

void test('the retry and transfer timeouts of Raft follow the link timing, up to the suspicion timeout', () => {
  let link = { responseMs: 1, timeoutMs: 450 };
  const settings = settingsOf({ linkTiming: { responseMs: () => link.responseMs, timeoutMs: () => link.timeoutMs } });
  assert.deepEqual([settings.retryMs, settings.transferMsMax], [500, 3_000]);
  link = { responseMs: 900, timeoutMs: 12_000 };
  assert.deepEqual([settings.retryMs, settings.transferMsMax], [3_600, 7_200]);
  link = { responseMs: 900, timeoutMs: 2_000 };
  assert.deepEqual([settings.retryMs, settings.transferMsMax], [2_000, 4_000]);
});
