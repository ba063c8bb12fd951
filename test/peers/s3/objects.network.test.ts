/** Object storage on real nodes with a real S3 server. The long run uses three nodes instead of one, and adds the slow store. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { startMinio } from '../../../drill/harness/minio.ts';
import { startCluster } from '../../../drill/harness/process-cluster.ts';
import { addAccount, testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { SmtpClient } from '../../../drill/harness/smtp-client.ts';
import { deliver } from '../../../drill/harness/smtp-delivery.ts';
import { until } from '../../../drill/harness/wait.ts';
import { openObjectStore } from '../../../runtime/objects/open.ts';
import { ImapClient } from '../../support/imap-client.ts';
import { ann, atEnd, fewShards, tempDir } from '../../support/process-place.ts';
import { startFaultProxy, type StoreFault } from './fault-proxy.ts';
import { isLongRun } from '../../support/long-run.ts';

interface Status {
  readonly totals: { readonly objects: number; readonly retired: number } | null;
  readonly problems: readonly { readonly code: string }[];
}

const faults: readonly (readonly [StoreFault, string])[] = [
  ['down', 'objectStoreDown'],
  ['expired', 'objectStoreCredentials'],
  ['wrongBytes', 'objectCorrupt'],
];

const waitFor = (what: string, isTrue: () => Promise<boolean>): Promise<number> => until(what, isTrue, 120_000, 100);

async function startWorld(t: TestContext) {
  const directory = tempDir(t);
  const spec = {
    nodes: isLongRun ? 3 : 1,
    shards: fewShards,
    directory,
    proxies: false,
    listeners: ['imap'],
    sets: ['imap.allowClearAuth=true'],
  };
  const minio = await startMinio(join(directory, 'minio'));
  atEnd(t, () => minio.kill());
  const cluster = await startCluster(spec);
  atEnd(t, () => cluster.close());
  const proxy = await startFaultProxy(t, minio.options.endpoint);
  const node = cluster.node('n1');
  await node.ask(['domain', 'add', 'example.org']);
  await addAccount(node.life, ann);
  const sent: Buffer[] = [];
  const status = async (): Promise<Status> => (await node.life.admin<Status>('objects-status'))!;
  const url = `s3://${minio.bucket}/mail`;
  const bucket = openObjectStore(url, minio.options);
  return {
    minio,
    proxy,
    node,
    nodes: cluster.nodes,
    sent,
    status,
    url,
    bucket,
    set: (name: string, value: string) => node.life.admin('settings-set', { key: `objects.${name}`, value }),
    hasProblem: async (code: string) => (await status()).problems.some((problem) => problem.code === code),
    untilStored: () => waitFor('all mail is moved', async () => (await status()).totals?.objects === sent.length),
    async names(): Promise<string[]> {
      const names: string[] = [];
      for await (const { name } of bucket.list('')) if (!name.includes('/probe/')) names.push(name);
      return names;
    },
    async send(sizeBytes: number): Promise<void> {
      const text = randomBytes(sizeBytes).toString('base64').replaceAll(/.{76}/g, '$&\r\n');
      const bytes = Buffer.from(
        `From: bob@example.net\r\nSubject: subject-canary ${sent.length}\r\n\r\nbody-canary\r\n${text}.\r\n`,
      );
      const client = new SmtpClient({ port: node.smtpPort });
      await client.hello();
      equal((await deliver(client, { from: 'bob@example.net', to: [ann] }, bytes)).outcome, 'accepted');
      await client.quit();
      sent.push(bytes);
    },
    async fetch(what: string): Promise<string> {
      const client = new ImapClient(node.portOf('imap'));
      await client.ask(`LOGIN ${ann} "${testPassword}"`);
      await client.ask('EXAMINE INBOX');
      return await client.ask(`UID FETCH ${what}`).finally(() => client.hangUp());
    },
  };
}

type World = Awaited<ReturnType<typeof startWorld>>;

async function assertReadable({ sent, fetch }: World): Promise<void> {
  for (const [index, bytes] of sent.entries()) {
    ok((await fetch(`${index + 1} BODY.PEEK[]`)).includes(bytes.toString('latin1')), `message ${index + 1} is intact`);
  }
}

/** Replicas free their bytes when the log is compacted, which a compaction of the store forces. */
async function freeLocalBytes({ nodes }: { readonly nodes: readonly World['node'][] }): Promise<void> {
  for (const { life } of nodes) await life.admin('store-compact-plan');
}

void test('mail moves to a bucket, survives its faults, and comes back', async (t) => {
  const world = await startWorld(t);
  const { minio, proxy, node, set, send, status, hasProblem, bucket, fetch } = world;
  const untilHealthy = () => waitFor('the problems end', async () => (await status()).problems.length === 0);

  await t.test('incomplete settings are reported, and secrets are not shown', async () => {
    await rejects(set('url', '/var/mail'), /badSetting|must be/);
    await send(700_000);
    await send(60_000);
    const settings = { minBytes: '16K', after: 'none', grace: '1s', cacheBytes: 'none', url: world.url };
    for (const [name, value] of Object.entries(settings)) await set(name, value);
    await waitFor('the problem is shown', () => hasProblem('objectStoreNotConfigured'));
    const { region, accessKey: accessKeyId, secretKey: secretAccessKey } = minio.options;
    for (const [name, value] of Object.entries({ endpoint: proxy.endpoint, region, accessKeyId, secretAccessKey }))
      await set(name, value);
    await world.untilStored();
    await untilHealthy();
    doesNotMatch(JSON.stringify([await node.life.admin('settings-all'), await status()]), /a\+secret/);
  });

  await t.test('the bucket holds no clear text, and reads are ranged', async () => {
    equal((await world.names()).length, 2);
    for (const name of await world.names())
      doesNotMatch(Buffer.from((await bucket.get(name))!).toString('latin1'), /canary|example/);
    await freeLocalBytes(world);
    await assertReadable(world);
    proxy.ranges.length = 0;
    match(await fetch('1 BODY.PEEK[]<300000.100>'), /\{100\}/);
    deepEqual(proxy.ranges, ['bytes=262216-524423']);
    match((await node.cli(['status'])).stdout.toString(), /objects +s3:\/\/backups\/mail · 2 objects/);
    const metrics = await (await globalThis.fetch(`http://127.0.0.1:${node.httpPort}/metrics`)).text();
    match(metrics, /^ringpost_objects_transferred_bytes_total\{.*operation="read".*\} [1-9]/m);
  });

  for (const [fault, code] of faults) {
    await t.test(
      `with the fault "${fault}", mail is accepted, reads fail temporarily, and the status says why`,
      async () => {
        proxy.fault = fault;
        await send(30_000);
        const answer = await fetch('2 BODY.PEEK[]');
        match(answer, /^t NO \[UNAVAILABLE\]/m);
        doesNotMatch(answer, /canary|s3:|127\.0\.0\.1/);
        await waitFor(`${code} is shown`, () => hasProblem(code));
        proxy.fault = 'none';
        await world.untilStored();
        await untilHealthy();
      },
    );
  }

  await t.test('verify finds a lost and a corrupt object', async () => {
    // The smallest object gets the bytes of the largest, which is more than a node reads for it.
    const objects = await Promise.all(
      (await world.names()).map(async (name) => [name, (await bucket.get(name))!] as const),
    );
    objects.sort(([, a], [, b]) => a.length - b.length);
    const [[corrupt, intactBytes], [lost, lostBytes]] = [objects[0]!, objects.at(-1)!];
    await bucket.delete(lost);
    await bucket.put(corrupt, lostBytes);
    const result = await node.cli(['objects', 'verify', '--progress']);
    equal(result.status, 1);
    ok(
      result.stdout.includes(`Missing: ${lost}`) && result.stdout.includes(`Corrupt: ${corrupt}`),
      `${result.stdout.toString()}${result.stderr}`,
    );
    match(result.stderr, /3 objects checked/);
    ok((await hasProblem('objectMissing')) && (await hasProblem('objectCorrupt')));
    await bucket.put(lost, lostBytes);
    await bucket.put(corrupt, intactBytes);
    await untilHealthy();
  });

  if (isLongRun) {
    await t.test('a slow store is reported, and still serves', async () => {
      proxy.fault = 'slow';
      for (let times = 0; times < 2; times++) match(await fetch('2 BODY.PEEK[]'), /^t OK/m);
      ok(await hasProblem('objectStoreSlow'));
      proxy.fault = 'none';
      await untilHealthy();
    });
  }

  await t.test('throttling is reported', async () => {
    proxy.fault = 'throttling';
    await send(30_000);
    match(await fetch('2 BODY.PEEK[]'), /^t NO \[UNAVAILABLE\]/m);
    match((await node.cli(['status'])).stdout.toString(), /! .*is throttling requests\n {2}fix: .*objects\.rate/);
    proxy.fault = 'none';
    await world.untilStored();
  });

  await t.test('after kill -9, recall brings everything back and leaves only foreign objects', async () => {
    const foreign = [`${(await world.names())[0]}.copy`, 'notes.txt'];
    for (const name of foreign) await bucket.put(name, Buffer.from('foreign'));
    await node.kill();
    await node.start();
    await assertReadable(world);
    equal((await node.ask<{ objects: number }>(['objects', 'recall'])).objects, world.sent.length);
    await waitFor('the objects are deleted', async () => (await status()).totals?.retired === 0);
    deepEqual((await world.names()).sort(), foreign.sort());
    await minio.kill();
    await assertReadable(world);
  });
});
