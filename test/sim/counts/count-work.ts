/**
 * Counts the work per message of one cluster:
 *
 *     form  ->  warm up  ->  settle  ->  [ load  ->  settle ]  ->  [ idle for as long ]
 *
 * The first counted window includes all work that the messages cause later. The second is subtracted from it.
 */
import { mailboxes } from '../../../actors/user-data/mailbox/protocol.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { addressOf, mailboxIdOf } from '../clients/setup.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { type ClusterShape, CountedCluster } from './counted-cluster.ts';
import { EdgeThread } from './edge-thread.ts';
import { SimSmtpEdge } from './smtp-edge.ts';
import { type Counts, sumOf } from './tally.ts';

/** The roles of the three nodes, in their order. The edge receives the messages, and is a follower too. */
const roles = ['edge', 'leader', 'follower'] as const;

export interface Load extends ClusterShape {
  readonly sessionsPerNode: number;
  readonly messagesPerNode: number;
  /** True if every RCPT misses the address cache. Otherwise the cache is filled first. */
  readonly isUncached: boolean;
  /** True if each of three nodes has one of `roles`. Only the mailboxes that the second node leads then get messages. */
  readonly hasRoles?: boolean;
  /** Returns work on the delivered messages, which is counted instead of their delivery. */
  readonly prepare?: (core: CoreApi) => Promise<() => Promise<unknown>>;
}

export interface Work {
  /** Summed over all nodes, without the work of an idle cluster. */
  readonly perMessage: Counts;
  /** The same for each role. Empty unless the load `hasRoles`. */
  readonly byRole: ReadonlyMap<string, Counts>;
  readonly idlePerNodeSecond: Counts;
  /** In virtual time. It follows from the simulated delays, and says nothing about capacity. */
  readonly messagesPerNodeSecond: number;
}

export async function countWork(load: Load, progress: (step: string) => void): Promise<Work> {
  const { nodes, messagesPerNode, isUncached, hasRoles = false } = load;
  const cluster = new CountedCluster(load);
  const { world, meter } = cluster;
  progress('forming the cluster');
  await cluster.form();
  const posted = (): void => meter.tally.add('thread messages');
  const threads = world.machines.map((machine) => new EdgeThread(world, machine, posted));
  const edges = (hasRoles ? threads.slice(0, 1) : threads).map((thread) => new SimSmtpEdge(thread));
  const users = Array.from({ length: load.recipients }, (_, i) => i);
  const recipients = (hasRoles ? ledBySecondNode(world, users) : users).map(addressOf);
  const dice = world.dice.split('recipients');
  const send = (count: number, recipientOf: (number: number) => string): Promise<unknown> => {
    let sent = 0;
    const session = async (edge: SimSmtpEdge): Promise<void> => {
      while (sent < count) {
        if (++sent % 5_000 === 0) progress(`message ${sent} of ${count}`);
        await edge.accept(recipientOf(sent), isUncached);
      }
    };
    return Promise.all(
      Array.from({ length: nodes * load.sessionsPerNode }, (_, i) => session(edges[i % edges.length]!)),
    );
  };

  // The first message of a mailbox also starts its timers.
  const warmUp = send(recipients.length, (number) => recipients[number - 1]!);
  await cluster.run('warming up', warmUp);
  await cluster.settle();
  if (!isUncached) await cluster.run('looking up', Promise.all(edges.map((edge) => edge.lookUp(recipients))));

  const messages = nodes * messagesPerNode;
  progress(`sending ${messages} messages`);
  let work = (): Promise<unknown> => send(messages, () => dice.pick(recipients));
  if (load.prepare !== undefined) {
    await cluster.run('filling', work());
    const prepared = load.prepare(threads[0]!.core);
    await cluster.run('preparing', prepared);
    await cluster.settle();
    work = await prepared;
  }

  meter.take();
  const startMs = world.nowMs;
  await cluster.run('sending', work());
  const sendingMs = world.nowMs - startMs;
  await cluster.settle();
  const loaded = meter.take();
  if ((sumOf(loaded.values()).get('encodes') ?? 0) <= 0)
    throw new Error('No encode was counted. Check test/sim/counts/codec-calls.ts.');

  const windowMs = world.nowMs - startMs;
  await cluster.run('idling', world.timeline.sleep(windowMs));
  const idle = meter.take();
  const perMessageAt = (node: string): Counts =>
    new Map(
      [...loaded.get(node)!].map(([name, count]) => [name, (count - (idle.get(node)!.get(name) ?? 0)) / messages]),
    );
  return {
    perMessage: sumOf(loaded.keys().map(perMessageAt)),
    byRole: new Map(hasRoles ? roles.map((role, at) => [role, perMessageAt(world.machines[at]!.id)]) : []),
    idlePerNodeSecond: new Map(
      [...sumOf(idle.values())].map(([name, count]) => [name, (1_000 * count) / windowMs / nodes]),
    ),
    messagesPerNodeSecond: (1_000 * messagesPerNode) / sendingMs,
  };
}

/** Returns the users whose mailboxes the second node leads. */
function ledBySecondNode({ machines, plan }: SimWorld, users: readonly number[]): readonly number[] {
  const { log } = machines[1]!.node!;
  const led = users.filter((user) => log.serves(shardOf(mailboxes.kind, mailboxIdOf(user), plan.shardCount)));
  if (led.length === 0) throw new Error('The second node leads none of the mailboxes. Use more recipients or shards.');
  return led;
}
