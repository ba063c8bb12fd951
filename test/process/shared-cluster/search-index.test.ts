/** The search index of a mailbox that another node leads. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { addAccount } from '../../../drill/harness/process-mailboxes.ts';
import { tempDir } from '../../support/process-place.ts';
import { sharedCluster } from './cluster.ts';

const bob = 'bob@index.example';

void test('any node of a cluster can have a mailbox indexed by its leader', async (t) => {
  const cluster = await sharedCluster('index.example');
  const first = cluster.node('n1');
  await addAccount(first.life, bob);
  const file = join(tempDir(t), 'message.eml');
  for (const count of [1, 2, 3]) {
    writeFileSync(file, `Subject: ${count}\r\n\r\nword\r\n`);
    await first.ask(['mailbox', 'import', bob, file]);
    const { indexed } = await cluster.node(`n${count}`).ask<{ indexed: number }>(['mailbox', 'index', bob, '--wait']);
    assert.equal(indexed, count);
  }
});
