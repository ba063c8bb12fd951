/**
 * Operator commands that are interrupted by killing a node, and then repeated. The node is restarted at once, because some
 * shards lack a quorum without it if another node is already down.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../harness/wait.ts';
import { nodeId } from '../../runtime/base/ids.ts';
import { tokenOf } from '../harness/process-cluster.ts';
import { copiesMsMax, lookMs, type Stage } from './stage.ts';

const writtenMsMax = 60_000;
/** What follows a file that is waited for takes a tenth of a second. */
const fileLookMs = 5;

/** Given to n1. */
export async function orderCutOff(stage: Stage, killed: string, ...words: readonly string[]): Promise<void> {
  await stage.order('n1', ...words, '--detach');
  await crash(stage, killed);
  await stage.served();
  await stage.order('n1', ...words);
  await stage.whole();
}

/** Of n1: one of those who are to lead in its place dies. */
export async function drainCutOff(stage: Stage, killed: string): Promise<void> {
  await stage.order('n1', 'drain', '--detach');
  await crash(stage, killed);
  await stage.served();
  await stage.order('n1', 'drain');
  await until('n1 leads no shards', async () => (await stage.leads('n1')) === 0, copiesMsMax, lookMs);
  await stage.order('n1', 'undrain');
  await stage.whole();
}

/** The member dies as it is asked; then the new node, amid its copies. */
export async function joinCutOff(stage: Stage, id: string, memberId: string): Promise<void> {
  const [node, member] = [stage.node(id), stage.node(memberId)];
  const words = ['join', `127.0.0.1:${member.meshPort}`, '--token', await tokenOf(member)];
  await node.make([...words, '--dry-run']);
  await Promise.all([
    node.make(words).catch(unless(/\[(memberUnreachable|notAMember)\]/)),
    written(node.dir, 'mesh-key.pem').then(() => crash(stage, memberId)),
  ]);
  await stage.watch.allServed();
  await node.make(words).catch(unless(/\[alreadyJoined\]/));
  await stage.welcome(id);
  await until(`${id} has some replicas`, async () => (await stage.copies(id)) > 0, copiesMsMax, lookMs);
  await crash(stage, id);
  await stage.whole();
}

/** A copy goes there and back; each time the node dies that is to get it. */
export async function moveCutOff(stage: Stage, from: string, to: string): Promise<void> {
  const wanted = async () => (await stage.node('n1').report())?.placement?.voters ?? [];
  const shard = (await wanted()).findIndex((voters) => voters.includes(nodeId(from)) && !voters.includes(nodeId(to)));
  const requireAt = async (id: string): Promise<void> => {
    if ((await wanted())[shard]?.includes(nodeId(id)) !== true)
      throw new Error(`shard ${shard} has no replica on ${id}`);
  };
  await orderCutOff(stage, to, 'move', String(shard), '--from', from, '--to', to);
  await requireAt(to);
  await orderCutOff(stage, from, 'rebalance');
  await requireAt(from);
}

export async function removeCutOff(stage: Stage, id: string, killed: string): Promise<void> {
  await stage.lose(id);
  await stage.watch.allServed();
  await orderCutOff(stage, killed, 'remove', id);
}

/** The node dies with the order on its disk. Its next start carries it out, so the repetition finds nothing left to do. */
export async function promoteCutOff(stage: Stage, id: string): Promise<void> {
  await Promise.all([
    stage.order(id, 'promote', '--yes').catch(unless(/\[nodeWentAway\]/)),
    written(stage.node(id).dir, 'promotion.json').then(() => crash(stage, id)),
  ]);
  await stage.order(id, 'promote', '--yes');
  await stage.whole();
}

async function crash(stage: Stage, id: string): Promise<void> {
  await stage.node(id).kill();
  await stage.start(id);
}

const written = (directory: string, name: string): Promise<number> =>
  until(`${name} is written`, () => existsSync(join(directory, name)), writtenMsMax, fileLookMs);

const unless =
  (expected: RegExp) =>
  (error: Error): void => {
    if (!expected.test(error.message)) throw error;
  };
