/** The rights, bounds and life cycle of annotations. `../wire/imap/metadata.txt` has the commands themselves. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { LocalCore } from '../../../../runtime/threads/local-core.ts';
import { ImapWorld } from '../../../support/imap-world.ts';
import { newTeam, ok } from './sharing/team.ts';

const world = await ImapWorld.start();
after(() => world.stop());

async function storedNames(mailboxId: string, accountId: string): Promise<string[]> {
  const query = { kind: 'metadataVersions', accountId, knownVersion: null } as const;
  const answer = await world.core.query(mailboxes.ref(mailboxId), query, { principal: world.admin.context.principal });
  return answer!.entries.map(([, name]) => name);
}

void test('a value keeps every byte', async () => {
  const client = await world.client();
  const literal = `~{256}\r\n${String.fromCharCode(...Array(256).keys())}`;
  client.write(Buffer.from(`t SETMETADATA INBOX (/private/key ${literal})\r\n`, 'latin1'));
  await client.until(/t OK/);
  assert.ok((await ok(client, 'GETMETADATA INBOX /private/key')).includes(`/private/key ${literal})`));
});

void test('private entries are per user, and shared ones follow the rights', async () => {
  const { client, inbox, address, grant } = await newTeam(world, 'write');
  await ok(client, `SETMETADATA ${inbox} (/private/a "secret" /shared/a "common")`);
  const other = await world.newAccount();
  const reader = await world.client(other.address);
  const get = `GETMETADATA ${inbox} (/private/a /shared/a)`;
  assert.match(await reader.ask(get), /^t NO \[NONEXISTENT\]/);
  await world.admin.json(['shared', 'grant', address, other.address, 'read']);
  assert.match(await ok(reader, get), /\(\/private\/a NIL \/shared\/a "common"\)/);
  assert.match(await reader.ask(`SETMETADATA ${inbox} (/shared/a NIL)`), /^t NO \[NOPERM\]/);
  await ok(reader, `SETMETADATA ${inbox} (/private/a "other")`);
  assert.match(await ok(client, get), /"secret"/);
  await grant('=l');
  assert.match(await client.ask(get), /^t NO \[NOPERM\]/);
});

void test('entries follow a rename, and go with their folder or account', async () => {
  const { client, inbox, root, mailboxId, user } = await newTeam(world, 'admin');
  await ok(client, `CREATE ${root}/A`);
  await ok(client, `SETMETADATA ${root}/A (/private/a "1" /shared/a "2")`);
  await ok(client, `SETMETADATA ${inbox} (/private/b "1" /shared/b "2")`);
  await ok(client, `RENAME ${root}/A ${root}/B`);
  assert.match(await ok(client, `GETMETADATA ${root}/B (/private/a /shared/a)`), /"1" .* "2"/);
  await ok(client, `DELETE ${root}/B`);
  assert.deepEqual(await storedNames(mailboxId, user.accountId), ['/private/b', '/shared/b']);
  await world.admin.json(['account', 'remove', user.address, '--yes']);
  assert.deepEqual(await storedNames(mailboxId, user.accountId), ['/shared/b']);
});

void test('a command beyond a bound changes nothing', async () => {
  const { client, inbox, user } = await newTeam(world, 'write');
  const large = (folder: string, name: string, bytes = 32_768) =>
    `SETMETADATA ${folder} (${name} "${'x'.repeat(bytes)}")`;
  assert.match(await client.ask(large('INBOX', '/private/a', 32_769)), /^t NO \[METADATA MAXSIZE 32768\]/);
  for (const [folder, count] of [
    [inbox, 1],
    ['INBOX', 7],
  ] as const) {
    for (let i = 0; i < count; i++) await ok(client, large(folder, `/private/${i}`));
    assert.match(await client.ask(large(folder, '/private/more')), /^t NO \[METADATA TOOMANY\]/);
    await ok(client, large(folder, '/private/0'));
  }
  await ok(client, large(inbox, '/shared/a'));
  await ok(client, `SETMETADATA Sent (${Array.from({ length: 1_000 }, (_, i) => `/shared/${i} ""`).join(' ')})`);
  assert.match(await client.ask('SETMETADATA Junk (/private/x "" /shared/x "")'), /^t NO \[METADATA TOOMANY\]/);
  assert.equal((await storedNames(user.mailboxId, user.accountId)).length, 1_007);
});

void test('nothing is set until every node is upgraded', async (t) => {
  const client = await world.client();
  t.mock.method(LocalCore.prototype, 'inspect', () => Promise.reject(refused('featureOff', 'An older node runs.')));
  assert.match(await client.ask('SETMETADATA INBOX (/private/a "1")'), /^t NO \[UNAVAILABLE\]/);
  assert.match(await ok(client, 'GETMETADATA INBOX /private/a'), /\/private\/a NIL/);
});
