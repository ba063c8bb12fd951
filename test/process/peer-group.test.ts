/** A fixed group of real nodes forms by itself, and stays one cluster while its nodes lose their volumes. */
// Tier: long
import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { factsOf } from '../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { holdsNode, readDataHeader } from '../../runtime/store/data-directory.ts';
import { ann, atEnd, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';

const waitMsMax = 300_000;
const ports = (count: number): Promise<number[]> => Promise.all(Array.from({ length: count }, () => steadyPort()));

/** Up to five nodes with fixed ports. `size` is the length of the list that a node gets when it starts. */
async function groupOf(t: TestContext, size: number) {
  const root = tempDir(t);
  const [mesh, smtp, http] = [await ports(5), await ports(5), await ports(5)];
  const secretFile = join(root, 'secret');
  writeFileSync(secretFile, `${'s'.repeat(32)}\r\n`);
  const nodes: RingpostNode[] = [];
  const group = {
    size,
    nodes,
    smtp,
    secretFile,
    addresses: mesh.map((port) => `127.0.0.1:${port}`),
    directory: (at: number): string => join(root, `volume-${at}`),
    async start(at: number, more: Record<string, string> = {}): Promise<RingpostNode> {
      const environment = {
        RINGPOST_JOIN_PEERS: group.addresses.slice(0, group.size).join(),
        RINGPOST_JOIN_SELF: group.addresses[at]!,
        RINGPOST_JOIN_SECRET_FILE: secretFile,
        ...more,
      };
      const spec = { dataDir: group.directory(at), smtpPort: smtp[at]!, httpPort: http[at]!, environment };
      rmSync(`${spec.dataDir}.log`, { force: true });
      return (nodes[at] = ownedBy(t, await RingpostNode.spawn(spec)));
    },
    async loseVolume(at: number): Promise<void> {
      await nodes[at]!.kill();
      rmSync(group.directory(at), { recursive: true });
    },
    says: (at: number, words: RegExp): Promise<unknown> =>
      until(`node ${at} says ${words.source}`, () => words.test(nodes[at]!.log), waitMsMax).catch((cause: unknown) => {
        throw new Error(nodes[at]!.lastWords, { cause });
      }),
    ready: (): Promise<unknown> => Promise.all(nodes.map((node) => node.ready(waitMsMax))),
    report: async (at: number): Promise<ClusterReport> => (await nodes[at]!.admin<ClusterReport>('cluster-report'))!,
    /** Also checks that all directories belong to one cluster. */
    async members(): Promise<string[]> {
      assert.equal(new Set(nodes.map((_, at) => readDataHeader(group.directory(at)).clusterId)).size, 1);
      const { map } = await group.report(nodes.length - 1);
      return map!.nodes.filter(({ state }) => state !== 'removed').map(({ id }) => id);
    },
  };
  return group;
}

async function assertMail(node: RingpostNode, accepted: readonly string[]): Promise<void> {
  assert.deepEqual((await listMailbox(node, ann)).map(({ subject }) => subject).sort(), accepted.toSorted());
}

void test('peer group: three nodes form, and each loses its volume in turn under load', async (t) => {
  const group = await groupOf(t, 3);
  await group.start(2);
  await group.says(2, /only \S+ may create a cluster/);
  await group.start(0);
  await group.says(0, /only if every peer answers.*does not answer \(ECONNREFUSED\)/);
  const health = await group.nodes[0]!.cli(['status']);
  assert.match(`${health.stdout.toString()}${health.stderr}`, /only if every peer answers/);
  assert.deepEqual(await group.nodes[0]!.stop(), { code: 0, signal: null });
  await group.start(1, { RINGPOST_JOIN_SECRET_FILE: '', RINGPOST_JOIN_SECRET: 'x'.repeat(32) });
  await group.start(0);
  await group.says(0, /another join secret/);
  assert.equal(holdsNode(group.directory(0)), false);
  await group.nodes[1]!.kill();
  await group.start(1);
  await group.ready();
  t.diagnostic(`formed after ${Math.round(group.nodes[1]!.readyMs)} ms`);
  assert.deepEqual(await group.members(), ['n1', 'n2', 'n3']);
  expectDone(await group.nodes[1]!.cli(['domain', 'add', 'example.org']), 'domain add');
  expectDone(await group.nodes[1]!.cli(['account', 'add', ann]), 'account add');

  let isLoaded = true;
  let count = 0;
  atEnd(t, () => void (isLoaded = false));
  const senders = ['a', 'b'].map((prefix) =>
    sendUntilAccepted(
      t,
      group.smtp.slice(0, 3),
      names(prefix, () => isLoaded),
      () => count++,
    ),
  );
  const moreMail = (from = count): Promise<unknown> => until('mail is accepted', () => count > from + 10, waitMsMax);
  for (const at of [0, 1, 2]) {
    await moreMail();
    await group.loseVolume(at);
    await group.start(at);
    if (at === 1) {
      // Killed in the middle of its join, and again while it receives replicas.
      await until('it has a key', () => existsSync(join(group.directory(at), 'mesh-key.pem')), waitMsMax, 1);
      await group.nodes[at]!.kill();
      await group.start(at);
      await group.says(at, /is running/);
      await group.nodes[at]!.kill();
      await group.start(at);
    }
    if (at === 2) {
      await group.says(at, /is running/);
      await group.loseVolume(at);
      await moreMail();
      await group.start(at);
    }
    await group.ready();
    const { shards, report } = factsOf(await group.report(at));
    assert.ok(shards.every(({ voters }) => voters?.length === 3 && voters.includes(report.self.id)));
    t.diagnostic(`node ${at} was ready after ${Math.round(group.nodes[at]!.readyMs)} ms`);
  }
  await moreMail();
  isLoaded = false;
  const accepted = (await Promise.all(senders)).flat();
  assert.deepEqual(await group.members(), ['n1-2', 'n2-2', 'n3-3']);
  for (const node of group.nodes) await assertMail(node, accepted);
  assert.deepEqual((await group.report(0)).refusals, []);
  assert.doesNotMatch(group.nodes[0]!.log, /foreignCertificate/);

  // The first node is empty while its peers are down.
  await Promise.all([group.nodes[1]!.kill(), group.nodes[2]!.kill(), group.loseVolume(0)]);
  await group.start(0);
  await group.says(0, /only if every peer answers that it is empty/);
  await group.start(1);
  await group.says(0, /has no quorum/);
  assert.equal(holdsNode(group.directory(0)), false);
  await group.start(2);
  await group.ready();
  assert.deepEqual(await group.members(), ['n1-3', 'n2-2', 'n3-3']);
  await assertMail(group.nodes[0]!, accepted);

  // Two volumes are lost, and the operator promotes the third node.
  await Promise.all([group.loseVolume(0), group.loseVolume(1)]);
  await Promise.all([group.start(0), group.start(1)]);
  await group.says(0, / promote" on a node/);
  expectDone(await group.nodes[2]!.cli(['promote', '--yes'], '', waitMsMax), 'promote');
  await group.ready();
  assert.deepEqual(await group.members(), ['n1-4', 'n2-3', 'n3-3']);
  await assertMail(group.nodes[0]!, accepted);
});

void test('peer group: a restored node takes no mail alone, and grows to three and five', async (t) => {
  const group = await groupOf(t, 3);
  const original = await nodeFor(t, { sets: ['mesh.listen=off'] });
  const first = names('before', (count) => count < 5);
  const accepted = await sendUntilAccepted(t, [original.smtpPort], first);
  const backup = join(tempDir(t), 'backup');
  expectDone(await original.cli(['backup', 'create', '--to', backup], '', waitMsMax), 'backup');
  await original.stop();
  const restore = [programPath, 'restore', '--from', backup, '--data', group.directory(0), '--node', 'restored'];
  expectDone(await runCommand(nodeProgram(), restore, '', { timeoutMs: waitMsMax }), 'restore');

  const alone = await group.start(0);
  await group.says(0, /is running/);
  const client = new SmtpClient({ port: alone.smtpPort });
  await client.hello('me.example.net');
  const { answer } = await deliver(client, { from: 'me@example.net', to: [ann] }, Buffer.from('Subject: x\r\n\r\n'));
  client.hangUp();
  assert.ok(isReply(answer, 451), JSON.stringify(answer));
  const readiness = async (): Promise<string> => (await fetch(`http://127.0.0.1:${alone.httpPort}/readyz`)).text();
  await until('it names the absent peers', async () => (await readiness()).includes(group.addresses[2]!), waitMsMax);

  // A node outside the group has no token, and its seed answers.
  const environment = { RINGPOST_MESH_SEEDS: group.addresses[0]! };
  const outsider = ownedBy(t, await RingpostNode.spawn({ dataDir: join(tempDir(t), 'outsider'), environment }));
  assert.equal((await outsider.ended(waitMsMax)).code, 1);
  assert.match(outsider.log, /seedHasCluster/);

  await Promise.all([group.start(1), group.start(2)]);
  await group.ready();
  // The members keep their shorter list, and read the new secret without a restart.
  writeFileSync(group.secretFile, 'n'.repeat(40));
  group.size = 5;
  await group.loseVolume(0);
  await Promise.all([0, 3, 4].map((at) => group.start(at)));
  await group.ready();
  assert.deepEqual(await group.members(), ['n1', 'n2', 'n3', 'n4', 'n5']);
  await assertMail(group.nodes[4]!, accepted);
});
