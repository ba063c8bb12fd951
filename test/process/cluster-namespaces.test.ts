/**
 * Three nodes in three network namespaces. One of them is cut off in one direction only: what the others send does not
 * reach it, what it sends reaches them. Later, the link between the other two is cut.
 */
// Tier: long
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '../../drill/harness/wait.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { factsOf } from '../../cluster/admin/status/facts.ts';
import { leadersJson, statusJson } from '../../cluster/admin/status/screens.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { copiesEveryMs } from '../../drill/harness/process-cluster.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { Namespaces, requiresNamespaces } from '../support/process-namespaces.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { ann, ownedBy, tempDir } from '../support/process-place.ts';

const run = promisify(execFile);
const grownMsMax = 400_000;
/** The aim is 2 s for a silent partition; tests run beside others. */
const servedMsMax = 30_000;

type Status = ReturnType<typeof statusJson>;

async function reportOf(node: RingpostNode): Promise<ClusterReport> {
  return (await node.admin<ClusterReport>('cluster-report'))!;
}

/** Asked in its own namespace. */
async function untilReadiness(world: Namespaces, number: number, status: number): Promise<void> {
  const ask = `fetch('http://127.0.0.1:2526/readyz').then((answer) => process.stdout.write(String(answer.status)))`;
  const [ns, ...rest] = [...world.wrapper(number), nodeProgram(), '-e', ask];
  const isSaid = async (): Promise<boolean> => (await run(ns, rest)).stdout === String(status);
  await until(`/readyz of n${number} says ${status}`, isSaid, servedMsMax, 500);
}

void test(
  'namespaces: a node that is deaf leads nothing and holds nobody up, and is back by itself',
  requiresNamespaces(),
  async (t) => {
    const directory = tempDir(t);
    const world = new Namespaces(t, 3);
    const nodes: RingpostNode[] = [];
    for (const number of [1, 2, 3]) {
      const dataDir = join(directory, `n${number}`);
      const address = world.address(number);
      const sets = [`mesh.listen=${address}:2580`];
      const inIt = [...world.wrapper(number), nodeProgram(), programPath];
      const given = [...sets.flatMap((set) => ['--set', set]), '--data', dataDir, '--node', `n${number}`];
      if (number === 1) await run(inIt[0]!, [...inIt.slice(1), 'init', ...given]);
      else {
        const token = expectDone(await nodes[0]!.cli(['token', 'create']), 'token create')
          .toString('utf8')
          .trim();
        await run(inIt[0]!, [...inIt.slice(1), 'join', `${world.address(1)}:2580`, '--token', token, ...given]);
      }
      const spec = { dataDir, sets, words: ['start'], wrapper: world.wrapper(number), smtpPort: 2525, httpPort: 2526 };
      const node = ownedBy(t, await RingpostNode.spawn(spec));
      // Its listeners are in there. One that was not made yet is asked again.
      const isUp = async (): Promise<boolean> => (await node.admin('status').catch(() => undefined)) !== undefined;
      await until(`n${number} answers`, isUp, servedMsMax);
      nodes.push(node);
    }
    const [first, second, third] = nodes as [RingpostNode, RingpostNode, RingpostNode];
    expectDone(await first.cli(['domain', 'add', 'example.org']), 'domain add');
    await addAccount(first, ann);

    const leaders = new Map<string, string>();
    /** Each node says what it leads itself: never two of one term. */
    const look = async (): Promise<void> => {
      for (const [at, node] of nodes.entries()) {
        for (const { shard, leader, term } of leadersJson(factsOf(await reportOf(node)))) {
          if (leader !== `n${at + 1}`) continue;
          const name = `shard ${shard} in term ${term}`;
          assert.equal(leaders.get(name) ?? leader, leader, `${name} has one leader`);
          leaders.set(name, leader);
        }
      }
    };
    const seenBy = async (node: RingpostNode, isSo: (status: Status) => boolean): Promise<boolean> => {
      await look();
      return isSo(statusJson(await reportOf(node)));
    };
    const isWhole = ({ nodes: all, shards }: Status): boolean =>
      all.length === 3 && all.every(({ alive }) => alive) && shards.atGoal === shards.total;
    for (const node of nodes) await until('all is whole', () => seenBy(node, isWhole), grownMsMax, copiesEveryMs);

    const sent: string[] = [];
    const send = async (to: number, subject: string): Promise<void> => {
      const words = ['--server', '127.0.0.1:2525', '--to', ann, '--from', 'me@example.net', '--helo', 'me.example.net'];
      const header = ['--header', `Subject: ${subject}`, '--header', `Message-ID: <${subject}@example.net>`];
      const isTaken = async (): Promise<boolean> => {
        const [ns, ...rest] = [...world.wrapper(to), 'swaks', ...words, ...header];
        return run(ns!, rest).then(
          () => true,
          // Not taken: a client tries again.
          () => false,
        );
      };
      await until(`${subject} is taken`, isTaken, servedMsMax);
      sent.push(subject);
    };
    await send(3, 'before');

    world.deafen(3);
    const isWithout3 = ({ nodes: all, shards }: Status): boolean =>
      all.find(({ id }) => id === 'n3')?.alive === false && shards.served === shards.total;
    for (const node of [first, second]) await until('two go on', () => seenBy(node, isWithout3), servedMsMax);
    await send(1, 'cut-1');
    await send(2, 'cut-2');
    const leadsNothing = ({ nodes: all }: Status): boolean => all.find(({ id }) => id === 'n3')?.leads === 0;
    await until('the deaf one leads nothing', () => seenBy(third, leadsNothing), servedMsMax);
    await untilReadiness(world, 3, 503);
    await untilReadiness(world, 1, 200);

    world.heal();
    await untilReadiness(world, 3, 200);
    for (const node of nodes) await until('all is whole again', () => seenBy(node, isWhole), grownMsMax, copiesEveryMs);
    await send(3, 'after');

    world.cut(1, 2);
    const namesCut = ({ problems: [first, ...others], shards }: Status): boolean => {
      const [found] = first?.connections ?? [];
      const isNamed = found?.address === `${world.address(2)}:2580` && found.cause === 'timedOut';
      return isNamed && first!.code === 'linkDown' && others.length === 0 && shards.served === shards.total;
    };
    for (const node of nodes)
      await until('the cut link is the only problem', () => seenBy(node, namesCut), servedMsMax);
    world.heal();
    for (const node of nodes) {
      assert.deepEqual((await listMailbox(node, ann)).map(({ subject }) => subject).sort(), [...sent].sort());
    }
  },
);
