/** POP3 as a program speaks it, on the real mailbox. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { LoopClock } from '../../../support/fake-clock.ts';
import { ann, Pop3World } from './pop3-world.ts';

let world: Pop3World;
before(async () => {
  world = await Pop3World.start();
  for (const n of [1, 2, 3]) await world.put(`Subject: mail ${n}\r\n\r\nline 1\r\n.line 2\r\n..\r\nline 4\r\n`);
});
after(async () => {
  await world.stop();
  assert.deepEqual(world.bugs, []);
});

void test('no password is taken before TLS, and what was said in clear is not heard behind it', async () => {
  const client = await world.connect();
  assert.match(
    await client.list('CAPA'),
    /^TOP\r\nUIDL\r\nRESP-CODES\r\nAUTH-RESP-CODE\r\nPIPELINING\r\n(?!.*SASL).*STLS/s,
  );
  for (const line of [`USER ${ann}`, 'AUTH PLAIN'])
    assert.equal(await client.ask(line), '-ERR Login requires TLS; send STLS first');
  assert.equal(await client.ask('STAT'), '-ERR Log in first');
  client.say('STLS\r\nNOOP\r\n');
  assert.equal(await client.line(), '+OK Begin TLS negotiation');
  await client.startTls();
  assert.match(await client.list('CAPA'), /USER\r\nSASL PLAIN\r\n(?!STLS)/);
  assert.equal(await client.ask('STLS'), '-ERR TLS is not available');
  assert.equal(await client.ask('USER nobody@example.org'), '+OK Send PASS');
  assert.match(await client.ask('PASS wrong'), /^-ERR \[AUTH\] /);
  assert.equal(await client.ask('UTF8'), '+OK');
  assert.equal(await client.ask(`USER ${ann}`), '+OK Send PASS');
  assert.equal(await client.ask(`PASS ${world.password}`), '+OK 3 messages');
});

void test('AUTH PLAIN, with the names at once and after a question', async () => {
  const names = Buffer.from(`\0${ann}\0${world.password}`).toString('base64');
  const first = await world.connectTls();
  assert.equal(await first.list('AUTH'), 'PLAIN\r\n');
  assert.equal(await first.ask(`AUTH PLAIN ${names}`), '+OK 3 messages');
  const second = await world.connectTls();
  assert.equal(await second.ask('AUTH plain'), '+ ');
  assert.equal(await second.ask('*'), '-ERR Authentication cancelled');
  assert.equal(await second.ask('AUTH PLAIN'), '+ ');
  assert.equal(await second.ask(names), '+OK 3 messages');
  assert.equal(await second.ask('AUTH PLAIN'), '-ERR Already logged in');
});

void test('mails are listed and given, byte for byte behind the dots', async () => {
  const client = await world.client();
  const sizes = (await client.list('LIST')).split('\r\n').map((line) => Number(line.split(' ')[1] ?? 0));
  assert.equal(await client.ask('STAT'), `+OK 3 ${sizes.reduce((sum, size) => sum + size)}`);
  assert.equal(await client.ask('LIST 2'), `+OK 2 ${sizes[1]}`);
  const mail = await client.list('RETR 2');
  assert.match(mail, /Subject: mail 2\r\n\r\nline 1\r\n\.\.line 2\r\n\.\.\.\r\nline 4\r\n$/);
  assert.equal(mail.replace(/^\.\./gm, '.').length, sizes[1]);
  assert.match(await client.list('TOP 2 2'), /Subject: mail 2\r\n\r\nline 1\r\n\.\.line 2\r\n$/);
  assert.match(await client.list('TOP 2 0'), /Subject: mail 2\r\n\r\n$/);
  for (const line of ['RETR 4', 'RETR 0', 'RETR', 'LIST x', 'DELE 4', 'TOP 4 1', 'UIDL 9']) {
    assert.equal(await client.ask(line), '-ERR No such message', line);
  }
  assert.match(await client.ask('TOP 1'), /^-ERR TOP requires/);
});

void test('a mail that cannot be read to its end cuts the connection: no answer stands where the rest was to come', async (t) => {
  const own = await Pop3World.start();
  t.after(() => own.stop());
  await own.put(`Subject: long\r\n\r\n${`${'x'.repeat(70)}\r\n`.repeat(40_000)}`);
  const { core } = own.admin.context;
  const readBody = core.readBody.bind(core);
  t.mock.method(core, 'readBody', (...args: Parameters<typeof readBody>) =>
    args[1]!.offset > 2_000_000 ? Promise.reject(refused('bodyMissing', 'another has deleted it')) : readBody(...args),
  );
  for (const line of ['RETR 1', 'TOP 1 40000']) {
    const client = await own.client();
    client.say(`${line}\r\nNOOP\r\n`);
    const said: string[] = [];
    for (let next = await client.line(); next !== '' || said.length < 9; next = await client.line()) said.push(next);
    assert.match(said[0] ?? '', /^\+OK 28\d+ octets/);
    assert.deepEqual([...new Set(said.slice(-20_000))], ['x'.repeat(70)]);
  }
});

void test('messages are read ahead for a client that goes in order, and a failure of that is not reported', async (t) => {
  const client = await world.client();
  const reads = t.mock.method(world.admin.context.core, 'readBody').mock;
  reads.mockImplementationOnce(() => Promise.reject(tryLater('objectStoreDown', 'It is down.')), 2);
  for (const number of [1, 2, 3, 1, 2, 1, 2, 3])
    assert.match(await client.list(`RETR ${number}`), new RegExp(`Subject: mail ${number}\r`));
  assert.equal(reads.callCount(), 10);
});

void test('a pipelined DELE does not delete a message whose RETR failed temporarily', async (t) => {
  const own = await Pop3World.start();
  t.after(() => own.stop());
  await own.put('Subject: tiered\r\n\r\ntext\r\n');
  const down = t.mock.method(own.admin.context.core, 'readBody', () =>
    Promise.reject(tryLater('objectStoreDown', 'the object store is down')),
  );
  const hasty = await own.client();
  hasty.say('RETR 1\r\nDELE 1\r\nQUIT\r\n');
  assert.match(await hasty.line(), /^-ERR \[SYS\/TEMP\] /);
  assert.match(await hasty.line(), /^-ERR \[SYS\/TEMP\] Message 1 was not deleted/);
  assert.equal(await hasty.line(), '+OK Bye');

  const patient = await own.client();
  assert.match(await patient.ask('RETR 1'), /^-ERR \[SYS\/TEMP\] /);
  down.mock.restore();
  assert.match(await patient.list('RETR 1'), /text\r\n$/);
  assert.equal(await patient.ask('DELE 1'), '+OK');
});

void test('what is marked goes at QUIT, and at nothing else', async () => {
  const before = await (await world.client()).list('UIDL');
  const lost = await world.client();
  assert.equal(await lost.ask('DELE 1'), '+OK');
  assert.equal(await lost.ask('RETR 1'), '-ERR No such message');
  assert.match(await lost.ask('STAT'), /^\+OK 2 /);
  lost.hangUp();
  const client = await world.client();
  assert.equal(await client.list('UIDL'), before);
  await client.ask('DELE 1');
  assert.equal(await client.ask('RSET'), '+OK');
  assert.equal(await client.ask('DELE 2'), '+OK');
  const other = await world.client();
  assert.equal(await client.ask('QUIT'), '+OK Bye');
  assert.equal(await client.line(), '', 'and hangs up');
  const [first, , third] = before.split('\r\n').map((line) => line.split(' ')[1]);
  const later = await world.client();
  assert.equal(await later.list('UIDL'), `1 ${first}\r\n2 ${third}\r\n`);
  assert.equal(await other.ask('RETR 2'), '-ERR No such message', 'its numbers stay');
  await other.ask('DELE 2');
  assert.equal(await other.ask('QUIT'), '+OK Bye');
  assert.equal(await later.ask('UIDL 2'), `+OK 2 ${third}`);
});

void test('when the mailbox cannot be asked at QUIT, the program is told', async () => {
  const client = await world.client();
  await client.ask('DELE 1');
  world.admin.failAfterAsks(0);
  assert.match(await client.ask('QUIT'), /^-ERR \[SYS\/PERM\] the node died here/);
  assert.match(await (await world.client()).ask('STAT'), /^\+OK 2 /);
});

void test('commands that come together are answered in order, and a client that closes its side is answered', async () => {
  const client = await world.connectTls();
  client.say(`USER ${ann}\r\nPASS ${world.password}\r\nNOOP\r\nLIST 1\r\nQUIT\r\n`);
  const answers: string[] = [];
  for (let line = await client.line(); line !== ''; line = await client.line()) answers.push(line.slice(0, 5));
  assert.deepEqual(answers, ['+OK S', '+OK 2', '+OK', '+OK 1', '+OK B']);
});

void test('whoever speaks nonsense, or without end, is cut off', async () => {
  const client = await world.connectTls();
  client.say('GET / HTTP/1.1\r\n'.repeat(50));
  let answers = 0;
  while ((await client.line()) !== '') answers++;
  assert.equal(answers, 20);
  const endless = await world.connectTls();
  endless.say('x'.repeat(100_000));
  assert.equal(await endless.line(), '-ERR Line too long');
  assert.equal(await endless.line(), '');
});

void test('who sends a byte now and then is cut off like who sends none', async (t) => {
  const clock = new LoopClock();
  const own = await Pop3World.start(clock);
  t.after(() => own.stop());
  const [slow, other] = [await own.connect(), await own.connect()];
  for (let i = 0; i < 7; i++) {
    slow.say('x');
    // An answer to another one is later than what came before.
    assert.equal(await other.ask('USER x'), '-ERR Login requires TLS; send STLS first');
    clock.advance(9_000);
  }
  assert.equal(await slow.line(), '');
  assert.equal(await other.ask('USER x'), '-ERR Login requires TLS; send STLS first');
});

void test('a stop ends idle sessions', async () => {
  const own = await Pop3World.start();
  const client = await own.connectTls();
  await own.edge.stop(60_000);
  assert.equal(await client.line(), '');
  await own.stop();
});

void test('a session does not outlive its password', async (t) => {
  const clock = new LoopClock();
  const own = await Pop3World.start(clock);
  t.after(() => own.stop());
  const client = await own.client();
  assert.match(await client.ask('STAT'), /^\+OK/);
  await own.admin.json(['account', 'disable', ann]);
  for (let i = 0; i < 65; i++) {
    clock.advance(1_000);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.equal(await client.ask('STAT'), '', 'it was hung up');
});
