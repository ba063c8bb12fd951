/** The DNS keeper of real nodes against Knot: what it follows, its alerts, and the copies of a node that must change no record. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { programPath, RingpostNode, runProgram } from '../../drill/harness/process-node.ts';
import { until } from '../../drill/harness/wait.ts';
import type { AlertsOverview } from '../../actors/operations/alerts/overview.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { atEnd, fewShards, ownedBy, tempDir } from '../support/process-place.ts';
import { requiresKnot, startKnot } from './knot.ts';

const run = async (node: RingpostNode, line: string): Promise<string> =>
  expectDone(await node.cli(line.split(' ')), line).toString();

const soon = (what: string, isDone: () => Promise<boolean>) => until(what, isDone, 90_000, 200);

const fires = async (node: RingpostNode, name: string): Promise<boolean> =>
  (await node.admin<AlertsOverview>('alerts-list'))!.alerts.some(
    ({ alert, state }) => alert === name && state === 'firing',
  );

async function zoneFor(t: TestContext) {
  const knot = await startKnot(t, { zones: { 'example.org': [1, 2, 3, 4].map((n) => `n${n} 300 A 192.0.2.${n}`) } });
  const mx = async (): Promise<string> =>
    (await knot.dump('example.org')).flatMap((line) => / MX (\d+ n\d)/.exec(line)?.[1] ?? []).join();
  return {
    knot,
    setsOf: (id: string) => [`hostname=${id}.example.org`, `dns.servers=${knot.address}`],
    untilMx: (expected: string) => soon(`the MX records are ${expected}`, async () => (await mx()) === expected),
  };
}

void test('a node keeps its records right, and no copy from a backup changes one', requiresKnot, async (t) => {
  const { knot, setsOf, untilMx } = await zoneFor(t);
  const directory = tempDir(t);
  const start = async (name: string, id: string) =>
    ownedBy(t, await RingpostNode.start({ dataDir: join(directory, name), sets: setsOf(id) }));
  const original = await start('original', 'n1');
  assert.ok(await original.admin('dns-provider-set', { access: knot.access }));
  await run(original, 'domain add example.org');
  await untilMx('10 n1');

  const settings = { dnsCheckEvery: '1s', checkEvery: '200ms', fireAfter: '0', resolveAfter: '0' };
  for (const [key, value] of Object.entries(settings))
    assert.ok(await original.admin('settings-set', { key: `alerts.${key}`, value }));
  await knot.update('example.org', 'del @ MX');
  await untilMx('10 n1');
  expectDone(await runProgram(programPath, ['backup', 'keygen', `${directory}/backup.key`]), 'backup keygen');
  await run(original, `backup create --to ${directory}/backups --key-file ${directory}/backup.key`);

  await run(original, 'dkim rotate example.org');
  await soon(
    'the new key is published',
    async () => (await knot.dump('example.org')).filter((line) => line.includes('_domainkey')).length === 2,
  );
  await knot.update('example.org', 'del _dmarc TXT', 'add _dmarc 300 TXT "v=DMARC1; p=rejct"');
  await soon('the alert fires', () => fires(original, 'DnsRecordWrong'));
  await original.stop();

  // Any keeper that runs would put these records back.
  await knot.update('example.org', 'del @ MX', 'del _dmarc TXT');
  const before = await knot.dump('example.org');
  assert.doesNotMatch(before.join(), / MX |DMARC/);
  const from = `--from ${directory}/backups --key-file ${directory}/backup.key`;
  for (const line of [
    `backup verify --data ${directory}/original`,
    `restore --rehearsal --data ${directory}/rehearsal`,
    `restore --data ${directory}/restored`,
  ])
    expectDone(await runProgram(programPath, `${line} ${from}`.split(' ')), line);

  const rehearsal = await start('rehearsal', 'n2');
  assert.match((await rehearsal.cli(['dns', 'example.org', '--publish'])).stderr, /\[offInRehearsal\]/);
  await run(rehearsal, 'dkim rotate example.org');
  await run(rehearsal, 'domain add new.example.org');

  const restored = await start('restored', 'n3');
  await soon('the restored node reports the pause', () => fires(restored, 'DnsPublishingStuck'));
  await soon('the restored node reports the records', () => fires(restored, 'DnsRecordWrong'));
  assert.match(await run(restored, 'dns-alerts list'), /restored from a backup/);
  assert.deepEqual(await knot.dump('example.org'), before);

  await run(restored, 'dns example.org --publish --no-wait');
  await untilMx('10 n3');
  for (const alert of ['DnsPublishingStuck', 'DnsRecordWrong'])
    await soon(`${alert} resolves`, async () => !(await fires(restored, alert)));
  assert.doesNotMatch(rehearsal.log, /DNS records/);
});

void test('the records outlast a failover, and a standby changes none', {
  skip: onlyInLongRun.skip || requiresKnot.skip,
}, async (t) => {
  const { knot, setsOf, untilMx } = await zoneFor(t);
  const cluster = await startCluster({
    nodes: 4,
    shards: fewShards,
    directory: tempDir(t),
    proxies: false,
    setsOf: Object.fromEntries(['n1', 'n2', 'n3', 'n4'].map((id) => [id, setsOf(id)])),
  });
  atEnd(t, () => cluster.close());
  const nodeOf = (id: string): RingpostNode => cluster.node(id).life;
  const all = '10 n1,10 n2,10 n3,20 n4';

  await run(nodeOf('n1'), 'standby enable n4');
  assert.ok(await nodeOf('n2').admin('dns-provider-set', { access: knot.access }));
  await run(nodeOf('n4'), 'domain add example.org');
  await untilMx(all);
  await run(nodeOf('n2'), 'set alerts.dnsCheckEvery 1s');
  const before = await knot.dump('example.org');

  await nodeOf('n1').kill();
  for (let round = 0; round < 5; round++) {
    await knot.update('example.org', 'del @ MX');
    await untilMx(all);
  }
  assert.deepEqual(await knot.dump('example.org'), before);
  assert.doesNotMatch(nodeOf('n4').log, /DNS records/);
});
