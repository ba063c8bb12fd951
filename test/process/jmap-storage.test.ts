/** JMAP on a real node with encryption, object storage, a backup and a rename. */
// Tier: long
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { until } from '../../drill/harness/wait.ts';
import { say } from '../actors/admin/admin-world.ts';
import { contentsOf } from '../support/directory-content.ts';
import { FakeS3 } from '../support/fake-s3.ts';
import { jmapClient } from '../support/jmap-client.ts';
import { nodeFor, ownedBy, tempDir } from '../support/process-place.ts';

const [bob, rob] = ['bob@example.org', 'rob@example.org'];
const text = `previewcanary ${'and more text '.repeat(400)}`;

async function run(dataDir: string, ...words: string[]): Promise<void> {
  const { status, err } = await say([...words, '--data', dataDir]);
  assert.equal(status, 0, err);
}

void test('emails, uploads and identities are encrypted, and outlive a rename, a bucket outage and a restore', async (t) => {
  const [key, backup, restoredDir] = [join(tempDir(t), 'key'), tempDir(t), join(tempDir(t), 'node')];
  await say(['store', 'keygen', key]);
  const [node, bucket] = await Promise.all([nodeFor(t, { sets: [`store.keyFile=${key}`] }), FakeS3.start(t)]);
  const { dataDir } = node.spec;
  await addAccount(node, bob);
  let client = jmapClient(node.httpPort, bob, testPassword);
  const upload = await client.upload(`uploadcanary ${text}`);
  const email = { mailboxIds: { F1: true }, bodyValues: { 1: { value: text } }, textBody: [{ partId: '1' }] };
  const { created, newState: sinceState } = await client.call('Email/set', { create: { a: email } });
  const [identity] = (await client.call('Identity/get')).list;
  await client.call('Identity/set', { update: { [identity.id]: { textSignature: 'signaturecanary' } } });
  assert.deepEqual(
    contentsOf(dataDir).filter(([, bytes]) => /(preview|upload|signature)canary/.test(bytes.toString('latin1'))),
    [],
  );

  await run(dataDir, 'account', 'rename', bob, rob);
  client = jmapClient(node.httpPort, rob, testPassword);
  assert.equal((await client.call('Email/changes', { sinceState })).newState, sinceState);
  await run(dataDir, 'backup', 'create', '--to', backup);

  const access = { endpoint: bucket.endpoint, accessKeyId: 'id', secretAccessKey: 'secret' };
  for (const [name, value] of Object.entries({
    ...access,
    after: 'none',
    cacheBytes: '0',
    minBytes: '1K',
    url: 's3://bucket/tier',
  }))
    await node.admin('settings-set', { key: `objects.${name}`, value });
  const status = () => node.admin<{ totals: { objects: number } | null }>('objects-status');
  await until('the bodies have moved', async () => (await status())?.totals?.objects === 2, 120_000, 100);
  await node.admin('store-compact-plan');
  const assertReadable = async (): Promise<void> => {
    assert.match(await (await client.download(upload)).text(), /^uploadcanary/);
    assert.match(await (await client.download(created.a.blobId)).text(), /previewcanary/);
  };
  await assertReadable();
  bucket.close();
  assert.match(
    (await client.call('Email/get', { ids: [created.a.id], properties: ['preview'] })).list[0].preview,
    /^previewcanary/,
  );
  await node.kill();

  await run(restoredDir, 'restore', '--from', backup);
  client = jmapClient(ownedBy(t, await RingpostNode.start({ dataDir: restoredDir })).httpPort, rob, testPassword);
  await assertReadable();
  assert.equal((await client.call('Email/changes', { sinceState })).type, 'cannotCalculateChanges');
  const { list } = await client.call('Identity/get');
  assert.equal(list.find((each: any) => each.email === rob).textSignature, 'signaturecanary');
});
