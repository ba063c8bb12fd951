import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatKeyFile, generateKey, parseKeyFile } from '../../../../runtime/backup/repository/key-file.ts';
import type { OperationError } from '../../../../runtime/base/errors.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { testKey } from './world.ts';

const file = formatKeyFile(testKey);
const line = file.split('\n')[1]!;

void test('generated keys differ, and survive their file', () => {
  const key = generateKey(systemRandom);
  assert.notDeepEqual(key, generateKey(systemRandom));
  assert.deepEqual(parseKeyFile(Buffer.from(formatKeyFile(key)), 'key'), key);
});

void test('a key file is read however it was saved', () => {
  const variants = {
    crlf: file.replaceAll('\n', '\r\n'),
    cr: file.replaceAll('\n', '\r'),
    bom: `\ufeff${file}`,
    utf16le: Buffer.from(`\ufeff${file}`, 'utf16le'),
    utf16be: Buffer.from(`\ufeff${file}`, 'utf16le').swap16(),
    keyOnly: line,
    padded: `\n\t ${line}\u00a0 \n\n`,
    wrapped: `${line.slice(0, 60)}\n${line.slice(60)}`,
    quoted: `"${line}"`,
    upperCase: file.toUpperCase(),
    commentInLatin1: Buffer.from(`${line} # Büro`, 'latin1'),
  };
  for (const [name, saved] of Object.entries(variants))
    assert.deepEqual(parseKeyFile(Buffer.from(saved), name), testKey);
});

void test('anything else is refused without quoting it', () => {
  const others = ['', '# comment\n', 'a passphrase', line.slice(0, -1), line.slice(0, 40), `${line}0`, file + file];
  for (const other of [...others, line.replace('0a0b', '0b0a'), line.replace('0a0b', 'oa0b'), Buffer.from(testKey)]) {
    assert.throws(
      () => parseKeyFile(Buffer.from(other), '/etc/backup.key'),
      ({ code, message }: OperationError) =>
        code === 'backupKeyInvalid' && message.includes('/etc/backup.key') && !/passphrase|000102/.test(message),
    );
  }
});
