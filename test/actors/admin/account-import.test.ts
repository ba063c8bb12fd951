import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { authenticate } from '../../../actors/directory/account/authenticate.ts';
import { LoginThrottle, throttleLimits } from '../../../actors/directory/account/login-throttle.ts';
import { verifyPassword } from '../../../actors/directory/account/password.ts';
import { accounts, type Credential } from '../../../actors/directory/account/protocol.ts';
import { rehashIfImported } from '../../../actors/directory/account/rehash.ts';
import { type Format, readAccounts } from '../../../actors/admin/account/import/read-accounts.ts';
import type { ReadOptions } from '../../../actors/admin/account/import/entry.ts';
import { accountOf, query } from '../../../actors/admin/directory.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { tryLater } from '../../../runtime/base/errors.ts';
import { type AdminWorld, adminWorld } from './admin-world.ts';
import { dovecotHashes } from './dovecot-hashes.ts';

const [password, sha512] = dovecotHashes[0] as readonly [string, string];
const bare = sha512.replace(/^\{.*?\}/, '');
const clientAddress = '192.0.2.1';
const throttle = new LoginThrottle(systemClock, throttleLimits);

let world: AdminWorld;
let isUpgraded = true;
before(async () => {
  world = await adminWorld({
    requireFeature() {
      if (!isUpgraded) throw tryLater('featureOff', 'A node is not upgraded.');
    },
  });
  await world.json(['domain', 'add', 'x.example']);
});
after(() => world.stop());

const importing = ['account', 'import', '-', '--domain', 'x.example'];

async function credentialOf(address: string): Promise<Credential> {
  const { accountId } = await accountOf(world.context, address);
  return (await query(world.context, accounts.ref(accountId), { kind: 'credentials', scope: null }))[0] as Credential;
}

function read(text: string, options: Partial<ReadOptions> = {}, format: Format | null = null) {
  const warnings: string[] = [];
  const defaults = { domain: 'x.example', defaultScheme: null, ignoredColumns: [], onQuota: () => {} };
  const warn = (line: string): void => void warnings.push(line);
  const entries = readAccounts(text.split('\n'), format, { ...defaults, warn, ...options });
  return { accounts: entries.map(({ account }) => account), warnings };
}

void test('every hash of doveadm accepts only its password, and is replaced in place by the first login', async () => {
  await world.json(importing, dovecotHashes.map(([, hash], i) => `user${i}:${hash}::::::\n`).join(''));
  const pending = async (): Promise<number> => (await world.json(['account', 'list', '--imported-hash'])).length;
  assert.equal(await pending(), dovecotHashes.length);
  for (const [i, [plain, hash]] of dovecotHashes.entries()) {
    const login = `user${i}@x.example`;
    const imported = await credentialOf(login);
    assert.equal(await verifyPassword(imported.hash, `${plain}x`, clientAddress), false, hash);
    const answer = await authenticate(
      world.context.core,
      { login, password: plain, scope: 'mail', clientAddress },
      throttle,
    );
    assert.equal(answer.kind, 'authenticated', hash);
    const replaced = await credentialOf(login);
    assert.equal(replaced.id, imported.id, 'sessions stay open while the credential keeps its id');
    assert.match(replaced.hash, /^\$argon2id\$v=19\$m=19456,/);
    assert.equal(await verifyPassword(replaced.hash, plain, clientAddress), true);
  }
  assert.equal(await pending(), 0);
});

void test('a late rehash does not undo a password change, and a failed one does not fail the login', async () => {
  const login = 'late@x.example';
  await world.json(importing, `late:${dovecotHashes[4]?.[1]}`);
  const core = new Proxy(world.context.core, {
    get: (target, name) =>
      name === 'ask' ? () => Promise.reject(tryLater('busy', 'No commit succeeds.')) : Reflect.get(target, name),
  });
  const answer = await authenticate(core, { login, password, scope: 'mail', clientAddress }, throttle);
  assert.ok(answer.kind === 'authenticated');
  assert.equal((await credentialOf(login)).isImported, true);
  await world.json(['account', 'passwd', login]);
  const changed = await credentialOf(login);
  await rehashIfImported(world.context.core, answer, { password, clientAddress });
  const held = await query(world.context, accounts.ref(answer.facts.accountId), { kind: 'credentials', scope: null });
  assert.deepEqual(held, [changed]);
});

void test('unsupported and expensive hashes are reported by line, and the other accounts are created', async () => {
  const lines = [
    '# users',
    'md5:{MD5-CRYPT}$1$LOyFtPxs$Rz26p.p6I4vsO1OCSTvAH1',
    `good:${sha512}`,
    `slow:$2y$20$${'a'.repeat(53)}`,
    'plain:hunter22',
    `locked:!${sha512}`,
  ];
  const said = await world.cli(importing, lines.join('\n'));
  assert.deepEqual([said.status, said.text], [1, '2 created, 0 existed, 3 refused.\n']);
  assert.match(said.err, /^line 2: md5@x\.example: .*MD5-CRYPT is not supported.*account passwd/m);
  assert.match(said.err, /^line 4: .*too high/m);
  assert.match(said.err, /^line 5: .*--default-scheme/m);
  assert.doesNotMatch(said.err, /hunter22/);
  const listed = await world.json(['account', 'list']);
  assert.equal(listed.find((row: any) => row.address === 'locked@x.example').state, 'disabled');
});

void test('hashes that an older node cannot verify wait for the upgrade', async (t) => {
  isUpgraded = false;
  t.after(() => (isUpgraded = true));
  assert.match((await world.cli(importing, `early:${sha512}`)).err, /\[featureOff\]/);
  assert.equal((await world.json(importing, 'early:{PLAIN}secret')).created, 1);
});

void test('a passwd file gives names, quotas and locks, and reports the extra fields that it drops', () => {
  const { accounts: found, warnings } = read(
    [
      `a:${bare}:1000:1000:Ann Smith,12,,:/home/a::userdb_quota_rule=*:storage=1G userdb_quota_rule2=Trash:storage=+1M`,
      'b@y.example:{plain.hex}c3a420::::::userdb_quota_rule=*:storage=10 nologin allow_nets=::1',
      `c:{CRYPT}!${bare}::::::userdb_quota_storage_size=2M`,
      'd:*',
      'e:x',
    ].join('\n'),
  );
  assert.deepEqual(found, [
    { address: 'a@x.example', passwordHash: bare, displayName: 'Ann Smith', quotaBytes: 1024 ** 3 },
    { address: 'b@y.example', passwordHash: null, password: 'ä ', quotaBytes: 10_240, enabled: false },
    { address: 'c@x.example', passwordHash: bare, quotaBytes: 2 * 1024 ** 2, enabled: false },
    { address: 'd@x.example', passwordHash: null, enabled: false },
    { address: 'e@x.example', passwordHash: null },
  ]);
  assert.match(warnings.join('\n'), /line 5 has no password[^]*quota_rule2[^]*allow_nets/);
  assert.equal(read('a:!x', { defaultScheme: 'PLAIN' }).accounts[0]?.password, '!x');
  assert.throws(() => read('a:x', { domain: null }), /Line 1 .*--domain/);
});

void test('CSV is read as spreadsheets and SQL clients save it', () => {
  const expected = [
    { address: 'a@x.example', passwordHash: bare, displayName: 'Smith, "Ann"' },
    { address: 'b@x.example', passwordHash: null, password: 'se;cret', enabled: false },
  ];
  for (const text of [
    `address,password,name,enabled\na@x.example,${sha512},"Smith, ""Ann""",1\nb@x.example,se;cret,,0\n`,
    `sep=;\nUsers: all;;;\n\nE-Mail;Password;Full Name;Active;\na;${bare};"Smith, ""Ann""";TRUE;\n;;;;\nb;"se;cret";;FALSE;`,
    `id\tusername\tdomain\tpassword\tname\tactive\n1\ta\tx.example\t${bare}\tSmith, "Ann"\tt\n2\tb\tx.example\tse;cret\t\\N\tf`,
    `email|password|name|active\na|${bare}|Smith, "Ann"|Y\nb|se;cret|NULL|N\n(2 rows)`,
    `address, password, name, enabled\na, ${bare}, "Smith, ""Ann""", yes\nb, se;cret, , no`,
  ]) {
    assert.deepEqual(read(text).accounts, expected, text);
  }
  assert.match(read('user,password\na,secret\nTotal,').warnings.join(), /^line 3 has no password/);
  assert.equal(read('user,phone\na,"1\n2"', { ignoredColumns: ['Phone'] }).accounts.length, 1);
});

void test('ambiguous CSV is rejected with its line and a fix', () => {
  for (const [text, cause] of [
    ['a@x.example,secret', /Line 1 is not a CSV header/],
    ['address,pasword\na,b', /unknown column "pasword".*write "password"/],
    [`address,password\na,${'0f'.repeat(16)}`, /Line 2 .*may be a hash.*--default-scheme/],
    ['address,password\na,1.23457E+11', /Line 2 .*spreadsheet/],
    ['address,name\n\na,Smith, Ann', /Line 3 .*column without a name/],
    ['address,name\na,"Ann\nb,Bob', /Line 2 .*quoted value/],
    ['address,active\na,maybe', /Line 2 .*write 1 or 0/],
  ] as const) {
    assert.throws(() => read(text), cause);
  }
});

void test('the ANSI CSV of Excel is read once its encoding is named', async () => {
  const bytes = Buffer.from('address;name\r\nzoe;Zo\xeb \x8aimek\r\n', 'latin1');
  assert.match((await world.cli(importing, bytes)).err, /--encoding windows-1252/);
  await world.json([...importing, '--encoding', 'windows-1252'], bytes);
  const listed = await world.json(['account', 'list']);
  assert.equal(listed.find((row: any) => row.address === 'zoe@x.example').displayName, 'Zoë Šimek');
});
