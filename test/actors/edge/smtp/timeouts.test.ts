/** Clients that hold a session and do nothing with it; time is the test's. */
// Alone: it looks at the memory of its process.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAnswer, isReply } from '../../../../drill/harness/smtp-answers.ts';
import type { SmtpClient } from '../../../../drill/harness/smtp-client.ts';
import { SmtpWorld, type WorldOptions } from '../../../support/smtp-edge-world.ts';
import { loopTurns, until } from '../../../support/smtp-until.ts';

const minute = 60_000;
const idleMs = 5 * minute;
const tooSlow = '421 4.4.2 Timeout, closing the connection';

function story(title: string, tell: (world: SmtpWorld) => Promise<void>, options: WorldOptions = {}): void {
  void test(`patience: ${title}`, async () => {
    const world = await SmtpWorld.start(options);
    try {
      await tell(world);
    } finally {
      await world.stop();
    }
  });
}

async function assertCutOff(client: SmtpClient): Promise<void> {
  assert.equal(formatAnswer(await client.read()), tooSlow);
  await client.over();
}

story('silence is endured for five minutes', async (world) => {
  const greeted = await world.client();
  const silent = world.connect();
  await silent.read();
  world.clock.advance(idleMs - 6000);
  assert.ok(isReply(await greeted.ask('NOOP'), 250));
  world.clock.advance(12_000);
  await assertCutOff(silent);
  assert.ok(isReply(await greeted.ask('NOOP'), 250));
  world.clock.advance(idleMs + 6000);
  await assertCutOff(greeted);
});

story(
  'under connection pressure idle sessions go after ten seconds, and a message in DATA stays',
  async (world) => {
    const [idle, sending] = [await world.client(), await world.inData()];
    world.clock.advance(30_000);
    assert.ok(isReply(await idle.ask('NOOP'), 250));
    const third = await world.client();
    world.clock.advance(15_000);
    await assertCutOff(idle);
    await assertCutOff(third);
    assert.ok(isReply(await sending.ask('.'), 250));
    await until(() => world.edge.stats().sessions === 1);
    world.clock.advance(minute);
    assert.ok(isReply(await sending.ask('NOOP'), 250));
  },
  { limits: { connectionsMax: 4, connectionsPerClientMax: 4 } },
);

story('a command that never ends is silence, however often a letter comes', async (world) => {
  const client = await world.client();
  for (let i = 0; i < 62; i++) {
    await client.writeAndDrain(Buffer.from('x'));
    world.clock.advance(5000);
  }
  await assertCutOff(client);
});

story('mail in drips is cut off, and its memory comes back', async (world) => {
  const client = await world.inData();
  for (let i = 0; i < 62; i++) {
    await client.writeAndDrain(Buffer.from('x\r\n'));
    await until(() => world.edge.stats().dataBytes > 3 * i || client.isOver);
    world.clock.advance(5000);
  }
  await assertCutOff(client);
  await until(() => world.edge.stats().sessions === 0);
  assert.equal(world.edge.stats().dataBytes, 0);
});

story('a slow line that keeps its rate is served for as long as it takes', async (world) => {
  const client = await world.inData();
  for (let i = 0; i < 130; i++) {
    await client.writeAndDrain(Buffer.from(`${'x'.repeat(598)}\r\n`));
    await until(() => world.edge.stats().dataBytes >= 600 * (i + 1));
    world.clock.advance(5000);
  }
  client.write('.\r\n');
  assert.ok(isReply(await client.read(), 250));
});

story('who waits for us is not hurried', async (world) => {
  let open = (): void => {};
  world.core.gate = new Promise((resolve) => {
    open = resolve;
  });
  const client = await world.inData();
  client.write('.\r\n');
  await until(() => world.core.calls.at(-1)?.startsWith('mailbox:') === true);
  world.clock.advance(2 * idleMs);
  open();
  assert.ok(isReply(await client.read(), 250));
});

story('a client that does not read its replies is not read from, and then cut off', async (world) => {
  const client = await world.client();
  client.freeze();
  // 15 MB of commands, 30 MB of replies: far more than the kernel's buffers hold.
  const taken = client.writeAndDrain(Buffer.from('HELP\r\n'.repeat(2_500_000)));
  let isTaken = false;
  void taken.then(() => {
    isTaken = true;
  });
  const before = process.memoryUsage().rss;
  await loopTurns(2000);
  assert.equal(isTaken, false);
  assert.ok(process.memoryUsage().rss - before < 50_000_000);
  world.clock.advance(idleMs + 6000);
  await until(() => world.edge.stats().sessions === 0);
});

story(
  'who talks before a delayed greeting is sent away',
  async (world) => {
    const hasty = world.connect();
    hasty.write('EHLO hasty.example\r\n');
    assert.equal(formatAnswer(await hasty.read()), '421 4.7.0 Protocol error: data sent before the greeting');
    const polite = world.connect();
    await until(() => world.edge.stats().sessionsTotal === 2);
    world.clock.advance(200);
    assert.ok(isReply(await polite.read(), 220));
    assert.ok(isReply(await polite.ask('EHLO polite.example'), 250));
  },
  { settings: { greetingDelayMs: 100 } },
);

const bounded = { limits: { messageBytesMax: 100_000, dataBytesMax: 200_000 } };

story(
  'one client that holds back its mails leaves room for the others',
  async (world) => {
    const hoarders = [await world.inData(), await world.inData(), await world.inData()];
    for (const client of hoarders) client.write('x'.repeat(60_000));
    assert.match(formatAnswer(await hoarders[2]!.ask('\r\n.')), /^452 4\.3\.1/);
    const other = await world.inData(await world.client({ localAddress: '127.0.0.2' }));
    other.write(`${'y'.repeat(70_000)}\r\n.\r\n`);
    assert.ok(isReply(await other.read(), 250));
  },
  bounded,
);

story(
  'when many clients hold all memory, those that bring the least for what they hold give way to who comes',
  async (world) => {
    const at = async (last: number): Promise<SmtpClient> =>
      await world.inData(await world.client({ localAddress: `127.0.0.${last}` }));
    const [stalled, slow, busy] = [await at(2), await at(3), await at(4)];
    stalled.write('x'.repeat(90_000));
    slow.write('x'.repeat(60_000));
    busy.write('x'.repeat(20_000));
    await until(() => world.edge.stats().dataBytes === 170_000);
    const early = await at(5);
    early.write(`${'y'.repeat(50_000)}\r\n.\r\n`);
    // Nobody can be called slow yet.
    assert.match(formatAnswer(await early.read()), /^452 4\.3\.1/);
    world.clock.advance(5000);
    slow.write('x'.repeat(1_000));
    busy.write('x'.repeat(10_000));
    await until(() => world.edge.stats().dataBytes === 181_000);
    world.clock.advance(5000);
    const honest = await world.client({ localAddress: '127.0.0.6' });
    assert.ok(isReply(await honest.ask('MAIL FROM:<sender@remote.example> SIZE=50000'), 250));
    assert.match(formatAnswer(await stalled.read()), /^421 4\.3\.1 .* arriving too slowly/);
    for (const client of [slow, busy]) {
      client.write('\r\n.\r\n');
      assert.ok(isReply(await client.read(), 250));
    }
  },
  bounded,
);
