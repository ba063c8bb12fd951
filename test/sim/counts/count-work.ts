/**
 * Counts the work per message of one cluster:
 *
 *     form  ->  warm up  ->  settle  ->  [ load  ->  settle ]  ->  [ idle for as long ]
 *
 * The first counted window includes all work that the messages cause later. The second is subtracted from it.
 */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { addressOf } from '../clients/setup.ts';
import { type ClusterShape, CountedCluster } from './counted-cluster.ts';
import { EdgeThread } from './edge-thread.ts';
import { SimSmtpEdge } from './smtp-edge.ts';
import type { Counts } from './tally.ts';

export interface Load extends ClusterShape {
  readonly sessionsPerNode: number;
  readonly messagesPerNode: number;
  /** True if every RCPT misses the address cache. Otherwise the cache is filled first. */
  readonly isUncached: boolean;
  /** Returns work on the delivered messages, which is counted instead of their delivery. */
  readonly prepare?: (core: CoreApi) => Promise<() => Promise<unknown>>;
}

export interface Work {
  /** Summed over all nodes, without the work of an idle cluster. */
  readonly perMessage: Counts;
  readonly idlePerNodeSecond: Counts;
  /** In virtual time. It follows from the simulated delays, and says nothing about capacity. */
  readonly messagesPerNodeSecond: number;
}

export async function countWork(load: Load, progress: (step: string) => void): Promise<Work> {
  const { nodes, messagesPerNode, isUncached } = load;
  const cluster = new CountedCluster(load);
  const { world, meter } = cluster;
  progress('forming the cluster');
  await cluster.form();
  const posted = (): void => meter.tally.add('thread messages');
  const threads = world.machines.map((machine) => new EdgeThread(world, machine, posted));
  const edges = threads.map((thread) => new SimSmtpEdge(thread));
  const recipients = Array.from({ length: load.recipients }, (_, i) => addressOf(i));
  const dice = world.dice.split('recipients');
  const send = (count: number, recipientOf: (number: number) => string): Promise<unknown> => {
    let sent = 0;
    const session = async (edge: SimSmtpEdge): Promise<void> => {
      while (sent < count) {
        if (++sent % 5_000 === 0) progress(`message ${sent} of ${count}`);
        await edge.accept(recipientOf(sent), isUncached);
      }
    };
    return Promise.all(Array.from({ length: nodes * load.sessionsPerNode }, (_, i) => session(edges[i % nodes]!)));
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
  if ((loaded.get('encodes') ?? 0) <= 0)
    throw new Error('No encode was counted. Check test/sim/counts/codec-calls.ts.');

  const windowMs = world.nowMs - startMs;
  await cluster.run('idling', world.timeline.sleep(windowMs));
  const idle = meter.take();
  return {
    perMessage: new Map([...loaded].map(([name, count]) => [name, (count - (idle.get(name) ?? 0)) / messages])),
    idlePerNodeSecond: new Map([...idle].map(([name, count]) => [name, (1_000 * count) / windowMs / nodes])),
    messagesPerNodeSecond: (1_000 * messagesPerNode) / sendingMs,
  };
}
