import { deepEqual, equal, rejects, throws } from 'node:assert/strict';
import { readdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { directoryStore } from '../../../runtime/objects/directory-store.ts';
import { openObjectStore } from '../../../runtime/objects/open.ts';
import { MemoryObjectStore } from '../../support/memory-object-store.ts';
import { namesIn, objectStoreContract } from '../../support/object-store-contract.ts';
import { tempDir } from '../../support/process-place.ts';

objectStoreContract('directory', (t) => directoryStore(join(tempDir(t), 'target')));
objectStoreContract('memory', () => new MemoryObjectStore());

const bytes = Buffer.from('intact');

void test('a target is a directory or an s3:// URL, and a mistyped URL does not become a directory', () => {
  equal(openObjectStore('backups/2026-01-01T10:00/').location, resolve('backups/2026-01-01T10:00'));
  const options = { endpoint: 'http://127.0.0.1:1', accessKey: 'a', secretKey: 's' };
  equal(openObjectStore('S3://bucket//a/b/', options).location, 's3://bucket/a/b');
  for (const text of [
    '',
    's3:/bucket',
    's3:bucket',
    's3://',
    's3://Bucket',
    'https://s3.example/b',
    's3://bucket/../x',
  ]) {
    throws(() => openObjectStore(text, options), { code: 'badTarget' }, text);
  }
  for (const text of ['s3://key:hunter2@bucket', 's3://key:hunter2/x@bucket']) {
    throws(() => openObjectStore(text), { code: 'badTarget', message: /^(?!.*hunter2)/ });
  }
});

void test('only the owner can read the directory and its objects', async (t) => {
  const root = join(tempDir(t), 'target');
  await directoryStore(root).put('packs/1', bytes);
  const modes = ['', 'packs', 'packs/1'].map((name) => statSync(join(root, name)).mode & 0o777);
  deepEqual(modes, [0o700, 0o700, 0o600]);
});

void test('a missing parent, a file, and a directory that disappears are errors and not an empty store', async (t) => {
  const root = tempDir(t);
  writeFileSync(join(root, 'file'), '');
  const unmounted = directoryStore(join(root, 'gone'));
  await unmounted.put('a', bytes);
  rmSync(unmounted.location, { recursive: true });
  for (const store of [directoryStore(join(root, 'disk/target')), directoryStore(join(root, 'file')), unmounted]) {
    await rejects(store.put('a', bytes), { code: 'targetMissing' });
    await rejects(store.get('a'), { code: 'targetMissing' });
    await rejects(namesIn(store), { code: 'targetMissing' });
  }
  deepEqual(readdirSync(root), ['file']);
});

void test('the leftovers of a killed writer are never listed, and are removed once they are old', async (t) => {
  const root = tempDir(t);
  await directoryStore(root).put('a', bytes);
  const incomplete = join(root, '.incomplete');
  for (const name of ['old', 'recent']) writeFileSync(join(incomplete, name), 'half');
  utimesSync(join(incomplete, 'old'), 1_000, 1_000);
  const store = directoryStore(root);
  deepEqual(await namesIn(store), ['a']);
  await store.put('b', bytes);
  deepEqual(readdirSync(incomplete), ['recent']);
});
