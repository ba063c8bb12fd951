/** JMAP push of the real program: a subscription and an open stream outlast kill -9 of the node that sends. */
// Tier: long
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import { addAccount } from '../../drill/harness/process-mailboxes.ts';
import { issue } from '../support/certificate-authority.ts';
import { startFakeDns } from '../../drill/harness/fake-dns.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';
import { until } from '../support/smtp-until.ts';

void test('JMAP push: one node sends, and another takes over after kill -9', async (t) => {
  const directory = tempDir(t);
  const pushed: any[] = [];
  const { certificate, key } = await issue('push.test');
  const service = createServer({ cert: certificate, key }, (request, response) => {
    void json(request).then((message) => (pushed.push(message), response.writeHead(201).end()));
  });
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const dns = await startFakeDns(new Map([['A push.test', ['127.0.0.1']]]));
  atEnd(t, () => (service.close().closeAllConnections(), dns.stop()));
  const environment = { NODE_EXTRA_CA_CERTS: join(directory, 'ca.pem') };
  writeFileSync(environment.NODE_EXTRA_CA_CERTS, certificate);
  const sets = [`dns.servers=${dns.address}`];
  const cluster = await ProcessCluster.lay({
    nodes: 3,
    shards: fewShards,
    directory,
    proxies: false,
    sets,
    spec: { environment },
  });
  atEnd(t, () => cluster.close());
  await cluster.form();
  let node = cluster.node('n1');
  await node.ask(['domain', 'add', 'example.org']);
  await node.ask(['set', 'jmap.pushNetworks', '127.0.0.1']);
  const accountId = `A${await addAccount(node.life, ann)}`;
  const { token } = await node.ask<{ token: string }>(['token', 'create', ann, '--scope', 'mail']);
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const urlOf = (path: string, { httpPort } = node): string => `http://127.0.0.1:${httpPort}${path}`;
  const call = async (name: string, args: object): Promise<any> => {
    const using = ['urn:ietf:params:jmap:core', 'urn:ietf:params:jmap:mail'];
    const body = JSON.stringify({ using, methodCalls: [[name, args, 'c']] });
    const response: any = await (await fetch(urlOf('/jmap/api'), { method: 'POST', headers, body })).json();
    return response.methodResponses[0][1];
  };
  const addFolder = async (name: string): Promise<string> =>
    (await call('Mailbox/set', { accountId, create: { a: { name } } })).newState;
  const pushesOf = (state: string): number =>
    pushed.filter(({ changed }) => changed?.[accountId].Mailbox === state).length;

  const url = `https://push.test:${(service.address() as AddressInfo).port}/`;
  await call('PushSubscription/set', { create: { a: { deviceClientId: 'phone', url } } });
  await until(() => pushed.length > 0);
  const { pushSubscriptionId, verificationCode } = pushed[0];
  await call('PushSubscription/set', { update: { [pushSubscriptionId]: { verificationCode } } });
  const first = await addFolder('First');
  await until(() => pushesOf(first) > 0);
  const hasSent = await Promise.all(
    cluster.nodes.map(async (each) =>
      /^ringpost_jmap_push_requests_total\S* [1-9]/m.test(await (await fetch(urlOf('/metrics', each))).text()),
    ),
  );
  assert.deepEqual([hasSent.filter(Boolean).length, pushesOf(first)], [1, 1]);

  node = cluster.nodes[hasSent.indexOf(false)]!;
  const stream = await fetch(urlOf('/jmap/events?types=Mailbox&closeafter=state&ping=0'), { headers });
  await cluster.nodes[hasSent.indexOf(true)]!.kill();
  await cluster.waitFailedOver();
  const second = await addFolder('Second');
  assert.ok((await stream.text()).includes(`"Mailbox":"${second}"`));
  await until(() => pushesOf(second) > 0);
  assert.equal(pushed.filter((message) => message['@type'] === 'PushVerification').length, 1);
  assert.doesNotMatch(node.life.log, /"level":"error"/);
});
