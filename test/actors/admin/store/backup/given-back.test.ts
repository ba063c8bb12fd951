/** A restore to an earlier time lists what it gives back, and the listed commands take it away again. */
// Tier: heavy
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { generateKey } from 'openpgp';
import { restoreMailStore } from '../../../../../app/restore-store.ts';
import { GivenBackCollector, listedPerKindMax } from '../../../../../runtime/backup/restore/given-back.ts';
import type { GivenBack } from '../../../../../runtime/backup/restore/protocol.ts';
import { minuteMs } from '../../../../../runtime/base/durations.ts';
import { MemoryStore } from '../../../../../runtime/store/memory-store.ts';
import { tempDir } from '../../../../support/process-place.ts';
import { adminWorld, say, worldTimeMs } from '../../admin-world.ts';
import { backUpTo, repositoryAt } from './back-up.ts';

const kindsOf = (items: readonly GivenBack[]): string[] => [...new Set(items.map(({ kind }) => kind))].sort();

void test('it lists each kind, omits what it has carried over, and every command works', async (t) => {
  const world = await adminWorld();
  t.after(() => world.stop());
  const { office } = world;
  const directory = tempDir(t);
  const target = join(directory, 'target');
  async function run(...lines: string[]): Promise<void> {
    for (const line of lines) await world.json(line.replaceAll(/@(?= |$)/g, '@example.org').split(' '));
  }

  writeFileSync(join(directory, 'out.sieve'), 'redirect "thief@outside.test";');
  await run(
    'domain add example.org',
    'domain add example.net',
    ...['ann', 'bob', 'left', 'gone', 'robbed', 'old'].map((name) => `account add ${name}@`),
    'token create robbed@ --scope api',
    'app-password create robbed@ phone',
    'account set robbed@ --forward ann@',
    `sieve put robbed@ ${directory}/out.sieve`,
    'account away robbed@ --until 2099-01-01 --deputy ann@ --access',
    'calendar link robbed@',
    'calendar share ann@ bob@ write',
    'calendar share bob@ ann@ write --meeting-mail --private-events',
    'shared grant ann@ left@ read',
    'shared grant ann@ bob@ write',
    'group create team@ ann@ bob@ --owner bob@',
    'group create past@ ann@',
    'contacts share ann@ team@ read',
    'address add info@ --to ann@',
    'address add both@ --to ann@ bob@',
    'role add desk --permission account.read,trace.read,queue.read',
    'operator add eve --role admin --role desk',
    'operator add max --role admin --without-password',
    'operator token eve',
    'account send-as ann@ --grant bob@',
  );
  const key = await generateKey({ userIDs: { email: 'robbed@example.org' }, date: new Date(1_000) });
  await world.json(['pgp-key', 'add', 'robbed@example.org'], key.publicKey);
  const send = () => office.send('eve@outside.test', ['ann@example.org'], `Subject: ${worldTimeMs()}\r\n\r\nPay\r\n`);
  const phish = await send();
  await world.pass(minuteMs);
  const { id } = await backUpTo(world, target);
  const at = new Date(worldTimeMs()).toISOString();

  await world.pass(minuteMs);
  const newer = await send();
  await world.rest();
  await run(
    `mailbox recall ${phish}`,
    `mailbox recall ${newer}`,
    'account offboard left@',
    'account remove gone@',
    'account rename old@ new@',
    'account secure robbed@',
    'calendar share ann@ bob@ read',
    'calendar share bob@ ann@ write --meeting-mail',
    'contacts unshare ann@ team@',
    'shared grant ann@ bob@ read',
    'shared grant ann@ bob@ none --folder Sent',
    'legal-hold add ann@ --name falcon',
    'group remove-member team@ bob@',
    'group set team@ --remove-owner bob@',
    'group remove past@',
    'address remove info@',
    'address set both@ --remove bob@',
    'domain remove example.net',
    'operator set eve --disable --role desk --domain example.org --without-password',
    'operator revoke eve --all',
    'operator remove max',
    'role set desk --revoke trace.read --revoke queue.read',
    'account send-as ann@ --revoke bob@',
  );
  await backUpTo(world, target);

  const restore = (...more: string[]) =>
    say(['restore', '--from', target, '--at', at, '--data', join(directory, String(more.length)), ...more]);
  const { text } = await restore();
  assert.ok(text.includes(`is back where the backup has it.\n    ringpost mailbox recall ${phish}\n`), text);
  assert.ok(!text.includes(newer), text);
  assert.match(text, /Changes after .* are unknown/);

  const notCarried = 'account address aliasTarget domain group groupMember groupOwner operator recalledMessage';
  assert.deepEqual(kindsOf(JSON.parse((await restore('--json')).text).givenBack.items), notCarried.split(' '));

  const exact = JSON.parse((await restore('--exact', '--json')).text);
  const carried =
    'absence appPassword calendarLink calendarShare forward legalHold operatorRights operatorToken password pgpKey ' +
    'script sendAs share signIn token';
  assert.deepEqual(kindsOf(exact.givenBack.items), `${notCarried} ${carried}`.split(' ').sort());
  assert.match(JSON.stringify(exact.givenBack), /share bob@example.org ann@example.org write [^"]*--meeting-mail"/);
  assert.deepEqual([exact.comparedWith, exact.carriedOver, exact.undone], [null, [], []]);

  const repository = await repositoryAt(target);
  const reader = await repository.read(id);
  const later = await repository.read(null);
  t.after(() => Promise.all([reader.close(), later.close()]));
  await office.restore(reader);
  for (const { command } of exact.givenBack.items as GivenBack[]) {
    const { status, err } = await office.cli(
      command!
        .split(' ')
        .slice(1)
        .map((word) => word.replaceAll("'", '')),
    );
    assert.equal(status, 0, `${command}: ${err}`);
  }
  await office.rest();

  const again = { reader: await office.backUp(), later, isExact: true, store: new MemoryStore(), nowMs: worldTimeMs() };
  // The new passwords differ from those of the newer backup, and this backup is younger than the second message.
  assert.deepEqual(
    (await restoreMailStore(again)).givenBack.items.map((item) => item.text),
    [
      'left@example.org: its replaced password works.',
      'robbed@example.org: its replaced password works.',
      `The recalled message ${newer} is back where the backup has it.`,
    ],
  );
});

void test('a kind with very many items is counted, and hides no other kind', () => {
  const collector = new GivenBackCollector();
  for (let at = 0; at < listedPerKindMax + 7; at++) collector.add({ kind: 'token', text: `${at}`, command: null });
  collector.add({ kind: 'account', text: 'last', command: null });

  const { items, omitted } = collector.list;
  assert.deepEqual([items.length, items.at(-1)!.text, omitted], [listedPerKindMax + 1, 'last', { token: 7 }]);
});
