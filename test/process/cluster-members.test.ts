/** An operator at work under mail: a fourth node comes, is drained and leaves, another one dies and is removed. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { type CliResult, expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';
import { isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { wording } from '../support/wording.ts';

const sessions = 2;
const endedMsMax = 20_000;

/** Copies of 192 shards are made, on cores that run other tests. */
const orderMsMax = 300_000;

const say = ({ dir }: ClusterNode, ...words: readonly string[]): Promise<CliResult> =>
  runCommand(nodeProgram(), [programPath, ...words, '--data', dir], '', { timeoutMs: orderMsMax });

const done = async (node: ClusterNode, ...words: readonly string[]): Promise<string> =>
  expectDone(await say(node, ...words), words.join(' ')).toString('utf8');

/** Until a new SMTP session and a balancer are told these codes: edges hear of it a moment after the core. */
function untilTold({ smtpPort, httpPort }: ClusterNode, smtp: number, readyz: number): Promise<number> {
  const isTold = async (): Promise<boolean> => {
    const client = new SmtpClient({ port: smtpPort });
    const greeting = await client.read();
    client.hangUp();
    const answer = await fetch(`http://127.0.0.1:${httpPort}/readyz`);
    await answer.text();
    return isReply(greeting, smtp) && answer.status === readyz;
  };
  return until(`SMTP says ${smtp} and /readyz ${readyz}`, isTold, endedMsMax);
}

void test('members: 3 nodes become 4, one leaves, one is killed and removed, and no mail is lost or doubled', async (t) => {
  const cluster = await startCluster({ nodes: 4, formed: 3, directory: tempDir(t), proxies: false });
  atEnd(t, () => cluster.close());
  const [n1, n2, n3, n4] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode, ClusterNode];
  await done(n1, 'domain', 'add', 'example.org');
  await addAccount(n1.life, ann);
  let isGoingOn = true;
  const ports = [n1.smtpPort, n2.smtpPort];
  const sent = Array.from({ length: sessions }, (_, i) =>
    sendUntilAccepted(
      t,
      [ports[i]!],
      names(`session-${i}`, () => isGoingOn),
    ),
  );

  await cluster.join(n4, n1);
  await cluster.waitSettled();

  await done(n4, 'drain');
  await untilTold(n4, 421, 503);
  await done(n4, 'undrain');
  await untilTold(n4, 220, 200);

  const planned = await say(n4, 'leave', '--dry-run');
  assert.match(planned.stderr, wording.leavePlan);
  assert.match(expectDone(planned, 'leave --dry-run').toString('utf8'), wording.dryRun);
  assert.match(await done(n4, 'leave'), wording.hasLeft('n4'));
  await until('its process has ended by itself', () => n4.life.exit !== undefined, endedMsMax);
  assert.equal(n4.life.exit?.code, 0);
  await assert.rejects(n4.start(), /\[nodeLeft\]/);

  assert.match((await say(n1, 'remove', 'n3')).stderr, /n3\b.*ringpost\.mjs leave.*\[nodeLives\]/s);
  await n3.kill();
  await cluster.waitFailedOver();
  const metrics = await (await fetch(`http://127.0.0.1:${n1.httpPort}/metrics`)).text();
  assert.match(metrics, /^ringpost_shards_without_spare(\{.*\})? [1-9]/m);
  await done(n1, 'set', 'copies.repairAfter', '1s');
  const isAbsent = async (): Promise<boolean> =>
    (await n1.report())!.map!.nodes.some(({ id, absentSinceMs }) => id === 'n3' && absentSinceMs !== undefined);
  await until('n3 is waited for no longer than the setting says', isAbsent, 60_000);
  assert.match((await say(n1, 'remove', 'n2', '--force')).stderr, /\[neededForMajority\]/);
  assert.match(await done(n1, 'remove', 'n3'), wording.isRemoved('n3'));
  await cluster.waitServed({ through: [n1, n2], isAtGoal: true });

  isGoingOn = false;
  const accepted = (await Promise.all(sent)).flat();
  assert.ok(accepted.length > 100, `${accepted.length} mails`);
  for (const node of [n1, n2]) {
    const mails = await listMailbox(node.life, ann);
    assert.deepEqual(mails.map(({ subject }) => subject).sort(), [...accepted].sort());
  }
});
