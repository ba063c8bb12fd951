import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AccountFacts } from '../../../../actors/directory/account/protocol.ts';
import { SendLimiter } from '../../../../actors/delivery/routing/send-limiter.ts';
import { BenchCore, silentLog } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { sampleMail } from '../../../support/mail-samples.ts';
import { sendLimits as limitActors } from '../../../../actors/directory/send-limit/protocol.ts';

function limiter(sendLimits: AccountFacts['sendLimits']) {
  const core = new BenchCore();
  const limited = new SendLimiter(core, new FakeClock(), silentLog);
  const account = { accountId: 'a', address: 'ann@example.org', sendLimits } as AccountFacts;
  /** Sends one message, with a recipient for each name. With null, it has no Message-ID. */
  const send = (...names: (string | null)[]) => {
    const routed = names.map((name, at) => {
      const address = `${name ?? at}@far.example`;
      const remote = [{ address, normalised: address, domain: 'far.example' }];
      return { given: address, normalised: address, notify: null, orcpt: null, mailboxIds: [], remote };
    });
    const sample = sampleMail();
    const message = { ...sample, header: { ...sample.header, messageId: names.includes(null) ? null : 'm@x' } };
    return limited.chargeSubmission(
      account,
      { message, contentHash: 'h', dsn: { ret: null, envelopeId: null } },
      routed,
    );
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

void test('the bound of queued mail covers all queues, and lifts as soon as one shrinks', async () => {
  for (const half of [
    { count: 1_000_000, bytes: 1 },
    { count: 1, bytes: 50 * 1024 ** 3 },
  ]) {
    const { core, send } = limiter({});
    const report = (source: string, amount: typeof half) =>
      core.bench(limitActors.ref('a')).notify({ kind: 'waiting', place: 'queued', source, amount });
    for (const source of ['x.test', 'x.test', 'y.test']) report(source, half);
    // The first message only starts the reading of the totals.
    await send('a');
    await assert.rejects(send('b'), { code: 'sendLimitReached' });
    report('x.test', { count: 0, bytes: 0 });
    await send('b');
  }
});
