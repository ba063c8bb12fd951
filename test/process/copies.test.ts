/** Copies of a node that run beside it: a rehearsal, a plain restore, and a copied data directory. All peers are mocks. */
// Tier: long
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { untilListed } from '../../drill/harness/process-mailboxes.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { until } from '../../drill/harness/wait.ts';
import type { FakeS3 } from '../support/fake-s3.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { ann, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { sendByHttp } from '../compatibility/site.ts';
import {
  attempt,
  peers,
  receive,
  remoteClient,
  run,
  set,
  startMocks,
  startOriginal,
  untilShown,
  useMocks,
  waitMsMax,
} from './copies-world.ts';

/** Backs up a node that uses every mock. The node then keeps running, but its requests can be told from those of a copy. */
async function backUpOriginal(t: TestContext) {
  const contacted = new Set<string>();
  const at = await startMocks(t, contacted);
  const { s3, original } = await startOriginal(t);
  const { dataDir } = original.spec;
  await useMocks(original, at, s3);
  await run(dataDir, 'backup create');
  await set(original, { 'objects.accessKeyId': 'original', 'alerts.heartbeat': null, 'acme.enabled': null });
  const isBy = (key: string) => (request: FakeS3['requests'][number]) =>
    request.headers.authorization?.includes(`=${key}/`);
  await until('the original uses its new key', () => s3.requests.slice(-8).every(isBy('original')), waitMsMax);
  s3.requests.length = 0;
  contacted.clear();
  const reached = (): string[] => {
    const writes = s3.requests.filter(isBy('restored')).filter(({ method }) => method !== 'GET');
    return [...new Set([...contacted, ...writes.map(({ url = '' }) => url.split('/')[2]!)])].sort();
  };
  return { s3, original, at, reached };
}

/** Restores the backup with the configuration of a production node, and gives the copy work for every peer. */
async function startRestored(t: TestContext, restore: string) {
  const { s3, original, at, reached } = await backUpOriginal(t);
  const directory = tempDir(t);
  const [dataDir, config, credentials] = [join(directory, 'copy'), join(directory, 'config'), join(directory, 's3')];
  const keys = {
    data: original.spec.dataDir,
    'acme.listen': `127.0.0.1:${await steadyPort()}`,
    'mesh.listen': `127.0.0.1:${await steadyPort()}`,
    'sendmail.socket': join(directory, 'sendmail.sock'),
    'sendmail.spool': join(directory, 'spool'),
    'discovery.url': `consul://${at.registry}/ringpost`,
    'log.syslog.url': `tcp://${at.syslog}`,
    'telemetry.otlp.endpoint': `http://${at.traces}`,
  };
  writeFileSync(
    config,
    Object.entries(keys)
      .map(([key, value]) => `${key} = "${value}"\n`)
      .join(''),
  );
  writeFileSync(credentials, 'aws_access_key_id = restored\naws_secret_access_key = secret\n');
  const from = `--from s3://bucket/backups --s3-endpoint ${s3.endpoint} --s3-credentials-file ${credentials}`;
  const printed = await run(dataDir, `${restore} ${from} --config ${config}`);
  ok(printed.includes(`start --config ${config} --data ${dataDir}`), printed);
  const smtpPort = await steadyPort();
  const listener = { address: `127.0.0.1:${smtpPort}`, proxyProtocol: true, trusted: ['127.0.0.1'] };
  const sets = [...original.spec.sets!, `smtp.listen=${JSON.stringify([listener])}`];
  const copy = ownedBy(t, await RingpostNode.start({ dataDir, smtpPort, sets, words: ['start', '--config', config] }));
  await set(copy, { 'backup.every': '1d', 'alerts.queueAge': '1s', 'alerts.fireAfter': '0' });
  await receive(copy, ann, 'second', remoteClient);
  await receive(copy, 'cy@relay.example', 'relayed', remoteClient);
  await sendByHttp(
    { id: 'copy', httpPort: copy.httpPort },
    JSON.parse(await run(dataDir, `token create ${ann} --scope api --json`)).token,
    'outbound',
  );
  await untilShown(copy, 'status', 'QueueOld');
  return { original, copy, dataDir, from, keys, reached };
}

void test('a rehearsal beside its original contacts no peer, also after a restart and on a node that joins it', async (t) => {
  const { original, copy, dataDir, from, keys, reached } = await startRestored(t, 'restore --rehearsal');
  deepEqual(reached(), []);
  await untilListed(copy, ann, 2, waitMsMax);
  const [{ id }] = JSON.parse(await run(dataDir, 'webhook list --json'));
  for (const line of [
    'backup create',
    'backup prune',
    'alerts test',
    `webhook test ${id}`,
    'certificate renew',
    'objects claim',
  ])
    match((await attempt(dataDir, line)).stderr, /\[offInRehearsal\]/, line);
  match(await run(dataDir, 'objects status'), /^Object storage is off in a rehearsal/);
  await run(dataDir, `mailbox restore ${ann}`);
  await copy.stop();
  match((await attempt(dataDir, `backup prune --keep daily=1 ${from}`)).stderr, /\[offInRehearsal\]/);

  ownedBy(t, await copy.restart(copy.spec));
  match(await run(dataDir, 'status'), /^REHEARSAL: /m);
  const { token } = JSON.parse(await run(dataDir, 'token create --json'));
  const joined = `${dataDir}2`;
  const sets = `--set mesh.listen=127.0.0.1:${await steadyPort()} --set discovery.url=${keys['discovery.url']}`;
  await run(joined, `join ${keys['mesh.listen']} --token ${token} --node n2 ${sets}`);
  ownedBy(t, await RingpostNode.start({ ...original.spec, dataDir: joined, words: ['start'] }));
  equal(JSON.parse(await run(joined, 'status --json')).isRehearsal, true);
  equal(JSON.parse(await run(original.spec.dataDir, 'status --json')).isRehearsal, false);
  deepEqual([reached(), existsSync(keys['sendmail.socket']), existsSync(keys['sendmail.spool'])], [[], false, false]);
});

void test('a plain restore contacts every peer, but keeps the objects of its original', onlyInLongRun, async (t) => {
  const { original, copy, dataDir, reached } = await startRestored(t, 'restore');
  for (const peer of [...peers, 'objects', 'backups'])
    await until(`${peer} is contacted`, () => reached().includes(peer), waitMsMax);
  await run(dataDir, 'objects recall');
  await untilShown(copy, 'objects status', ' 0 to be deleted');
  match(await run(original.spec.dataDir, 'objects verify'), /Verified 1 object/);
  match(await run(original.spec.dataDir, 'objects status'), /no problems/);
});

void test(
  'a copied data directory deletes no object, and its original resumes after a claim',
  onlyInLongRun,
  async (t) => {
    const { original: stopped, s3 } = await startOriginal(t);
    const { dataDir } = stopped.spec;
    await stopped.stop();
    cpSync(dataDir, `${dataDir}2`, { recursive: true, preserveTimestamps: true });
    const copy = ownedBy(t, await stopped.restart({ dataDir: `${dataDir}2` }));
    await run(copy.spec.dataDir, 'objects recall');
    await untilShown(copy, 'status --json', 'objectOwnerUnconfirmed');
    const original = ownedBy(t, await RingpostNode.start({ ...stopped.spec, words: ['start'] }));
    for (const node of [original, copy]) await untilShown(node, 'status --json', 'objectStoreShared');
    match((await attempt(copy.spec.dataDir, 'objects claim')).stderr, /\[objectCopyRunning\]/);
    await receive(original, ann, 'second');
    await untilShown(original, 'objects status', '2 objects');
    await copy.stop();

    await until(
      'the claim is accepted',
      async () => (await attempt(dataDir, 'objects claim')).status === 0,
      waitMsMax,
      500,
    );
    match(await run(dataDir, 'objects verify'), /Verified 2 objects/);
    await run(dataDir, 'objects recall');
    await until(
      'the objects are deleted',
      () => [...s3.objects.keys()].every((name) => name.includes('/probe/')),
      waitMsMax,
    );
    match(await run(dataDir, 'objects status'), /no problems/);
  },
);

void test('the schedule of a copy prunes no backup of its original, and raises an alert until a claim', async (t) => {
  const target = join(tempDir(t), 'backups');
  const stopped = await nodeFor(t, { sets: [`dns.servers=127.0.0.1:${await steadyPort()}`] });
  const { dataDir } = stopped.spec;
  await set(stopped, {
    'backup.every': 'none',
    'backup.target': target,
    'alerts.checkEvery': '200ms',
    'alerts.fireAfter': '0',
  });
  await stopped.stop();
  cpSync(dataDir, `${dataDir}2`, { recursive: true });
  const original = ownedBy(t, await stopped.restart());
  const { id } = JSON.parse(await run(dataDir, 'backup create --json'));
  await original.stop();

  const copy = ownedBy(t, await stopped.restart({ dataDir: `${dataDir}2` }));
  await set(copy, { 'backup.verifyEvery': 'none', 'backup.every': '1d' });
  await untilShown(copy, 'status', 'StorageShared');
  match(await run(copy.spec.dataDir, 'status'), /fix: .*backup prune --claim/);
  match((await attempt(copy.spec.dataDir, 'backup prune --claim')).stderr, new RegExp(`A copy made 1 backup.*${id}`));
  // A changed setting ends the wait for the next attempt.
  await set(copy, { 'backup.rate': '1G' });
  await until(
    'the problem ends',
    async () => !(await run(copy.spec.dataDir, 'status')).includes('backupTargetShared'),
    waitMsMax,
    250,
  );
});
