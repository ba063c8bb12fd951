/** Unlike nodes: one that only takes mail, in front of one that only keeps it. */
// Tier: long
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { ImapFlow } from 'imapflow';
import { until } from '../../drill/harness/wait.ts';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox, testPassword, untilListed } from '../../drill/harness/process-mailboxes.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { ann, atEnd, ownedBy, tempDir } from '../support/process-place.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';

const mails = 20;

/** From the mails' own bytes, which the node has to get from another one. */
async function subjectsByImap(node: ClusterNode): Promise<string[]> {
  const client = new ImapFlow({
    host: '127.0.0.1',
    port: node.portOf('imaps'),
    secure: true,
    tls: { rejectUnauthorized: false },
    auth: { user: ann, pass: testPassword },
    logger: false,
  });
  await client.connect();
  await client.mailboxOpen('INBOX');
  const fetched = await client.fetchAll('1:*', { source: true });
  await client.logout();
  return fetched.map(({ source }) => /^Subject: (.*)/m.exec(String(source))?.[1] ?? '');
}

async function startMoved(t: TestContext, node: ClusterNode, meshPort: number, own: readonly string[]): Promise<void> {
  const { dir: dataDir, smtpPort, httpPort } = node;
  const sets = [...own, `mesh.listen=127.0.0.1:${meshPort}`];
  ownedBy(t, await RingpostNode.spawn({ dataDir, sets, smtpPort, httpPort, words: ['start'] }));
}

void test('roles: mail goes through an edge that holds no shard and outlives it on the store; seeds find the store again', async (t) => {
  const setsOf = {
    n1: ['smtp', 'submission', 'imaps', 'http']
      .map((listener) => `${listener}.listen=off`)
      .concat('hostname=store.example.org'),
    n2: ['node.keepsMail=false', 'hostname=edge.example.org'],
  };
  const cluster = await ProcessCluster.lay({
    nodes: 2,
    directory: tempDir(t),
    proxies: false,
    listeners: ['imaps'],
    setsOf,
  });
  atEnd(t, () => cluster.close());
  const [store, edge] = cluster.nodes as [ClusterNode, ClusterNode];
  await cluster.form(1);
  await cluster.join(edge, store);
  await cluster.waitServed();
  for (const port of [store.smtpPort, store.submissionPort, store.portOf('imaps'), store.httpPort]) {
    assert.match(await new SmtpClient({ port }).over(), /ECONNREFUSED/);
  }

  expectDone(await edge.cli(['domain', 'add', 'example.org']), 'domain add');
  await addAccount(edge.life, ann);
  const subjects = names('edge', (count) => count < mails);
  const accepted = (await sendUntilAccepted(t, [edge.smtpPort], subjects)).sort();
  await untilListed(edge.life, ann, mails);
  assert.deepEqual((await subjectsByImap(edge)).sort(), accepted);

  // Before the map has its start, no node has copies.
  const hasStarted = async (): Promise<boolean> =>
    (await store.report())!.map!.nodes.every(({ started }) => started !== null);
  await until('the map has the start of the edge', hasStarted, 30_000);
  const { groups, placement, shardCount } = (await store.report())!;
  // The last group is the map, which every node learns.
  const ofMail = groups.filter(({ shard }) => shard < shardCount);
  assert.deepEqual(new Set(placement!.voters.flat()), new Set([store.id]));
  assert.deepEqual(new Set(ofMail.flatMap(({ voters, learners }) => [...voters, ...learners])), new Set([store.id]));

  const records = expectDone(await edge.cli(['dns', 'example.org']), 'dns').toString('utf8');
  assert.match(records, /MX\s+\d+ edge\.example\.org/);
  assert.doesNotMatch(records, /MX\s+\d+ store\./);
  assert.match(records, /v=spf1.* a:store\.example\.org/);

  await edge.kill();
  assert.deepEqual((await listMailbox(store.life, ann)).map(({ subject }) => subject).sort(), accepted);

  // Both come back at ports that the other does not know; the file names the store's only when they run.
  await store.kill();
  const seeds = join(tempDir(t), 'seeds');
  writeFileSync(seeds, '');
  const storePort = await steadyPort();
  await startMoved(t, store, storePort, setsOf.n1);
  await startMoved(t, edge, await steadyPort(), [...setsOf.n2, `mesh.seeds=file:${seeds}`]);
  writeFileSync(seeds, `127.0.0.1:${storePort}\n`);
  assert.equal(
    (
      await sendUntilAccepted(
        t,
        [edge.smtpPort],
        names('moved', (count) => count < 1),
      )
    ).length,
    1,
  );
});
