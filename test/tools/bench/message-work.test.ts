/** The counters of `message-work`, and bounds on what one node does for a message that nothing is batched with. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { benchAddresses } from '../../../bench/load/recipients.ts';
import { mustBeClean, spawnLoad } from '../../../bench/load/spawn.ts';
import { namedCalls, parsePerfStat } from '../../../bench/measure/system-calls.ts';
import { withThreadMessages } from '../../../bench/measure/thread-messages.ts';
import { messageWork, perMessage } from '../../../bench/scenarios/message-work.ts';
import { withServer } from '../../../bench/scenarios/servers.ts';
import { parseSettings } from '../../../bench/settings.ts';

const mails = 300;
/** Timers add a little on a slow machine. One more for every message exceeds the slack. */
const expected = { 'thread messages': 2, 'journal syncs': 1 } as const;
const slack = 0.75;

void test('a message that is sent alone costs two thread messages and one journal sync', async () => {
  const settings = parseSettings(['message-work'], () => messageWork.defaults);
  const counted = await withThreadMessages((read) =>
    withServer(settings, 'ringpost', 1, async ({ smtpPort: port, rootPids, nodes }) => {
      const totals = async (): Promise<Record<keyof typeof expected, number>> => {
        const { commits } = await nodes![0]!.counts();
        const { fromCore, fromWorkers } = await read(rootPids);
        return { 'thread messages': fromCore + fromWorkers, 'journal syncs': commits };
      };
      const before = await totals();
      mustBeClean('ringpost', await spawnLoad({ port, mails, sessions: 1, recipients: benchAddresses(1) }));
      return { before, after: await totals() };
    }),
  );
  for (const name of ['thread messages', 'journal syncs'] as const) {
    const count = (counted.after[name] - counted.before[name]) / mails;
    assert.ok(
      count >= expected[name] && count <= expected[name] + slack,
      `${name}: ${count.toFixed(2)} per message is not between ${expected[name]} and ${expected[name] + slack}. ` +
        'If the change is intended, update "expected" in test/tools/bench/message-work.test.ts.',
    );
  }
});

void test('the output of perf is parsed, and an event without a count is an error', () => {
  const lines = namedCalls.map((name, i) => `${i};;syscalls:sys_enter_${name};5;100.00;;`);
  const { all, byName } = parsePerfStat(['900;;raw_syscalls:sys_enter;5;100.00;;', ...lines].join('\n'));
  assert.deepEqual([all, byName['read'], byName['write'], byName['writev']], [900, 0, 1, 2]);
  const uncounted = ['<not supported>;;raw_syscalls:sys_enter;0;100.00;;', ...lines].join('\n');
  assert.throws(() => parsePerfStat(uncounted), /no count for raw_syscalls:sys_enter\nFix: install perf/);
});

void test('idle work is subtracted in proportion to the time', () => {
  const loaded = { seconds: 10, counts: { read: 700 } };
  assert.deepEqual(perMessage(loaded, { seconds: 2, counts: { read: 40 } }, 100), { read: 5 });
});
