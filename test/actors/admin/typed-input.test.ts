/** Values as people type and paste them at the command line. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type AdminWorld, adminWorld } from './admin-world.ts';

let world: AdminWorld;
before(async () => {
  world = await adminWorld();
  await world.json(['domain', 'add', 'x.example']);
  for (const name of ['ann', 'bob']) await world.json(['account', 'add', `${name}@x.example`]);
});
after(() => world.stop());

const stored = async (key: string): Promise<string> => (await world.json(['get', key])).value;
const errorOf = async (words: readonly string[]) => JSON.parse((await world.cli([...words, '--json'])).err).error;

void test('a bare number keeps its meaning, is echoed with its unit, and gets a warning', async () => {
  const set = await world.cli(['set', 'queue.expire', '3600']);
  assert.equal(await stored('queue.expire'), '3600');
  assert.match(set.text, /queue\.expire = 3\.6 seconds/);
  assert.match(set.err, /warning.*1 hour, write 3600s/);
  assert.match((await world.cli(['settings'])).text, /queue\.expire +3\.6 seconds/);
  const got = await world.cli(['get', 'queue.expire']);
  assert.deepEqual([got.text, got.err], ['3600\n', '(3.6 seconds)\n']);

  const added = await world.cli(['account', 'add', 'cy@x.example', '--quota', '2048']);
  assert.match(added.text, /2\.0 KiB/);
  assert.match(added.err, /warning.*write 2048MB/);
  assert.match((await world.cli(['queue', 'list', '--older', '30'])).err, /warning.*write 30s/);
  assert.match((await errorOf(['set', 'queue.attemptTimeout', '600'])).text, /write 600s/);
});

void test('an option repeats its duration or size in words, but not for a script that reads JSON', async () => {
  assert.match((await world.cli(['queue', 'list', '--older', '6M'])).err, /--older: 6 minutes/);
  assert.match((await world.cli(['shared', 'create', 'desk@x.example', '--quota', '20m'])).err, /--quota: 20\.0 MiB/);
  assert.equal((await world.cli(['queue', 'list', '--older', '6m', '--json'])).err, '');
});

void test('a plausible value gets no warning', async () => {
  for (const [key, typed, value] of [
    ['queue.expire', '432000000', '432000000'],
    ['queue.expire', '5 days', '432000000'],
    ['queue.expire', '1w', '604800000'],
    ['queue.delayWarn', '0', '0'],
    ['queue.retry', '5 minutes, 1h30m,', '300000 5400000'],
    ['queue.retry', '1h 30m', '3600000 1800000'],
    ['mailbox.quotaBytes', '1073741824', '1073741824'],
    ['relay', '[smtp.example.net.]:587', 'smtp.example.net:587'],
  ] as const) {
    const note = key === 'relay' ? /^Deferred mail waits .*\n$/ : /^$/;
    assert.match((await world.cli(['set', key, typed])).err, note, typed);
    assert.equal(await stored(key), value);
  }
});

void test('trailing dots, blanks, byte order marks and comma lists name the same things', async () => {
  assert.deepEqual(await world.json(['domain', 'add', '\ufeffX.example. ']), { domain: 'x.example', created: false });
  await world.json(['set', ' routes.far.example.', '192.0.2.7:25']);
  assert.equal(await stored('routes.far.example'), '192.0.2.7:25');
  await world.json(['set', 'domains.far.example..concurrency', '3']);
  assert.equal(await stored('domains.far.example.concurrency'), '3');
  const to = ['ann@x.example,', '<bob@x.example>; "a,b"@far.example.'];
  const alias = await world.json(['address', 'add', ' team@x.example.', '--to', ...to]);
  assert.equal(alias.address, 'team@x.example');
  assert.deepEqual(alias.targets, ['ann@x.example', 'bob@x.example', '"a,b"@far.example']);
});

void test('a catch-all or postmaster that does not exist is refused, and nothing changes', async () => {
  await world.json(['domain', 'set', 'x.example', '--catch-all', 'ann+rest@x.example']);
  const before = await world.json(['domain', 'list']);
  for (const option of ['--catch-all', '--postmaster']) {
    assert.equal((await errorOf(['domain', 'set', 'x.example', option, 'anne@x.example'])).code, 'noSuchAddress');
    await world.json(['domain', 'set', 'x.example', '--catch-all', 'none']);
    assert.equal((await errorOf(['domain', 'add', 'y.example', option, 'anne@x.example'])).code, 'noSuchAddress');
    await world.json(['domain', 'set', 'x.example', '--catch-all', 'ann+rest@x.example']);
  }
  assert.deepEqual(await world.json(['domain', 'list']), before);
  await world.json(['domain', 'set', 'x.example', '--catch-all', 'postmaster@x.example']);
  await world.json(['domain', 'set', 'x.example', '--catch-all', 'someone@far.example']);
});

void test('a new domain may name its future first account, with a warning', async () => {
  const said = await world.cli(['domain', 'add', 'z.example', '--catch-all', 'zoe@z.example']);
  assert.equal(said.status, 0);
  assert.match(said.err, /warning: zoe@z\.example does not exist yet/);
});

void test('no refusal advises the command that deletes mail', async () => {
  await world.json(['address', 'add', 'info@x.example', '--to', 'ann@x.example']);
  for (const words of [
    ['address', 'add', 'ann@x.example', '--forward', 'ann@far.example'],
    ['address', 'remove', 'ann@x.example'],
    ['account', 'remove', 'info@x.example', '--yes'],
    ['account', 'add', 'ann@x.example'],
  ]) {
    assert.doesNotMatch((await errorOf(words)).text, /account remove|address remove ann@/);
  }
});
