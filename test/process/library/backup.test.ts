/** The backup commands on library clusters. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { defineActor, listActors } from '../../../library/runtime.ts';
import { drawer } from '../../library/fixtures/drawer.ts';
import { digestsOf, filesWith } from '../../support/directory-content.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { ann, nodeFor } from '../../support/process-place.ts';
import {
  account,
  assertTotal,
  newPath,
  ringpost,
  screen,
  start,
  startTransfers,
  stopAll,
  waitMs,
} from './backup-world.ts';

const noteOf = (rowVersion: number) =>
  defineActor({
    name: 'note',
    rowVersion,
    upgradeRow: (value, fromVersion) => `${String(value)} from ${fromVersion}`,
    commands: { write: (turn, text: string) => turn.put('text', text) },
    queries: { read: (view) => view.get<string>('text') },
  });
const note = noteOf(2);
const kinds = [account, note];

void test('a backup during transfers restores the total, the IDs, the row versions and the kinds', async (t) => {
  const [data, target, restored] = [newPath(t), newPath(t), newPath(t)];
  const original = await start(t, data, { kinds });
  await original.actor(note, 'a').ask('write', 'before');
  await startTransfers(original);
  assert.match(await screen(`backup create --data ${data} --to ${target}`), /, [1-9]\d* pending notice/);
  await original.actor(note, 'a').ask('write', 'after');
  await stopAll(original);
  assert.match(readFileSync(join(target, 'ringpost-backup'), 'utf8'), /"format":2/);
  assert.equal((await ringpost(`mailbox restore ${ann} --from ${target} --data ${restored}`)).code, 'backupOfLibrary');

  await screen(`restore --from ${target} --data ${restored}`);
  for (const lacking of [[account], [account, noteOf(1)]])
    await assert.rejects(start(t, restored, { kinds: lacking }), { code: 'kindsMissing' });
  const newer = noteOf(3);
  const node = await start(t, restored, { kinds: [account, newer] });
  await assertTotal(node);
  assert.equal(await node.actor(newer, 'a').query('read'), 'before from 2');
});

void test('a backup restores deleted actors as deleted, and keeps what was written after a deletion', async (t) => {
  const [data, target, restored] = [newPath(t), newPath(t), newPath(t)];
  const original = await start(t, data, { kinds: [drawer] });
  await original.actor(drawer, 'gone').ask('take', [['rows', 'old', 3_000]], { id: 'fill' });
  await original.actor(drawer, 'gone').ask('take', [['delete']]);
  await original.actor(drawer, 'again').ask('take', [['rows', 'old', 3_000], ['delete'], ['rows', 'new', 1]]);
  await screen(`backup create --data ${data} --to ${target}`);
  await stopAll(original);

  await screen(`restore --from ${target} --data ${restored}`);
  const node = await start(t, restored, { kinds: [drawer] });
  await node.actor(drawer, 'gone').ask('take', [['rows', 'old', 3_000]], { id: 'fill' });
  assert.deepEqual(await Array.fromAsync(listActors(node, drawer)), ['again']);
  assert.match(await screen(`actor show drawer again --data ${restored}`), /rows:\n {2}\["new",0].*\ntimers: none/);
});

/** Starts three nodes, the first of them on `data`. */
async function clusterOn(t: TestContext, data: string) {
  const address = async () => `127.0.0.1:${await steadyPort()}`;
  const first = await start(t, data, { kinds, listen: await address() });
  const add = async (nodeId: string) => {
    const { token, address: seed } = JSON.parse((await ringpost(`token create --json --data ${data}`)).out);
    return await start(t, newPath(t), { kinds, nodeId, listen: await address(), seeds: [seed], token });
  };
  const nodes = [first, await add('n2'), await add('n3')] as const;
  const isHealthy = async () => (await ringpost(`cluster status --check --data ${data}`)).code === null;
  await until('the cluster is healthy', isHealthy, waitMs, 1_000);
  return nodes;
}

void test('an encrypted backup outlasts the stop of a node, and grows into a cluster', onlyInLongRun, async (t) => {
  const [data, target, restored, key] = [newPath(t), newPath(t), newPath(t), newPath(t)];
  const nodes = await clusterOn(t, data);
  const text = 'x'.repeat(16_000);
  await Promise.all(Array.from({ length: 256 }, (_, at) => nodes[0].actor(note, String(at)).ask('write', text)));
  await startTransfers(nodes[0]);
  await screen(`backup keygen ${key}`);

  const reading = Promise.withResolvers<ChildProcess>();
  const backup = ringpost(
    `backup create --data ${data} --to ${target} --key-file ${key} --rate 300K --progress`,
    (child) => child.stderr!.on('data', (line: string) => line.includes('MiB read') && reading.resolve(child)),
  );
  const child = await Promise.race([reading.promise, backup.then((ended) => assert.fail(ended.text))]);
  child.kill('SIGSTOP');
  await nodes[2].close();
  const wasFinished = existsSync(join(target, 'backups'));
  child.kill('SIGCONT');
  assert.deepEqual([wasFinished, (await backup).code], [false, null]);
  await stopAll(...nodes);

  await screen(`restore --from ${target} --data ${restored}`, 'backupKeyMissing');
  await screen(`restore --from ${target} --key-file ${key} --data ${restored}`);
  const [first, second] = await clusterOn(t, restored);
  await screen(`backup create --data ${restored} --to ${target} --key-file ${key}`);
  await first.close();
  await assertTotal(second);
  assert.equal(await second.actor(note, '255').query('read'), text);
});

void test('a dead letter is restored into an encrypted store, and can be retried', onlyInLongRun, async (t) => {
  const [data, target, restored, key] = [newPath(t), newPath(t), newPath(t), newPath(t)];
  let isFixed = false;
  const echo = defineActor({
    name: 'echo',
    commands: { send: (turn): void => turn.tell(echo, 'b', 'keep', 'confidential') },
    notices: { keep: (turn, text: string) => turn.put('text', isFixed ? text : assert.fail('planted')) },
    queries: { read: (view) => view.get<string>('text') },
  });
  const options = { kinds: [echo], config: { 'store.keyFile': key, 'store.compression': false } };
  await ringpost(`store keygen ${key}`);
  await (await start(t, data, options)).actor(echo, 'a').ask('send');
  const isDead = async () => (await screen(`dead-letters list --data ${data}`)).includes('planted');
  await until('the notice has failed', isDead, waitMs, 1_000);
  assert.match(await screen(`backup create --data ${data} --to ${target}`), /1 dead letter/);
  await screen(
    `restore --from ${target} --data ${restored} --node a1 --set store.keyFile=${key} --set store.compression=false`,
  );
  assert.deepEqual(filesWith(restored, 'confidential'), []);
  isFixed = true;
  const node = await start(t, restored, options);
  assert.equal(node.nodeId, 'a1');
  await screen(`dead-letters retry --all --data ${restored}`);
  await until('the notice has run', async () => (await node.actor(echo, 'b').query('read')) === 'confidential', waitMs);
});

void test('backups are listed, pruned, verified and salvaged, and damage is reported', onlyInLongRun, async (t) => {
  const [data, target, salvaged, restored] = [newPath(t), newPath(t), newPath(t), newPath(t)];
  const node = await start(t, data, { kinds });
  await startTransfers(node);
  for (let count = 0; count < 2; count++) await screen(`backup create --data ${data} --to ${target}`);
  await stopAll(node);
  await screen(`backup create --data ${data}`, 'wrongUsage');
  await screen(`backup create --data ${data} --to ${target}`, 'notRunning');
  for (const command of ['backup create', 'backup verify', 'backup salvage', 'restore'])
    assert.doesNotMatch(await screen(`${command} --data ${data} --help`), /backup\.second|--second/);
  const from = `--from ${target} --data ${restored}`;
  assert.match(await screen(`backup list ${from}`), /ROWS +TIMERS/);
  await screen(`backup prune ${from}`, 'wrongUsage');
  assert.match(await screen(`backup prune ${from} --keep daily=1`), /Removed 1 backup, kept 1/);
  assert.match(await screen(`backup verify ${from} --scratch ${newPath(t)}`), /matches its manifest/);
  await screen(`restore ${from} --set mesh.listen=off`, 'wrongUsage');
  assert.equal(existsSync(restored), false);

  await screen(`backup salvage --data ${data} --to ${salvaged}`);
  await screen(`restore --from ${salvaged} --data ${restored}`);
  await assert.rejects(start(t, restored), { code: 'kindsMissing' });
  await assertTotal(await start(t, restored, { kinds }));

  const partial = newPath(t);
  rmSync(join(target, 'ringpost-backup'));
  rmSync(join(target, 'rows', readdirSync(join(target, 'rows'))[0]!));
  await screen(`backup verify ${from} --scratch ${newPath(t)}`, 'verifyFailed');
  assert.match(await screen(`restore --from ${target} --data ${partial}`, 'restoreIncomplete'), /Lost: Shard/);
  await start(t, partial, { kinds });
});

void test('a mail server and a library cluster cannot share a target', onlyInLongRun, async (t) => {
  const [data, target, mailData, mailTarget] = [newPath(t), newPath(t), newPath(t), newPath(t)];
  await Promise.all([start(t, data), nodeFor(t, { dataDir: mailData })]);
  const mail = async (line: string) => (await ringpost(`${line} --data ${mailData}`)).code;
  await screen(`backup create --data ${data} --to ${target}`);
  assert.equal(await mail(`backup create --to ${mailTarget}`), null);
  const before = [target, mailTarget].map(digestsOf);
  await screen(`backup create --data ${data} --to ${mailTarget}`, 'backupOtherCluster');
  assert.equal(await mail(`backup prune --from ${target}`), 'wrongUsage');
  assert.equal(await mail(`set backup.target ${target}`), null);
  for (const line of [`backup create --to ${target}`, `store verify --from ${target}`, 'backup prune', 'backup verify'])
    assert.equal(await mail(line), 'backupOfLibrary', line);
  assert.deepEqual([target, mailTarget].map(digestsOf), before);
});
