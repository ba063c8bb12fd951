/** What APPEND takes of the memory that all sessions share, and for how long. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { LoopClock } from '../../../support/fake-clock.ts';
import { ImapClient } from '../../../support/imap-client.ts';
import { ImapWorld } from '../../../support/imap-world.ts';
import { loopTurns } from '../../../support/smtp-until.ts';

async function worldOf(t: TestContext) {
  const clock = new LoopClock();
  const world = await ImapWorld.start({ clock, limits: { messageBytesMax: 100_000, uploadBytesMax: 200_000 } });
  t.after(() => world.stop());
  const client = async (address: string): Promise<ImapClient> => {
    const made = new ImapClient(world.port);
    await made.until(/\* OK/);
    assert.match(await made.ask(`LOGIN ${address} secret`), /^t OK/m);
    return made;
  };
  return { world, clock, client };
}

const mail = `Subject: x\r\n\r\n${'x'.repeat(80_000)}`;

void test('mails that are announced and do not come leave room for others', async (t) => {
  const { world, client } = await worldOf(t);
  const { address } = await world.newAccount();
  for (let i = 0; i < 4; i++) {
    const made = await client(address);
    made.write('1 APPEND INBOX {100000}\r\n');
    await made.until(/\+ /);
  }
  const other = await client((await world.newAccount()).address);
  assert.match(await other.ask(`APPEND INBOX {${mail.length}+}\r\n${mail}`), /^t OK \[APPENDUID/m);
});

void test('one account has its share; what is too much is refused when it has come, and the session goes on', async (t) => {
  const { world, client } = await worldOf(t);
  const { address } = await world.newAccount();
  const [first, second] = [await client(address), await client(address)];
  first.write(`1 APPEND INBOX {${mail.length}+}\r\n`);
  second.write(`1 APPEND INBOX {${mail.length}+}\r\n${mail.slice(0, 60_000)}`);
  await loopTurns(50);
  first.write(`${mail}\r\n`);
  assert.match(await first.until(/^1 /m), /^1 NO \[INUSE\]/m);
  assert.match(await first.ask('NOOP'), /^t OK/m);
  second.write(`${mail.slice(60_000)}\r\n`);
  assert.match(await second.until(/^1 /m), /^1 OK/m);
  assert.match(await first.ask(`APPEND INBOX {${mail.length}+}\r\n${mail}`), /^t OK/m);
});

void test('a mail that comes in drips ends the session, however fast it began', async (t) => {
  const { world, client, clock } = await worldOf(t);
  const made = await client((await world.newAccount()).address);
  made.write(`1 APPEND INBOX {${mail.length}+}\r\n${mail.slice(0, 70_000)}`);
  const ended = made.ended();
  for (let i = 0; i < 85; i++) {
    made.write('x');
    await loopTurns(5);
    clock.advance(1_000);
  }
  assert.match(await ended, /^\* BYE Message data is arriving too slowly/m);
});
