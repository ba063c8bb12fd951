import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AccountFacts } from '../../../../actors/directory/account/protocol.ts';
import { SendLimiter } from '../../../../actors/delivery/routing/send-limiter.ts';
import { BenchCore, silentLog } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

function limiter(sendLimits: AccountFacts['sendLimits']) {
  const core = new BenchCore();
  const limited = new SendLimiter(core, new FakeClock(), silentLog);
  const account = { accountId: 'a', address: 'ann@example.org', sendLimits } as AccountFacts;
  /** Sends one message, with a recipient for each fingerprint. */
  const send = (...fingerprints: (string | null)[]) => {
    const recipient = { address: 'x@far.example', notify: null, orcpt: null };
    const recipients = fingerprints.map((fingerprint) => ({ ...recipient, fingerprint }));
    return limited.charge(account, [{ domain: 'far.example', recipients }]);
  };
  return { core, send };
}

void test('a message above a limit is refused permanently, and one that would exceed it is deferred', async () => {
  const { send } = limiter({ hour: 2 });
  await assert.rejects(send('a', 'b', 'c'), { code: 'aboveSendLimit' });
  await send('a', 'b');
  await assert.rejects(send('c'), { code: 'sendLimitReached' });
});

void test('only the same message to the same recipients is a retry', async () => {
  const { send } = limiter({ day: 4 });
  await send('a', 'b');
  await send(null, null);
  await send('b', 'a');
  await assert.rejects(send('a', 'c'), { code: 'sendLimitReached' });
  await assert.rejects(send(null, null), { code: 'sendLimitReached' });
});

void test('an unavailable count defers the mail of limited accounts only', async () => {
  const [limited, free] = [limiter({ hour: 2 }), limiter({})];
  for (const { core, send } of [limited, free]) {
    await send('a');
    core.isDown = true;
  }
  await assert.rejects(limited.send('b'), { code: 'noLeader' });
  await free.send('b');
});
