/** A restore to an earlier time keeps the restrictions of the newest backup. */
// Tier: heavy
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ask, mailboxOf } from '../../../../actors/admin/directory.ts';
import { blockedUser, signInOf } from '../../../../actors/directory/sign-in/protocol.ts';
import { kinds } from '../../../../app/kinds.ts';
import { restoreMailStore } from '../../../../app/restore-store.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { MemoryStore } from '../../../../runtime/store/memory-store.ts';
import * as small from '../../../runtime/backup/restore/restore-world.ts';
import { engineWorld, shardCount } from '../../../support/engine-world.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { tempDir } from '../../../support/process-place.ts';
import { adminWorld, say } from '../admin-world.ts';
import { backUpTo, repositoryAt } from './back-up.ts';

void test('a leaver, an intruder and a former operator stay out, and a later legal hold applies', async (t) => {
  const world = await adminWorld({}, { shards: shardCount });
  t.after(() => world.stop());
  const directory = tempDir(t);
  const target = join(directory, 'target');
  async function run(...lines: string[]): Promise<void> {
    for (const line of lines) await world.json(line.replaceAll('@', '@example.org').split(' '));
  }

  writeFileSync(join(directory, 'out.sieve'), 'redirect "thief@example.net";');
  const names = ['ann', 'left', 'gone', 'robbed'];
  await run('domain add example.org', ...names.map((name) => `account add ${name}@`));
  const [ann, left, gone, robbed] = await Promise.all(
    names.map((name) => mailboxOf(world.context, `${name}@example.org`)),
  );
  await run(
    'token create robbed@ --scope api',
    'account set robbed@ --forward ann@',
    `sieve put robbed@ ${directory}/out.sieve`,
    'shared grant ann@ left@ read',
    'shared grant ann@ robbed@ write',
    'group create team@ ann@ gone@',
    'operator add eve --role admin --without-password',
  );
  const { id } = await backUpTo(world, target);
  const at = new Date().toISOString();
  const signIn = signInOf({ realm: 'account', id: robbed!.accountId });
  await ask(world.context, signIn, { kind: 'bindIdentity', issuer: 'idp', user: blockedUser });
  await run(
    'account offboard left@',
    'account remove gone@ --yes',
    'account secure robbed@',
    'shared grant ann@ robbed@ none --folder INBOX',
    'legal-hold add ann@ --name falcon',
    'operator set eve --disable',
  );
  await backUpTo(world, target);

  const restore = (...more: string[]) =>
    say(['restore', '--from', target, '--at', at, '--data', join(directory, String(more.length)), ...more]);
  const { text, err } = await restore();
  assert.ok(err.includes(`The last backup before it is ${id}`), err);
  assert.match(text, /left@example.org: disabled[^]*check these:\n.*members again: gone@[^]*are unknown/);
  assert.deepEqual(JSON.parse((await restore('--exact', '--json')).text).carriedOver, []);
  assert.equal((await restore(`--backup=${id}`)).status, 2);

  const repository = await repositoryAt(target);
  const reader = await repository.read(id);
  const later = await repository.read(null);
  const store = new MemoryStore();
  await restoreMailStore({ reader, later, store, nowMs: Date.now() }).finally(() =>
    Promise.all([reader.close(), later.close()]),
  );
  const node = await engineWorld([...kinds.values()], { disk: store.disk, clock: new FakeClock(Date.now()) });
  await small.pass(node, 1_000);

  const read = (kind: string, key: string, query: string): any =>
    small.query(node, kind, key, { kind: query, scope: null });
  assert.deepEqual(
    [ann, left, gone, robbed].map((each) => read('account', each!.accountId, 'credentials').length),
    [1, 0, 0, 0],
  );
  assert.equal(read('address', 'robbed@example.org', 'resolve').target.forward, undefined);
  assert.doesNotMatch(JSON.stringify(read('mailbox', robbed!.mailboxId, 'filter')), /thief/);
  assert.equal(read('sign-in', signIn.key, 'identity').user, blockedUser);
  assert.equal(read('operators', 'cluster', 'list')[0].enabled, false);
  assert.equal(read('mailbox', ann!.mailboxId, 'preservation').holds[0].name, 'falcon');
  assert.deepEqual(
    read('mailbox', ann!.mailboxId, 'grants').map(({ folders }: any) => folders),
    [[[1, '']]],
  );
});

void test('an account that a damaged newer backup lacks is not taken for removed', async () => {
  const { store } = await small.originalWorld();
  const later = small.readerOf(store, { rows: (key) => key[2] === 'account' });
  const { carriedOver, undone } = await restoreMailStore({
    reader: small.readerOf(store),
    later,
    store: new MemoryStore(),
    nowMs: small.startMs,
  });
  assert.deepEqual([carriedOver.length, undone.length], [0, 1]);
});

void test('the kept mail of an old backup stays for a week after the restore', async () => {
  const original = await small.originalWorld();
  await small.ask(original, 'mailbox', 'box', { kind: 'expunge', folderId: 1, uids: [2], keepMs: dayMs });
  const { world } = await small.restored(small.readerOf(original.store), 3 * dayMs);
  for (const expected of [1, 0]) {
    await small.pass(world, 5 * dayMs);
    assert.equal(small.query<any>(world, 'mailbox', 'box', { kind: 'keptTotals' }).messages, expected);
  }
});
