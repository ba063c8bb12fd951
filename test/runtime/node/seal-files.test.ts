/** The secret files beside the store: their conversion, and reading them with and without the key. */
import assert from 'node:assert/strict';
import { linkSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { emptyLedger } from '../../../actors/operations/alerts/ledger.ts';
import { localCopyIn } from '../../../actors/operations/alerts/local-copy.ts';
import { prepareFounding } from '../../../cluster/identity/founding.ts';
import {
  readCaCertificate,
  readIdentity,
  readMembership,
  readPendingCa,
} from '../../../cluster/identity/identity-files.ts';
import { systemClock as clock } from '../../../runtime/base/clock.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { systemRandom as random } from '../../../runtime/base/random.ts';
import { readAcmeCopy, writeAcmeCopy } from '../../../runtime/lifecycle/acme-certificates.ts';
import { ownCertificatePaths } from '../../../runtime/lifecycle/certificate-files.ts';
import { certificateFileProblems } from '../../../runtime/lifecycle/certificate-problems.ts';
import { openCertificate } from '../../../runtime/lifecycle/certificate.ts';
import { sealSecretFiles } from '../../../runtime/node/seal-files.ts';
import { setFilesKey } from '../../../runtime/store/sealing/files-key.ts';
import { KeyRing } from '../../../runtime/store/sealing/key-ring.ts';
import { storeKeyOf } from '../../../runtime/store/sealing/store-key.ts';
import { tempDir } from '../../support/process-place.ts';

const keyOf = (fill: number) => storeKeyOf(Buffer.alloc(32, fill), 'a test');
const ignore = (): void => undefined;
const log = { info: ignore, warn: ignore, error: () => assert.fail('an error was logged') };
const useOf = (dataPath: string) => ({ dataPath, hostname: 'mail.example.org', expiryWarnMs: 0 });

async function ownCertificate(dataPath: string) {
  const certificate = await openCertificate({ ...useOf(dataPath), clock, random, log, changed: ignore });
  certificate.close();
  return certificate.current;
}

async function writeSecrets(dataPath: string): Promise<void> {
  await prepareFounding({ dataDirectory: dataPath, clusterId: 'c1', node: nodeId('n1'), address: '', clock });
  const pem = await ownCertificate(dataPath);
  await writeAcmeCopy(dataPath, [{ ...pem, name: 'mail.example.org', startsMs: 1, expiresMs: 2 }]);
  const ledger = emptyLedger;
  await localCopyIn(dataPath, log).write(JSON.stringify({ settings: { password: 'PRIVATE' }, domains: [], ledger }));
}

const readSecrets = (dataPath: string) =>
  Promise.all([
    readIdentity(dataPath),
    readPendingCa(dataPath),
    ownCertificate(dataPath),
    readAcmeCopy(dataPath),
    localCopyIn(dataPath, log).read(),
  ]);

const filesInClear = (dataPath: string): string[] =>
  readdirSync(dataPath, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(dataPath, name)).isFile() && readFileSync(join(dataPath, name)).includes('PRIVATE'))
    .sort();

async function encrypted(t: TestContext): Promise<string> {
  const path = tempDir(t);
  new KeyRing(path, keyOf(1), random).addKey();
  await writeSecrets(path);
  return path;
}

void test('secret files: existing ones are converted, and survive a rotation', async (t) => {
  const path = tempDir(t);
  await writeSecrets(path);
  const before = await readSecrets(path);
  const names = ['alerts.json', 'cluster-ca-key.pem', 'mesh-key.pem', 'tls/acme.json', 'tls/key.pem'];
  assert.deepEqual(filesInClear(path), names);
  writeFileSync(join(path, 'mesh-key.pem.new'), 'PRIVATE, left by a crash');
  const ring = new KeyRing(path, keyOf(1), random);
  ring.whenFilesKey(() => sealSecretFiles(path, log, true));
  ring.addKey();
  assert.deepEqual(filesInClear(path), []);
  ring.keepOnly(ring.addKey());
  ring.wrapWith([keyOf(2)]);
  new KeyRing(path, keyOf(2), random).whenFilesKey(() => sealSecretFiles(path, log, true));
  assert.deepEqual(await readSecrets(path), before);
  assert.equal(before[4]?.settings?.password, 'PRIVATE');
});

void test('secret files: new ones are encrypted, and commands work without the key', async (t) => {
  const path = await encrypted(t);
  assert.deepEqual(filesInClear(path), []);
  setFilesKey(path, undefined);
  await assert.rejects(readIdentity(path), { code: 'fileEncrypted' });
  assert.equal((await readMembership(path))?.clusterId, 'c1');
  assert.match((await readCaCertificate(path)) ?? '', /BEGIN CERTIFICATE/);
  assert.deepEqual(await certificateFileProblems(useOf(path), clock.nowMs()), []);
  assert.equal((await readAcmeCopy(path))[0]?.name, 'mail.example.org');
});

void test('secret files: one that is put in the place of another is rejected', async (t) => {
  const path = await encrypted(t);
  writeFileSync(join(path, 'mesh-key.pem'), readFileSync(join(path, 'cluster-ca-key.pem')));
  await assert.rejects(readIdentity(path), { code: 'dataFileDamaged' });
});

for (const [kind, link] of [
  ['symbolic', symlinkSync],
  ['hard', linkSync],
] as const) {
  void test(`secret files: the operator's file behind a ${kind} link is left intact`, async (t) => {
    const path = await encrypted(t);
    const own = join(tempDir(t), 'key.pem');
    writeFileSync(own, 'PRIVATE');
    rmSync(join(path, 'tls/key.pem'));
    link(own, join(path, 'tls/key.pem'));
    sealSecretFiles(path, log, true);
    assert.equal(readFileSync(own, 'utf8'), 'PRIVATE');
  });
}

void test("secret files: the operator's key in a linked directory is left intact", async (t) => {
  const [path, own] = [tempDir(t), tempDir(t)];
  symlinkSync(own, join(path, 'tls'));
  await writeSecrets(path);
  writeFileSync(join(own, 'key.pem.new'), 'PRIVATE');
  new KeyRing(path, keyOf(1), random).addKey();
  sealSecretFiles(path, log, true);
  assert.deepEqual(filesInClear(own), ['key.pem', 'key.pem.new']);
});

void test('secret files: tls.key may name the key in the data directory, which is converted', async (t) => {
  const path = tempDir(t);
  const before = await ownCertificate(path);
  new KeyRing(path, keyOf(1), random).addKey();
  sealSecretFiles(path, log, true);
  const use = { ...useOf(path), configured: ownCertificatePaths(path) };
  const certificate = await openCertificate({ ...use, clock, random, log, changed: ignore });
  certificate.close();
  assert.deepEqual(certificate.current, before);
  setFilesKey(path, undefined);
  assert.deepEqual(await certificateFileProblems(use, clock.nowMs()), []);
});
