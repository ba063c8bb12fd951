/**
 * The cluster drill: sends inbound and outbound mail through all nodes while injecting one fault at a time into a minority,
 * then compares the clients' ledgers with the mailboxes and the sink.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../runtime/base/clock.ts';
import { type ProcessCluster, startCluster } from '../harness/process-cluster.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { addAccount } from '../harness/process-mailboxes.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { DrillOptions } from '../options.ts';
import type { ClusterDrillResult } from './cluster-report.ts';
import { mountDisks, unmountDisks } from './disk-full.ts';
import { canStallDisks } from './disk-stall.ts';
import { MbsyncClient } from '../mail-program/mail-program.ts';
import { ObjectSide } from '../objects/object-side.ts';
import { domain } from './addresses.ts';
import { encryptionSets, unencryptedNodes } from './encryption.ts';
import { annotated, timelineOf } from './evidence.ts';
import { type FaultKind, usualFaultKinds } from './fault-plan.ts';
import { FaultRounds } from './fault-rounds.ts';
import { MailTraffic } from './mail-traffic.ts';
import { inSandbox } from './sandbox.ts';

/** Every so many faults a mailbox is listed in between, to see whether it keeps what it showed. */
const lookEvery = 4;
const finalMsMax = 120_000;

export function runClusterDrill(options: DrillOptions, progress: (line: string) => void): Promise<ClusterDrillResult> {
  return inSandbox(options, progress, async (directory) => {
    const drill = new ClusterDrill(options, progress, directory);
    try {
      return await drill.run();
    } finally {
      await drill.end();
    }
  });
}

class ClusterDrill {
  readonly #options: DrillOptions;
  readonly #progress: (line: string) => void;
  readonly #directory: string;
  readonly #startMs = systemClock.monotonicMs();
  #cluster: ProcessCluster | undefined;
  #traffic: MailTraffic | undefined;
  #program: MbsyncClient | undefined;
  #objects: ObjectSide | undefined;

  constructor(options: DrillOptions, progress: (line: string) => void, directory: string) {
    this.#options = options;
    this.#progress = progress;
    this.#directory = directory;
  }

  async run(): Promise<ClusterDrillResult> {
    const { seed, minutes, recipients } = this.#options;
    const cluster = await this.#form();
    const { nodes } = cluster;
    const sandbox = { options: this.#options, directory: this.#directory, open: () => nodes };
    const traffic = await MailTraffic.prepare(sandbox);
    this.#traffic = traffic;
    if (this.#options.objects) {
      this.#objects = new ObjectSide(sandbox, traffic, this.#progress);
      await this.#objects.start();
    }
    this.#progress(`${nodes.length} nodes, ${recipients} mailboxes; faults for ${minutes} min, seed ${seed}`);
    const rounds = this.#rounds(cluster, traffic);
    await traffic.start(() => rounds.happened());
    if (this.#options.mailProgram) await this.#startProgram(nodes);
    // A separate generator: the load draws as often as time allows.
    const chance = new SeededRandom(seed + 3);
    let looks = 0;
    await rounds.runUntil(systemClock.monotonicMs() + minutes * 60_000, async () => {
      if (++looks % lookEvery === 0) await traffic.look(chance.pick(nodes));
    });
    return this.#judge(cluster, traffic, rounds);
  }

  async end(): Promise<void> {
    this.#program?.abandon();
    await this.#traffic?.end();
    await this.#cluster?.close();
    await this.#objects?.end();
    unmountDisks();
  }

  async #form(): Promise<ProcessCluster> {
    const { nodes, mailProgram, objects, encrypt, program } = this.#options;
    const hasImap = mailProgram || objects;
    const imapSets = hasImap ? ['imap.allowClearAuth=true'] : [];
    const storeSets = encrypt ? await encryptionSets(program, this.#directory) : [];
    const directories = Array.from({ length: nodes }, (_, at) => join(this.#directory, `n${at + 1}`));
    if (this.#options.kinds.includes('diskFull') && !mountDisks(directories)) {
      throw new Error('The diskFull fault must mount a tmpfs. Run the drill as root, or under "unshare -rm".');
    }
    this.#progress(`forming a cluster of ${nodes} nodes`);
    this.#cluster = await startCluster({
      nodes,
      directory: this.#directory,
      proxies: true,
      sets: ['submission.allowClearAuth=true', ...imapSets, ...storeSets],
      listeners: hasImap ? ['imap'] : [],
      spec: { program },
    });
    return this.#cluster;
  }

  #rounds(cluster: ProcessCluster, traffic: MailTraffic): FaultRounds {
    const { books, addresses, maker } = traffic;
    return new FaultRounds({
      cluster,
      books,
      progress: this.#progress,
      kinds: this.#kinds().kinds,
      shardOfBox: addresses.shardOfBox,
      makeProbeMail: (address) => maker.makeProbe(address),
      chance: new SeededRandom(this.#options.seed + 1),
      counts: () => traffic.counts(),
    });
  }

  #kinds(): { readonly kinds: readonly FaultKind[]; readonly skipped: readonly string[] } {
    const wanted = this.#options.kinds.length === 0 ? usualFaultKinds : this.#options.kinds;
    if (canStallDisks() || !wanted.includes('diskStall')) return { kinds: wanted, skipped: [] };
    const skipped = ['disk stalls, which need strace (apt-get install strace)'];
    return { kinds: wanted.filter((kind) => kind !== 'diskStall'), skipped };
  }

  async #judge(cluster: ProcessCluster, traffic: MailTraffic, rounds: FaultRounds): Promise<ClusterDrillResult> {
    const { nodes, minutes, seed } = this.#options;
    this.#progress('faults finished; sending the remaining messages');
    await Promise.all([traffic.finish(), this.#objects?.finish()]);
    await rounds.reviveTheDead();
    const failures = await this.#goal(cluster, rounds.failures);
    this.#progress('all messages sent; waiting for delivery, then checking the mailboxes');
    const { records } = rounds;
    const mailProgram = (await this.#program?.finish()) ?? null;
    const living = cluster.nodes.filter(({ isRunning }) => isRunning);
    const mail = await traffic.judge(living, (fault) => annotated(fault, traffic.books, records, this.#startMs));
    const objects = (await this.#objects?.judge(living)) ?? null;
    if (this.#options.encrypt) failures.push(...unencryptedNodes(cluster.nodes));
    writeFileSync(join(this.#directory, 'timeline.json'), timelineOf(records, this.#startMs));
    return { ...mail, mailProgram, objects, nodes, minutes, seed, failures, records, skipped: this.#kinds().skipped };
  }

  async #startProgram(nodes: readonly ClusterNode[]): Promise<void> {
    const address = `program@${domain}`;
    await addAccount(nodes[0]!.life, address);
    this.#program = new MbsyncClient({
      address,
      directory: join(this.#directory, 'mail-program'),
      nodes: () => nodes.filter(({ isRunning }) => isRunning),
    });
    await this.#program.start();
  }

  /** In the end all shards have all their copies again. */
  async #goal(cluster: ProcessCluster, before: readonly string[]): Promise<string[]> {
    const failures = [...before];
    const gone = cluster.nodes.filter(({ isRunning }) => !isRunning).map(({ id }) => id);
    // Their copies would be waited for in vain.
    if (gone.length > 0) return [...failures, `final check: not running: ${gone.join(', ')}`];
    try {
      await cluster.waitServed({ isAtGoal: true, timeoutMs: finalMsMax });
    } catch (error) {
      // The mail is judged all the same.
      failures.push(`final check: ${(error as Error).message}`);
    }
    return failures;
  }
}
