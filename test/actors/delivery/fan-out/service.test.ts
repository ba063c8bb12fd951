/** The fan-out service without its thread. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FanOutService } from '../../../../actors/delivery/fan-out/service.ts';
import { minuteMs } from '../../../../runtime/base/durations.ts';
import { Supervisor } from '../../../../runtime/threads/supervisor.ts';
import { nextTurn, silentLog } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

void test('the thread runs only while there are posts, and one without progress causes a warning', async (t) => {
  const start = t.mock.method(Supervisor.prototype, 'start', async () => undefined).mock;
  const stop = t.mock.method(Supervisor.prototype, 'stop', async () => undefined).mock;
  const clock = new FakeClock();
  const config = { dnsServers: [], logLevel: 'error', ownOrigin: '' };
  const service = new FanOutService({ clock, config, log: silentLog as never });
  let announce = (_key: string): void => undefined;
  let runs = [{ runId: 'r1', mailId: 'm1', version: 0 }];
  const target = { subscribe: (_: string, listener: typeof announce) => void (announce = listener) };
  service.start({ query: async () => runs } as never, target as never);
  const pass = async (minutes: number, each = (): void => undefined) => {
    for (let halves = 0; halves < 2 * minutes; halves++) {
      each();
      clock.advance(minuteMs / 2);
      await nextTurn();
    }
    return [start.callCount(), stop.callCount(), service.warnings().map(({ code }) => code)];
  };
  assert.deepEqual(await pass(1), [0, 0, []]);
  assert.deepEqual(await pass(11, () => announce(String(runs[0]!.version++ % 16))), [1, 0, []]);
  assert.deepEqual(await pass(11, () => announce('0')), [1, 0, ['postStuck']]);
  runs = [];
  assert.deepEqual(await pass(2), [1, 1, []]);
});
