/** `ringpost cluster fork` on the copy of a mail server. All outside systems are mocks. */
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { showMail, untilListed } from '../../drill/harness/process-mailboxes.ts';
import { until } from '../../drill/harness/wait.ts';
import { readDataHeader } from '../../runtime/store/data-directory.ts';
import { sendByHttp } from '../compatibility/site.ts';
import { Remote } from '../support/courier-remote.ts';
import { filesWith } from '../support/directory-content.ts';
import { ann, atEnd, ownedBy, tempDir } from '../support/process-place.ts';
import {
  attempt,
  receive,
  run,
  set,
  startMocks,
  startOriginal,
  untilShown,
  useMocks,
  waitMsMax,
} from './copies-world.ts';
import { runInProcess } from '../compatibility/surface/command-line.ts';

void test('a fork of an encrypted node has its mail, contacts no outside system, and can be undone', async (t) => {
  const key = join(tempDir(t), 'store.key');
  await runInProcess(['store', 'keygen', key]);
  const contacted = new Set<string>();
  const at = await startMocks(t, contacted);
  const { s3, original } = await startOriginal(t, [`store.keyFile=${key}`, 'store.compression=false']);
  const { dataDir: real } = original.spec;
  await useMocks(original, at, s3);
  const { token } = JSON.parse(await run(real, `token create ${ann} --scope api --json`));
  await sendByHttp({ id: 'original', httpPort: original.httpPort }, token, 'queued');
  const fork = `cluster fork --set store.keyFile=${key}`;
  match((await attempt(real, `${fork} --yes`)).stderr, /\[dataDirectoryInUse\]/);
  // Frees the local bytes of the message that is in the bucket.
  await original.admin('store-compact-plan');
  await original.stop();

  const dataDir = `${real}2`;
  cpSync(real, dataDir, { recursive: true });
  writeFileSync(join(dataDir, 'copy-of.json'), '{}');
  contacted.clear();
  s3.requests.length = 0;
  match((await attempt(dataDir, fork)).stderr, /Add --yes/);
  match(await run(dataDir, `${fork} --yes`), /Data: all \d+ shards.*Held in the queue: 1 entry/s);
  match(await run(dataDir, `${fork} --yes`), /Nothing was changed/);
  notEqual(readDataHeader(dataDir).clusterId, readDataHeader(real).clusterId);
  notEqual(readFileSync(join(dataDir, 'cluster-ca.pem'), 'utf8'), readFileSync(join(real, 'cluster-ca.pem'), 'utf8'));
  deepEqual([filesWith(dataDir, 'body-queued'), filesWith(dataDir, 'PRIVATE KEY')], [[], []]);

  const sets = [
    ...original.spec.sets!,
    'rehearsal.recipients=tess@example.net',
    `discovery.url=consul://${at.registry}/mail`,
  ];
  const copy = ownedBy(t, await original.restart({ dataDir, sets }));
  match(await run(dataDir, 'status'), /^REHEARSAL: This is a test cluster/m);
  match((await showMail(copy, ann, (await untilListed(copy, ann, 1, waitMsMax))[0]!.uid)).toString(), /Subject: first/);
  await set(copy, { 'backup.every': '1d', 'alerts.queueAge': '1s', 'alerts.fireAfter': '0' });
  await receive(copy, ann, 'second');
  for (const line of ['queue release --all --yes', 'queue list'])
    match((await attempt(dataDir, line)).stderr, /test cluster\. An entry is never sent/);
  await untilShown(copy, 'queue list --json', 'sends only to rehearsal.recipients');
  await untilShown(copy, 'status', 'QueueOld');
  deepEqual([[...contacted], [...new Set(s3.requests.map(({ method }) => method))]], [[], ['GET']]);

  const relay = new Remote({}, { ip: '127.0.0.1' });
  await relay.listen();
  atEnd(t, () => relay.stop());
  await set(copy, { relay: `127.0.0.1:${relay.port}` });
  await copy.cli(['send', '--from', ann, '--to', 'tess@example.net', '--subject', 'own'], 'Hello');
  await until("the tester's message is sent", () => relay.mails.length > 0, waitMsMax);
  deepEqual(
    relay.lines.filter((line) => line.startsWith('RCPT')),
    ['RCPT TO:<tess@example.net>'],
  );

  match((await attempt(dataDir, `${fork} --undo --yes`)).stderr, /\[dataDirectoryInUse\]/);
  await copy.stop();
  await run(dataDir, `${fork} --undo --yes`);
  deepEqual(readDataHeader(dataDir), readDataHeader(real));
  equal(existsSync(join(dataDir, 'copy-of.json')), true);
});
