/** An index that release 0.2.0 has written serves a mixed cluster, and catches up after the upgrade and after a restore. */
// Tier: long
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { addAccount } from '../../drill/harness/process-mailboxes.ts';
import { until } from '../../drill/harness/wait.ts';
import { filePart, multipart } from '../actors/user-data/search/sample-message.ts';
import { pdfOf, zipOf } from '../support/attached-files.ts';
import { createKey, useCurrent } from './encryption.ts';
import { releases } from './releases.ts';
import { startSite, withImap } from './site.ts';

const ann = 'ann@example.org';
const parts = [
  filePart('text/plain; charset=utf-8', Buffer.from('أحمد')),
  filePart('text/plain; charset=utf-8', Buffer.from('請\r\n求書')),
  filePart('application/pdf', pdfOf("12 TL (landlord red wal-) Tj (nut) '")),
  filePart('message/rfc822', Buffer.from('Subject: order\r\n\r\nred walnut')),
  filePart('application/vnd.ms-excel', Buffer.from('red walnut;4')),
  filePart('application/msword', zipOf({ 'word/document.xml': '<t>a</t>', 'word/afchunk.html': '<p>red walnut' })),
];

async function countsAt(node: ClusterNode, ...queries: string[]): Promise<number[]> {
  const counts: number[] = [];
  for (const query of queries)
    counts.push((await node.ask<{ messages: unknown[] }>(['mailbox', 'search', ann, query])).messages.length);
  return counts;
}

async function assertCatchesUp(node: ClusterNode): Promise<void> {
  const state = () => node.life.admin<{ outdated: number }>('mailbox-index', { address: ann });
  await until('the index has caught up', async () => (await state())?.outdated === 0, 120_000, 250);
  assert.deepEqual(await countsAt(node, '"red walnut"', '請求書', 'احمد OR landlord'), [4, 1, 2]);
}

void test('an index of release 0.2.0 catches up by itself', async (t) => {
  const { commit } = releases.find(({ version }) => version === '0.2.0')!;
  const { cluster } = await startSite(t, commit, 3, { shards: 16 });
  const nodes = ['n1', 'n2', 'n3'].map((id) => cluster.node(id));
  const first = nodes[0]!;
  await addAccount(first.life, ann);
  await withImap(first, ann, async (imap) => {
    for (const part of parts) await imap.append('INBOX', multipart([part]));
  });
  await first.ask(['mailbox', 'index', ann, '--wait']);
  await first.ask(['backup', 'create', '--to', `${first.dir}.backups`]);

  const keyFile = await createKey(`${first.dir}.key`);
  for (const node of nodes) {
    if (node === nodes.at(-1)) {
      assert.equal((await first.ask<{ outdated: number }>(['mailbox', 'index', ann, '--wait'])).outdated, parts.length);
      assert.deepEqual(await countsAt(first, 'احمد', 'أحمد OR landlord', 'walnut'), [1, 2, 0]);
      assert.deepEqual(await countsAt(node, 'أحمد OR landlord'), [2]);
    }
    await node.terminate();
    useCurrent(node, keyFile);
    await node.start();
    await cluster.waitServed({ isAtGoal: true });
  }
  await t.test('after the last node is upgraded', () => assertCatchesUp(first));

  await t.test('after a restore', async () => {
    for (const node of nodes) await node.end();
    rmSync(first.dir, { recursive: true });
    first.moreSets = [];
    await first.make(['restore', '--from', `${first.dir}.backups`]);
    await first.start();
    await assertCatchesUp(first);
  });
});
