/** Two nodes and a witness: each of the three is killed in its turn while mail keeps coming. */
// Tier: long
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { rssAnonBytes } from '../support/process-memory.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';

const sessions = 4;
const mailsBeside = 60;
/** And one of the metadata. */
const shardCount = 256;
const takenMsMax = 60_000;
/** A machine of 256 MB has a system on it, too. */
const witnessBytesMax = 170 * 1024 * 1024;

void test('two nodes and a witness: any of the three is killed, mail goes on, and each mail is there once', async (t) => {
  const directory = tempDir(t);
  const cluster = await startCluster({ nodes: 3, witness: 'n3', directory, proxies: false });
  atEnd(t, () => cluster.close());
  const full = [cluster.node('n1'), cluster.node('n2')];
  const [first, second] = full as [ClusterNode, ClusterNode];
  const witness = cluster.node('n3');
  expectDone(await first.cli(['domain', 'add', 'example.org']), 'domain add');
  await addAccount(first.life, ann);

  let isGoingOn = true;
  let taken = 0;
  atEnd(t, () => {
    isGoingOn = false;
  });
  const sending = Promise.all(
    Array.from({ length: sessions }, (_, i) => {
      const ports = i % 2 === 0 ? [first.smtpPort, second.smtpPort] : [second.smtpPort, first.smtpPort];
      return sendUntilAccepted(
        t,
        ports,
        names(`mail-${i}`, () => isGoingOn),
        () => taken++,
      );
    }),
  );
  const takesMore = async (what: string): Promise<void> => {
    const before = taken;
    await until(`mail is taken ${what}`, () => taken >= before + mailsBeside, takenMsMax);
  };
  // What came meanwhile is on one disk, which must not be the next to go. Once the other is near, nothing more is committed without it.
  const bothHaveAll = async (): Promise<void> => {
    const haveAll = async (): Promise<boolean> => {
      const reports = await Promise.all(full.map((node) => node.report()));
      const led = reports.flatMap((report) => report?.groups ?? []).filter(({ role }) => role === 'leader');
      return led.length > shardCount && led.every(({ behind }) => behind.every((node) => node === witness.id));
    };
    await until('both disks have all', haveAll, takenMsMax);
  };
  await takesMore('at first');
  for (const node of [witness, first, second]) {
    await node.kill();
    await takesMore(`without ${node.id}`);
    await node.start();
    await cluster.waitServed({ isAtGoal: true });
    await bothHaveAll();
  }
  isGoingOn = false;
  const accepted = (await sending).flat().sort();
  t.diagnostic(`${accepted.length} mails accepted`);
  for (const node of full) {
    const mails = await listMailbox(node.life, ann);
    assert.deepEqual(mails.map(({ subject }) => subject).sort(), accepted);
  }

  const bytes = rssAnonBytes(witness.life.pid);
  t.diagnostic(`the witness has ${Math.round(bytes / 1024 / 1024)} MiB of its own`);
  assert.ok(bytes < witnessBytesMax, `${bytes} bytes`);
  const files = readdirSync(witness.dir).filter((name) => /^(?:journal|store\.lmdb$)/.test(name));
  assert.ok(files.length > 1);
  for (const name of files) {
    assert.ok(!readFileSync(join(witness.dir, name)).includes('mail-0-'), `${name} of the witness has no mail`);
  }
});
