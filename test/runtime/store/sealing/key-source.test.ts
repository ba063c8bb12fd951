/** The forms and sources of the store key, and the commands that create one. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { formCluster } from '../../../../cluster/admin/cli/forming.ts';
import { formatKeyFile, generateKey } from '../../../../runtime/backup/repository/key-file.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { provideKeyFile } from '../../../../runtime/cli/first-store-key.ts';
import { configSchema } from '../../../../app/config.ts';
import { KeyRing } from '../../../../runtime/store/sealing/key-ring.ts';
import { loadStoreKey, readStoreKeyFile } from '../../../../runtime/store/sealing/key-source.ts';
import { formatStoreKey, parseStoreKey, storeKeyOf } from '../../../../runtime/store/sealing/store-key.ts';
import { runInProcess } from '../../../compatibility/surface/command-line.ts';
import { tempDir } from '../../../support/process-place.ts';

const bytes = Buffer.from(Array.from({ length: 32 }, (_, at) => 255 - at * 5));
const key = storeKeyOf(bytes, 'the test');
const file = formatStoreKey(key);
const line = file.split('\n')[1]!;

const load = (sets: readonly string[], environment = {}) =>
  loadStoreKey(configSchema.load({ sets }).config.store, {
    clock: systemClock,
    environment: { PATH: '/usr/bin:/bin', ...environment },
  });

void test('a store key is read as editors, password managers and key services save it', () => {
  const forms = [
    file,
    `\ufeff${file.replaceAll('\n', '\r\n')}`,
    Buffer.from(`\ufeff${file}`, 'utf16le'),
    `  "${line.toUpperCase()}"\n\n`,
    `${line.slice(0, 40)}\n${line.slice(40)} # mx1`,
    `${bytes.toString('hex')}\n`,
    `${bytes.toString('base64')}\n`,
    bytes.toString('base64url'),
    bytes,
  ];
  for (const form of forms) assert.equal(parseStoreKey(Buffer.from(form), 'f').fingerprint, key.fingerprint);
});

void test('anything else is refused with its cause, and is not quoted', () => {
  const cases = [
    ['# only a comment\n', /contains no key/],
    [line.slice(0, -1), /incomplete, mistyped/],
    [line.replace('fffa', 'fffb'), /incomplete, mistyped/],
    [file + file, /more than one key/],
    [formatKeyFile(generateKey(systemRandom)), /a backup key/],
    ['fffa is a password of 32 letters', /contains neither/],
    ['fffa ist ein Passwort mit Größe'.slice(0, 30), /contains neither/],
    [bytes.toString('hex', 0, 16), /contains neither/],
    ['f'.repeat(70_000), /too large/],
  ] as const;
  for (const [text, message] of cases) {
    const parse = () => parseStoreKey(Buffer.from(text), 'f');
    assert.throws(parse, { code: 'storeKeyInvalid', message });
    assert.throws(parse, (error: Error) => !error.message.includes('fff'));
  }
});

void test('the key comes from one source: a file, a credential or a command', async (t) => {
  const directory = tempDir(t);
  const path = join(directory, 'key');
  writeFileSync(path, file);
  const environment = { CREDENTIALS_DIRECTORY: directory };
  for (const set of [`store.keyFile=${path}`, 'store.keyCredential=key', `store.keyCommand=cat ${path} | tail -n 1`]) {
    assert.equal((await load([set], environment))?.fingerprint, key.fingerprint);
  }
  assert.equal(await load([]), undefined);
  assert.throws(() => load([`store.keyFile=${path}`, 'store.keyCredential=key']), /more than one source/);
  await assert.rejects(load([`store.keyFile=${path}x`]), { code: 'storeKeyUnreadable', message: /does not exist/ });
  await assert.rejects(load([`store.keyFile=${directory}`]), { code: 'storeKeyUnreadable' });
  await assert.rejects(load(['store.keyCredential=key']), { code: 'storeCredentialMissing' });
  await assert.rejects(load(['store.keyCredential=other'], environment), { code: 'storeCredentialMissing' });
  const { warnings } = configSchema.load({ sets: [`data=${directory}`, `store.keyFile=${path}`] });
  assert.match(warnings.join(), /inside the data directory/);
});

void test('a key command that fails, floods or hangs is reported with the reason', async () => {
  const cases = [
    [`echo ${line}; echo access denied >&2; exit 3`, /status 3 \(access denied\)/],
    ['no-such-program | cat', /printed nothing \(.*not found/],
    ['yes', /too large/],
  ] as const;
  for (const [command, message] of cases) {
    await assert.rejects(load([`store.keyCommand=${command}`]), { code: 'storeKeyCommandFailed', message });
  }
  const hanging = load(['store.keyCommand=sleep 600 | cat', 'store.keyCommandTimeoutMs=100']);
  await assert.rejects(hanging, { code: 'storeKeyCommandFailed', message: /within 100 ms/ });
});

void test('store keygen creates a private file, and replaces neither a file nor a link', async (t) => {
  const [path, link] = [join(tempDir(t), 'key'), join(tempDir(t), 'link')];
  const { stdout } = await runInProcess(['store', 'keygen', path, '--json']);
  assert.deepEqual(JSON.parse(stdout.toString()), { path, fingerprint: (await readStoreKeyFile(path)).fingerprint });
  assert.equal(statSync(path).mode & 0o777, 0o600);
  const before = readFileSync(path);
  symlinkSync(`${link}-target`, link);
  for (const taken of [path, link])
    assert.match((await runInProcess(['store', 'keygen', taken])).stderr, /storeKeyExists/);
  assert.deepEqual(readFileSync(path), before);
});

void test('init refuses a key that cannot be read, and creates nothing', async (t) => {
  const data = join(tempDir(t), 'data');
  const sources = { sets: [`data=${data}`, `store.keyFile=${data}.key`] };
  const forming = formCluster({ configSchema, sources, node: null, clock: systemClock, random: systemRandom });
  await assert.rejects(forming, { code: 'storeKeyUnreadable' });
  assert.ok(!existsSync(data));
});

void test('setup creates no new key for data that needs an earlier one', async (t) => {
  const [data, path] = [tempDir(t), join(tempDir(t), 'key')];
  new KeyRing(data, key, systemRandom).addKey();
  await provideKeyFile(path, data, systemRandom);
  assert.ok(!existsSync(path));
});
