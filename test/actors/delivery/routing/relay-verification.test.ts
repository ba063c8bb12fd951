/** Which recipients of a relay domain port 25 accepts, and what it costs the relay host. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { calloutMsMax } from '../../../../actors/delivery/courier/callout.ts';
import { isReply } from '../../../../drill/harness/smtp-answers.ts';
import { until } from '../../../support/smtp-until.ts';
import { relayWorld } from './relay-world.ts';

const [ok, unknown, deferred] = ['250 2.1.5', '550 5.1.1', '451 4.4.1'];
const dayMs = 24 * 3_600_000;

void test('the relay host decides about a recipient, and both answers are cached', async (t) => {
  const world = await relayWorld(t);
  for (let round = 0; round < 2; round++) {
    assert.equal(await world.rcpt('old@example.org'), ok);
    assert.equal(await world.rcpt('new@example.org'), unknown);
  }
  assert.deepEqual([world.callouts('old@example.org'), world.callouts('new@example.org')], [1, 1]);
  world.state.users.add('new');
  world.clock.advance(60_000);
  assert.equal(await world.rcpt('new@example.org'), ok);
  assert.equal(world.remote.lines.includes('DATA'), false);
});

void test('a relay domain is no open relay, even if its host accepts everything', async (t) => {
  const world = await relayWorld(t, '--new-accounts', 'relay');
  await world.run('account add ann@example.org');
  world.state.rcpt = '250 2.1.5 Ok';
  const routes = [
    'victim@remote.example',
    'victim@sub.example.org',
    'victim@example.org.remote.example',
    'victim@notexample.org',
    'victim@[127.0.0.1]',
    '@example.org:victim@remote.example',
    'victim%remote.example@example.org',
    '"victim%remote.example"@example.org',
    'remote.example!victim@example.org',
    '"victim@remote.example"@example.org',
    'victim\\@remote.example@example.org',
    '"@remote.example:victim"@example.org',
    'victim\uff20remote.example@example.org',
    'victim%remote.example',
    '"victim@remote.example"',
  ];
  for (const verify of ['callout', 'none']) {
    await world.run(`domain set example.org --relay-verify ${verify}`);
    for (const route of routes) assert.match(await world.rcpt(route), /^5/, route);
    assert.equal(await world.rcpt('anybody@example.org'), ok);
  }
  assert.equal(await world.send('"ann+victim@remote.example"@example.org'), '250 2.0.0');
  assert.deepEqual(await world.queued(), ['ann@example.org']);
  assert.deepEqual(
    world.remote.lines.filter((line) => line.includes('victim')),
    [],
  );
});

void test('while the host is down, another listener accepts remembered and listed recipients and defers the rest', async (t) => {
  const world = await relayWorld(t);
  await world.run('domain recipients example.org --file -', 'listed@example.org OK\n');
  for (const local of ['old', 'old+a']) assert.equal(await world.rcpt(`${local}@example.org`), ok);
  await world.remote.stop();
  await world.restartEdge();
  world.state.ageMs = 30 * dayMs;
  for (const local of ['old', 'old+b', 'listed', 'listed+c'])
    assert.equal(await world.rcpt(`${local}@example.org`), ok, local);
  for (const path of ['olga@example.org', 'nobody@example.org', 'nobody', 'postmaster'])
    assert.equal(await world.rcpt(path), deferred, path);
});

void test('a user who was deleted at the relay host is forgotten', async (t) => {
  const world = await relayWorld(t);
  assert.equal(await world.rcpt('old@example.org'), ok);
  world.state.users.delete('old');
  world.state.ageMs = dayMs;
  await world.restartEdge();
  assert.equal(await world.rcpt('old@example.org'), unknown);
  assert.equal((await world.run('domain show example.org')).relayStatus.verified, 0);
});

void test('only a rejection of the address itself is permanent', async (t) => {
  const world = await relayWorld(t);
  const cases = {
    '550 no such user': unknown,
    '550 5.4.1 Recipient address rejected': unknown,
    '554 5.7.1 Relay access denied': deferred,
    '550 5.7.1 Client host blocked': deferred,
    '550 5.1.8 Sender rejected': deferred,
    '552 5.2.2 Mailbox full': deferred,
    '530 Must issue STARTTLS first': deferred,
    '450 4.2.0 Greylisted': deferred,
  };
  for (const [index, [reply, expected]] of Object.entries(cases).entries()) {
    world.state.rcpt = reply;
    assert.equal(await world.rcpt(`user${index}@example.org`), expected, reply);
  }
});

void test('a silent host gets four connections and one timeout, and is then left alone', async (t) => {
  const world = await relayWorld(t);
  const before = world.remote.connections;
  let asked = 0;
  world.state.rcpt = () => void asked++;
  const client = await world.open();
  const replies = Array.from({ length: 12 }, (_, i) => client.ask(`RCPT TO:<user${i}@example.org>`));
  await until(() => asked === 4);
  world.clock.advance(calloutMsMax);
  for (const reply of await Promise.all(replies)) assert.ok(isReply(reply, 451));
  assert.equal(await world.rcpt('old@example.org'), deferred);
  assert.equal(world.remote.connections - before, 4);
  world.state.rcpt = null;
  world.clock.advance(30_000);
  assert.equal(await world.rcpt('old@example.org'), ok);
});

void test('a host that accepts everything is reported, and its answers are not remembered', async (t) => {
  const world = await relayWorld(t);
  world.state.rcpt = '250 2.1.5 Ok';
  assert.equal(await world.rcpt('anybody@example.org'), ok);
  assert.equal(world.warnings.length, 1);
  const { host, verified, warnings } = (await world.run('domain show example.org')).relayStatus;
  assert.deepEqual([host, verified, warnings.length], ['acceptsAll', 0, 1]);
});

void test('a relay host that verifies an unknown user by asking back gets an answer without a second callout', async (t) => {
  const world = await relayWorld(t);
  await world.run('domain set example.org --catch-all boss@remote.example');
  const askedBack: string[] = [];
  world.state.rcpt = (socket) =>
    void world.rcpt('nobody@example.org', { helo: 'remote.example' }).then((reply) => {
      askedBack.push(reply);
      socket.write('550 5.1.1 Undeliverable address\r\n');
    });
  assert.equal(await world.rcpt('nobody@example.org'), ok);
  assert.deepEqual([askedBack, world.callouts('nobody@example.org')], [['550 5.4.6'], 1]);
  world.state.rcpt = null;
  assert.equal(await world.rcpt('other@example.org', { helo: 'remote.example', from: '' }), '550 5.4.6');
  await world.restartEdge();
  assert.equal(await world.rcpt('other@example.org', { helo: 'remote.example', from: '' }), '550 5.4.6');
  // A program on the old machine may use the same name.
  assert.equal(await world.rcpt('old@example.org', { helo: 'remote.example' }), ok);
});

void test('with --relay-verify list the list alone decides, and an empty list defers', async (t) => {
  const world = await relayWorld(t, '--relay-verify', 'list');
  assert.equal(await world.rcpt('old@example.org'), deferred);
  const many = Array.from({ length: 1_100 }, (_, i) => `user${i}@example.org OK\n`).join('');
  await world.run('domain recipients example.org --file -', `${many}old@example.org OK\n`);
  assert.equal(await world.rcpt('old@example.org'), ok);
  const second = `\ufeff# users\r\nx@other.example OK\r\n  Olga\r\n${many}`;
  const counts = await world.run('domain recipients example.org --file -', second);
  assert.deepEqual(counts, { domain: 'example.org', listed: 1_101, added: 1, removed: 1, otherDomains: 1 });
  assert.deepEqual([await world.rcpt('old@example.org'), await world.rcpt('olga@example.org')], [unknown, ok]);
  assert.equal(world.callouts('old@example.org'), 0);
  for (const bad of ['a@example.org OK\n@example.org OK\n', '/.*/ OK\n', '# nothing\n']) {
    const { err } = await world.admin.cli(['domain', 'recipients', 'example.org', '--file', '-'], bad);
    assert.match(err, /\[badFile\]/, bad);
  }
  assert.equal((await world.run('domain recipients example.org')).length, 1_101);
  await world.run('domain remove example.org');
  await world.run(`domain add example.org --relay-to ${world.relayHost}`);
  assert.deepEqual(await world.run('domain recipients example.org'), []);
});
