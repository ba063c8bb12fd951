/** What becomes of a mail, by what the remote server does. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { classifyReply } from '../../../../actors/mail/bounce/classify-reply.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import type { RemoteVerb } from '../../../support/courier-remote.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { until } from '../../../support/smtp-until.ts';

void test('a mail goes out as it is: prefix, body, dots doubled', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  const prefix = Buffer.from('Received: by here.example\r\n');
  const job = core.mail('there.example', { to: 'bob@there.example', prefix, text: 'Subject: x\r\n\r\n.dot\r\nend' });
  await until(() => core.attemptOf(job) !== undefined);
  assert.deepEqual(core.attemptOf(job)?.recipients, [
    { address: 'bob@there.example', outcome: 'delivered', code: 250, enhanced: '2.0.0', text: 'taken' },
  ]);
  const { wire, from } = server.mails[0]!;
  assert.equal(wire.toString(), 'Received: by here.example\r\nSubject: x\r\n\r\n..dot\r\nend\r\n');
  assert.equal(from, 'MAIL FROM:<ann@here.example> SIZE=50');
  const { mx, ip, tls } = core.attemptOf(job)!;
  assert.deepEqual(
    { mx, ip, tls },
    { mx: 'mx2.there.example', ip: '127.0.1.1', tls: { policy: 'opportunistic', outcome: 'none' } },
  );
});

void test('many mails go over one connection, with RSET after an error, and QUIT', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example', { RCPT: ['250 ok', '550 5.1.1 who?', '250 ok'] });
  const jobs = ['a', 'b', 'c', 'd'].map((name) => core.mail('there.example', { to: `${name}@there.example` }));
  await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
  assert.deepEqual(
    jobs.map((job) => core.resultOf(job)?.outcome),
    ['delivered', 'failed', 'delivered', 'delivered'],
  );
  await until(() => server.lines.includes('QUIT'));
  assert.equal(server.connections, 1);
  assert.equal(server.lines.filter((line) => line === 'RSET').length, 1);
  // In groups, not one by one.
  assert.ok(core.commands.filter(({ command }) => command.kind === 'finish').length <= 2);
});

void test('a test cluster names no recipient to a server unless all of the message are listed', async (t) => {
  const { core, remote } = await courierWorld(t, { onlyTo: ['tess@there.example'] });
  const server = await remote('there.example');
  const recipients = [
    'Tess@there.example',
    'bob@there.example',
    ['tess@there.example', 'cy@there.example'],
    'tess@there.example',
  ];
  const jobs = recipients.map((to) => core.mail('there.example', { to }));
  await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
  assert.deepEqual(
    jobs.map((job) => core.resultOf(job)?.outcome),
    ['delivered', 'deferred', 'deferred', 'delivered'],
  );
  assert.deepEqual(
    server.lines.filter((line) => line.startsWith('RCPT')),
    ['RCPT TO:<Tess@there.example>', 'RCPT TO:<tess@there.example>'],
  );
});

void test('451 is deferred, and the next attempt delivers: greylisting', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { RCPT: ['451 4.7.1 come back', '250 ok'] });
  const first = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.resultOf(first) !== undefined);
  assert.deepEqual(core.resultOf(first), {
    address: 'bob@there.example',
    outcome: 'deferred',
    code: 451,
    enhanced: '4.7.1',
    text: 'come back',
  });
  const second = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.resultOf(second)?.outcome === 'delivered');
});

void test('each recipient has its own result; DATA goes to those that were taken', async (t) => {
  for (const extensions of [['PIPELINING'], []]) {
    const { core, remote } = await courierWorld(t);
    const server = await remote(
      'there.example',
      { RCPT: ['250 ok', '550 5.1.1 who?', '452 4.2.2 full'] },
      { extensions },
    );
    const job = core.mail('there.example', { to: ['a@there.example', 'b@there.example', 'c@there.example'] });
    await until(() => core.attemptOf(job) !== undefined);
    const outcomes = core.attemptOf(job)!.recipients.map(({ outcome, code }) => `${outcome} ${code}`);
    assert.deepEqual(outcomes, ['delivered 250', 'failed 550', 'deferred 452']);
    assert.deepEqual(server.mails[0]?.to, ['RCPT TO:<a@there.example>']);
  }
});

void test('all recipients refused: no DATA', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example', { RCPT: '550 5.1.1 who?' });
  const job = core.mail('there.example', { to: ['a@there.example', 'b@there.example'] });
  await until(() => core.attemptOf(job) !== undefined);
  assert.equal(server.lines.includes('DATA'), false);
});

void test('552 to one recipient of several means too many, not never', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { RCPT: ['250 ok', '552 too many recipients'] });
  const job = core.mail('there.example', { to: ['a@there.example', 'b@there.example'] });
  await until(() => core.attemptOf(job) !== undefined);
  assert.equal(core.attemptOf(job)?.recipients[1]?.outcome, 'deferred');
});

for (const [verb, expected] of [
  ['MAIL', 'blocked'],
  ['RCPT', 'hard'],
  ['DOT', 'soft'],
] as const) {
  void test(`"user unknown" in reply to ${verb} is classified as ${expected}`, async (t) => {
    const { core, remote } = await courierWorld(t);
    await remote('there.example', { [verb]: '550 user unknown' });
    const job = core.mail('there.example', { to: 'bob@there.example' });
    await until(() => core.resultOf(job) !== undefined);
    assert.equal(classifyReply(core.resultOf(job)!).class, expected);
  });
}

const refusals: readonly [RemoteVerb, string, string][] = [
  ['MAIL', '550 5.7.1 not from you', 'failed'],
  ['MAIL', '451 4.3.0 later', 'deferred'],
  ['DATA', '554 5.7.1 no', 'failed'],
  ['DATA', '250 what?', 'deferred'],
  ['DOT', '552 5.3.4 too large', 'failed'],
  ['DOT', '452 4.3.1 disk full', 'deferred'],
  ['CONNECT', '554 5.7.1 your address is bad', 'deferred'],
  ['EHLO', '421 4.3.2 closing', 'deferred'],
  ['MAIL', '421 4.3.2 closing', 'deferred'],
];
for (const [verb, reply, outcome] of refusals) {
  void test(`${verb} answered "${reply}" is ${outcome}`, async (t) => {
    const { core, remote } = await courierWorld(t);
    const server = await remote('there.example', { [verb]: reply });
    const job = core.mail('there.example', { to: 'bob@there.example' });
    await until(() => core.resultOf(job) !== undefined);
    assert.equal(core.resultOf(job)?.outcome, outcome, JSON.stringify(core.resultOf(job)));
    assert.equal(server.mails.length, 0);
  });
}

for (const behaviour of ['DROP', 'HANG'] as const) {
  for (const verb of ['CONNECT', 'EHLO', 'MAIL', 'RCPT', 'DATA', 'BODY', 'DOT'] as const) {
    // A server that hangs while a mail comes in hangs at its dot.
    if (behaviour === 'HANG' && verb === 'BODY') continue;
    const isInDoubt = verb === 'DOT';
    void test(`${behaviour.toLowerCase()} at ${verb}: ${isInDoubt ? 'in doubt' : 'deferred'}, and told in time`, async (t) => {
      const { core, remote } = await courierWorld(t);
      const text = verb === 'BODY' ? Buffer.alloc(2_000_000, 'x'.repeat(70) + '\r\n') : 'Subject: x\r\n\r\nx\r\n';
      const server = await remote('there.example', { [verb]: behaviour });
      const job = core.mail('there.example', { to: ['a@there.example', 'b@there.example'], text });
      await until(() => core.attemptOf(job) !== undefined);
      const outcomes = core.attemptOf(job)!.recipients.map(({ outcome, code }) => `${outcome} ${code}`);
      const expected = isInDoubt ? 'inDoubt 0' : 'deferred 0';
      assert.deepEqual(outcomes, [expected, expected]);
      assert.equal(server.mails.length, 0);
    });
  }
}

void test('a drop at the dot puts only accepted recipients in doubt', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { RCPT: ['250 ok', '550 5.1.1 who?'], DOT: 'DROP' });
  const job = core.mail('there.example', { to: ['a@there.example', 'b@there.example'] });
  await until(() => core.attemptOf(job) !== undefined);
  assert.deepEqual(
    core.attemptOf(job)?.recipients.map(({ outcome }) => outcome),
    ['inDoubt', 'failed'],
  );
});

for (const [verb, usual] of [
  ['MAIL', '250 ok'],
  ['RCPT', '250 ok'],
  // Goes on without a word.
  ['BODY', '2'],
] as const) {
  void test(`one mail is cut off at ${verb}: the server can be reached, and has the others in hand`, async (t) => {
    const { core, remote } = await courierWorld(t);
    await remote('there.example', { [verb]: ['DROP', usual] }, { extensions: [] });
    const text = Buffer.alloc(1_000_000, `${'x'.repeat(70)}\r\n`);
    const jobs = [1, 2, 3].map(() => core.mail('there.example', { to: 'bob@there.example', text }));
    await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
    const outcomes = jobs.map((job) => core.resultOf(job)?.outcome);
    assert.deepEqual(outcomes, ['deferred', 'delivered', 'delivered']);
    assert.equal(core.attemptOf(jobs[0]!)?.hadSession, true);
  });
}

void test('one mail is answered 421: those in hand with it are tried; after a second one in a row they wait', async (t) => {
  for (const [last, expected] of [
    ['250 ok', ['deferred 421', 'delivered 250', 'delivered 250']],
    ['421 4.7.0 not now', ['deferred 421', 'deferred 421', 'deferred 421']],
  ] as const) {
    const { core, remote } = await courierWorld(t);
    const server = await remote('there.example', { MAIL: ['421 4.7.0 not this one', last] });
    const jobs = [1, 2, 3].map(() => core.mail('there.example', { to: 'bob@there.example' }));
    await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
    const said = jobs.map((job) => `${core.resultOf(job)?.outcome} ${core.resultOf(job)?.code}`);
    assert.deepEqual(said, expected);
    assert.equal(server.connections, 2);
  }
});

void test('a server that cuts off one mail after another is none that can be reached', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { MAIL: 'DROP' });
  const jobs = [1, 2, 3].map(() => core.mail('there.example', { to: 'bob@there.example' }));
  await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
  const said = jobs.map((job) => [core.resultOf(job)?.enhanced, core.attemptOf(job)?.hadSession]);
  assert.deepEqual(said, [
    ['4.4.2', true],
    ['4.4.2', undefined],
    ['4.4.2', undefined],
  ]);
});

void test('the line breaks behind a refusal: it is not written down for the other recipient', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { RCPT: ['550 5.1.1 who?', '250 ok'], DATA: 'DROP' });
  const job = core.mail('there.example', { to: ['a@there.example', 'b@there.example'] });
  await until(() => core.attemptOf(job) !== undefined);
  const said = core.attemptOf(job)!.recipients.map(({ outcome, code, text }) => [outcome, code, text]);
  assert.deepEqual(said[1], ['deferred', 0, 'the server closed the connection']);
});

for (const extensions of [['PIPELINING'], []]) {
  for (const verb of ['RCPT', 'DATA'] as const) {
    void test(`a server hangs up at ${verb} after too many dead recipients: these are settled ${extensions.join('')}`, async (t) => {
      const { core, remote } = await courierWorld(t);
      const enough = '421 4.7.0 too many errors';
      const refusals = ['250 ok', '550 5.1.1 who?', '550 5.1.1 who?'];
      const script =
        verb === 'RCPT' ? { RCPT: [...refusals, enough] } : { RCPT: [...refusals, '250 ok'], DATA: enough };
      await remote('there.example', script, { extensions });
      const job = core.mail('there.example', { to: ['a', 'b', 'c', 'd'].map((name) => `${name}@there.example`) });
      await until(() => core.attemptOf(job) !== undefined);
      const outcomes = core.attemptOf(job)!.recipients.map(({ outcome }) => outcome);
      assert.deepEqual(outcomes, ['deferred', 'failed', 'failed', 'deferred']);
    });
  }
}

void test('a server that is not there: no result says that it can be reached', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { CONNECT: 'DROP' });
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.attemptOf(job) !== undefined);
  assert.equal(core.attemptOf(job)?.hadSession, undefined);
});

void test('a server that never answers a dot has one mail in doubt, not all of them', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { DOT: 'DROP' });
  const jobs = [1, 2, 3].map(() => core.mail('there.example', { to: 'bob@there.example' }));
  await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
  const outcomes = jobs.map((job) => core.resultOf(job)?.outcome);
  assert.deepEqual(outcomes, ['inDoubt', 'deferred', 'deferred']);
});

for (const extensions of [['PIPELINING'], []]) {
  void test(`a server that closes after some mails gets the others over a new connection ${extensions.join('')}`, async (t) => {
    const { core, remote } = await courierWorld(t);
    const server = await remote(
      'there.example',
      { MAIL: ['250 ok', '250 ok', '421 4.7.0 enough', '250 ok'] },
      { extensions },
    );
    const jobs = [1, 2, 3, 4].map(() => core.mail('there.example', { to: 'bob@there.example' }));
    await until(() => jobs.every((job) => core.resultOf(job)?.outcome === 'delivered'));
    assert.equal(server.connections, 2);
    assert.equal(server.mails.length, 4);
  });
}

void test('what the queue took back is not sent: no dot goes out', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  core.go = (itemId) => itemId !== 'item-1';
  const [held, other] = [1, 2].map(() => core.mail('there.example', { to: 'bob@there.example' }));
  await until(() => core.attemptOf(other!) !== undefined);
  assert.deepEqual(core.attemptOf(held!)?.recipients, []);
  assert.equal(core.resultOf(other!)?.outcome, 'delivered');
  assert.equal(server.mails.length, 1);
});

void test('a queue that cannot record the dot is asked again, and then nothing is sent', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  core.fail('recordDot', tryLater('busy', 'x'), tryLater('busy', 'x'));
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.resultOf(job)?.outcome === 'delivered');
  core.fail('recordDot', ...Array.from({ length: 1_000 }, () => tryLater('busy', 'x')));
  const second = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.attemptOf(second)?.recipients.length === 0);
  assert.equal(server.mails.length, 1);
});

void test('a finish that is not taken is repeated until it is', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  core.fail('finish', ...Array.from({ length: 5 }, () => tryLater('busy', 'x')));
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.resultOf(job)?.outcome === 'delivered');
  assert.equal(server.mails.length, 1);
});

void test('a finish that is refused for good is told in halves, and only what is refused alone is lost', async (t) => {
  const { core, remote, logged } = await courierWorld(t);
  const server = await remote('there.example');
  core.refuses = (command) => {
    if (command.kind !== 'finish') return null;
    const isTooLarge = command.results.length > 1 || command.results[0]?.itemId === 'item-2';
    return isTooLarge ? refused('turnTooLarge', 'x') : null;
  };
  const jobs = [1, 2, 3, 4, 5].map(() => core.mail('there.example', { to: 'bob@there.example' }));
  await until(() => jobs.filter((job) => core.resultOf(job)?.outcome === 'delivered').length === 4);
  assert.equal(core.attemptOf(jobs[1]!), undefined);
  assert.equal(server.mails.length, 5);
  assert.equal(logged.filter((line) => line.includes('"isLost":true')).length, 1);
});

void test('a result that is refused with the mails that it asks for is told without', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example');
  core.refuses = (command) => (command.kind === 'finish' && command.mailsMax > 0 ? refused('turnTooLarge', 'x') : null);
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => core.resultOf(job)?.outcome === 'delivered');
});

void test('long texts of a server: cut, and told in parts that a turn can take', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', { RCPT: `550 5.1.1 ${'\u20ac'.repeat(900)}` });
  const to = Array.from({ length: 60 }, (_, i) => `user${i}@there.example`);
  const jobs = Array.from({ length: 5 }, () => core.mail('there.example', { to }));
  await until(() => jobs.every((job) => core.attemptOf(job) !== undefined));
  const finishes = core.commands.flatMap(({ command }) => (command.kind === 'finish' ? [command] : []));
  for (const { results } of finishes) {
    const recipients = results.flatMap((result) => result.recipients);
    assert.ok(recipients.length <= 200 && recipients.every(({ text }) => text.length <= 300));
    assert.ok(recipients.reduce((sum, { text }) => sum + Buffer.byteLength(text), 0) <= 64 * 1024);
  }
});

for (const [what, text] of [
  ['a small mail', 'Subject: small\r\n\r\n'],
  ['a large mail', Buffer.alloc(1_000_000, `${'x'.repeat(70)}\r\n`)],
] as const) {
  void test(`${what} that cannot be read waits, and the log says so`, async (t) => {
    const { core, remote, logged } = await courierWorld(t);
    const server = await remote('there.example');
    const job = core.mail('there.example', { to: 'bob@there.example', text });
    core.loseBody(job);
    await until(() => core.resultOf(job) !== undefined);
    assert.deepEqual([core.resultOf(job)?.outcome, core.resultOf(job)?.enhanced], ['deferred', '4.3.0']);
    assert.equal(server.mails.length, 0);
    const lines = logged.map((line) => JSON.parse(line) as Record<string, unknown>);
    const said = lines.filter(({ text: said }) => /could not read a stored message/.test(String(said)));
    assert.deepEqual(
      said.map(({ level, messageId, domain }) => [level, messageId, domain]),
      [['error', job.mailId, 'there.example']],
    );
  });
}

void test('a large mail goes out in pieces, whole', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  const text = Buffer.from(`Subject: large\r\n\r\n${'.line of a large mail\r\n'.repeat(100_000)}`);
  const job = core.mail('there.example', { to: 'bob@there.example', text });
  await until(() => core.resultOf(job)?.outcome === 'delivered');
  const { wire } = server.mails[0]!;
  assert.ok(Buffer.from(wire.toString().replaceAll('\r\n..', '\r\n.')).equals(text));
});

void test('a server that refuses a large mail on its way is heard', async (t) => {
  const { core, remote } = await courierWorld(t);
  await remote('there.example', {
    BODY: (socket) => {
      socket.write('552 5.3.4 too large\r\n');
    },
  });
  const text = Buffer.alloc(9_000_000, `${'x'.repeat(70)}\r\n`);
  const job = core.mail('there.example', { to: 'bob@there.example', text });
  await until(() => core.resultOf(job) !== undefined);
  assert.deepEqual([core.resultOf(job)?.outcome, core.resultOf(job)?.code], ['failed', 552]);
});
