/** imapflow with CONDSTORE and QRESYNC: what a program that was away is told, and what one is told that waits. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { ImapFlow, type ExpungeEvent } from 'imapflow';
import { until } from '../../../drill/harness/wait.ts';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { account, type ClientWorld, put } from './world.ts';

/** The aim is a second; beside other tests it may take longer. */
const newsMsMax = 60_000;

export async function imapflow(world: ClientWorld): Promise<void> {
  const [n1, n2, n3] = world.nodes;
  const address = await account(world, 'imapflow', 10);
  const open = async (
    node: ClusterNode,
    changes: (event: ExpungeEvent) => void = () => undefined,
  ): Promise<ImapFlow> => {
    const client = new ImapFlow({
      host: 'localhost',
      port: node.portOf('imaps'),
      secure: true,
      logger: false,
      qresync: true,
      auth: { user: address, pass: testPassword },
      tls: { ca: readFileSync(world.certificatePath) },
      expungeHandler: changes,
    });
    await client.connect();
    return client;
  };
  const away = await open(n1);
  const { uidValidity, highestModseq, exists } = await away.mailboxOpen('INBOX');
  assert.equal(exists, 10);
  assert.ok(['CONDSTORE', 'QRESYNC'].every((name) => away.enabled.has(name)));
  await away.logout();

  const gone: number[] = [];
  const waiting = await open(n2, ({ uid = 0 }) => void gone.push(uid));
  await waiting.mailboxOpen('INBOX');
  const flagged: number[] = [];
  waiting.on('flags', ({ uid = 0 }: { uid?: number }) => void flagged.push(uid));
  const idling = waiting.idle();

  const active = await open(n3);
  await active.mailboxOpen('INBOX');
  await active.messageFlagsAdd('2', ['\\Seen', 'work'], { uid: true });
  await active.messageDelete('3,5', { uid: true });
  const moved = await active.messageMove('7', 'Archive', { uid: true });
  assert.ok(moved !== false && moved.uidMap?.get(7) !== undefined);
  await put(world, address, 11, 1);
  const hears = () =>
    gone.length === 3 && flagged.includes(2) && waiting.mailbox !== false && waiting.mailbox.exists === 8;
  await until('the one that waits has heard of everything', hears, newsMsMax);
  assert.deepEqual(new Set(gone), new Set([3, 5, 7]));

  const missed: number[] = [];
  const back = await open(n1, ({ uid = 0, earlier }) => void (earlier === true && missed.push(uid)));
  const again = await back.mailboxOpen('INBOX', { uidValidity, changedSince: highestModseq });
  assert.equal(again.uidValidity, uidValidity);
  assert.deepEqual(new Set(missed), new Set([3, 5, 7]));
  const changed: number[] = [];
  for await (const { uid } of back.fetch('1:*', { flags: true }, { uid: true, changedSince: highestModseq }))
    changed.push(uid);
  assert.deepEqual(changed, [2, 11]);
  await Promise.all([back.logout(), active.logout(), waiting.logout()]);
  await idling;
}
