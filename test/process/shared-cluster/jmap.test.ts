/** JMAP of the real program, with a client library that is not ours: any node serves any request, also after a failover. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JamClient } from 'jmap-jam';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { addAccount } from '../../../drill/harness/process-mailboxes.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { sharedCluster } from './cluster.ts';

const ann = 'ann@jmap.example';
const message = `From: cy@example.net\r\nTo: ${ann}\r\nSubject: Walrus\r\n\r\nHello.\r\n`;

void test('JMAP: uploads, blob ids and states hold on other nodes, and after kill -9 of the leader', async () => {
  const cluster = await sharedCluster('jmap.example');
  const loggedBefore = new Map(cluster.nodes.map(({ id, life }) => [id, life.log.length]));
  const first = cluster.node('n1');
  await addAccount(first.life, ann);
  const { token } = await first.ask<{ token: string }>(['token', 'create', ann, '--scope', 'mail']);
  const { mailboxId } = await first.ask<{ mailboxId: string }>(['account', 'show', ann]);
  const leaders = await cluster.leaders();
  const leader = leaders.find(({ shard }) => shard === shardOf('mailbox', mailboxId, leaders.length - 1))!.leader!;
  const clientAt = ({ life }: ClusterNode): any =>
    new JamClient({ sessionUrl: `http://127.0.0.1:${life.httpPort}/.well-known/jmap`, bearerToken: token });
  const atLeader = clientAt(cluster.node(leader));
  const [second, third] = cluster.nodes.filter(({ id }) => id !== leader).map(clientAt);

  const accountId = await atLeader.getPrimaryAccount();
  const [{ ids }] = await atLeader.api.Mailbox.query({ accountId, filter: { role: 'inbox' } });
  const [{ state: sinceState }] = await atLeader.api.Email.get({ accountId, ids: [] });
  const { blobId } = await atLeader.uploadBlob(accountId, new Blob([message], { type: 'message/rfc822' }));
  const [imported] = await second.api.Email.import({
    accountId,
    emails: { a: { blobId, mailboxIds: { [ids[0]]: true } } },
  });
  const { id } = imported.created.a;

  await cluster.node(leader).kill();
  await cluster.waitFailedOver();
  await second.api.Email.set({ accountId, ifInState: imported.newState, update: { [id]: { 'keywords/$seen': true } } });
  const [{ emails }] = await third.requestMany((drafts: any) => {
    const changes = drafts.Email.changes({ accountId, sinceState });
    const properties = ['subject', 'keywords', 'blobId'];
    return { changes, emails: drafts.Email.get({ accountId, ids: changes.$ref('/created'), properties }) };
  });
  assert.partialDeepStrictEqual(emails.list, [{ id, subject: 'Walrus', keywords: { $seen: true } }]);
  for (const each of [blobId, emails.list[0].blobId]) {
    const blob = await third.downloadBlob({ accountId, blobId: each, mimeType: 'message/rfc822', fileName: 'a.eml' });
    assert.equal(await blob.text(), message);
  }
  for (const node of cluster.nodes.filter((each) => each.id !== leader))
    assert.doesNotMatch(node.life.log.slice(loggedBefore.get(node.id)), /"level":"error"/);
});
