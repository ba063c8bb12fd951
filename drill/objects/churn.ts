/**
 * An IMAP client that appends, reads and deletes large messages in a mailbox of its own while faults are injected.
 *
 * Its messages have the bodies of those that SMTP delivers to other mailboxes, so a deletion here that freed too much would show
 * there. A read must return the right bytes or a temporary error.
 */
import { ImapClient, ImapRefusal } from '../harness/imap-client.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { testPassword } from '../harness/process-mailboxes.ts';
import { pause } from '../harness/wait.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { fetchMessages, searchUids } from './fetch.ts';

export interface ChurnOptions {
  readonly address: string;
  readonly nodes: () => readonly ClusterNode[];
  readonly chance: SeededRandom;
  /** Returns the next message to append. */
  readonly nextMessage: () => Buffer;
}

const thinkMs = 150;
const stepsPerSession = 12;
/** A paused node is silent, and so is one that waits for the object store. */
const silenceMsMax = 8_000;
/** Deletions start at this many messages, so that a message is in an object before its turn comes. */
const keptMin = 25;
const temporaryCodes: ReadonlySet<string | null> = new Set(['UNAVAILABLE', 'INUSE']);

export class Churn {
  readonly #o: ChurnOptions;
  /** Acknowledged messages by UID, oldest first. One whose deletion has an unknown outcome is in neither collection. */
  readonly #kept = new Map<number, Buffer>();
  readonly #deleted = new Set<number>();
  readonly #running: Promise<void>;
  #isStopping = false;
  readonly faults: string[] = [];
  reads = 0;
  deferredReads = 0;

  constructor(options: ChurnOptions) {
    this.#o = options;
    this.#running = this.#run();
  }

  get deleted(): number {
    return this.#deleted.size;
  }

  stop(): Promise<void> {
    this.#isStopping = true;
    return this.#running;
  }

  /** Compares the mailbox with what was acknowledged. Returns the number of messages read. */
  async judge(client: ImapClient): Promise<number> {
    for (const uid of await searchUids(client, 'ALL')) {
      if (this.#deleted.has(uid)) this.faults.push(`objects: the deleted UID ${uid} of ${this.#o.address} is back`);
    }
    for (const uid of this.#kept.keys()) await this.#compare(client, uid);
    return this.#kept.size;
  }

  async #run(): Promise<void> {
    const { chance, nodes, address } = this.#o;
    while (!this.#isStopping) {
      let client: ImapClient | undefined;
      try {
        client = await ImapClient.logIn(chance.pick(nodes()).portOf('imap'), address, testPassword, silenceMsMax);
        await client.run('SELECT INBOX');
        for (let step = 0; step < stepsPerSession && !this.#isStopping; step++) await this.#step(client);
      } catch (error) {
        // A lost connection is what the faults cause.
        if (error instanceof ImapRefusal && !temporaryCodes.has(error.code))
          this.faults.push(`objects: ${error.message}`);
        await pause(thinkMs);
      } finally {
        client?.close();
      }
    }
  }

  async #step(client: ImapClient): Promise<void> {
    await this.#append(client);
    if (this.#kept.size > keptMin) await this.#deleteOldest(client);
    // Brings this session's view of the folder up to date.
    await client.run('SELECT INBOX');
    try {
      await this.#compare(client, this.#o.chance.pick([...this.#kept.keys()]));
      this.reads++;
    } catch (error) {
      if (!(error instanceof ImapRefusal && temporaryCodes.has(error.code))) throw error;
      this.deferredReads++;
    }
    await pause(thinkMs);
  }

  async #append(client: ImapClient): Promise<void> {
    const bytes = this.#o.nextMessage();
    const [, uid] = /\[APPENDUID \d+ (\d+)\]/.exec((await client.run('APPEND INBOX', bytes)).text())!;
    this.#kept.set(Number(uid), bytes);
  }

  async #deleteOldest(client: ImapClient): Promise<void> {
    const uid = this.#kept.keys().next().value!;
    this.#kept.delete(uid);
    await client.run(`UID STORE ${uid} +FLAGS.SILENT (\\Deleted)`);
    await client.run(`UID EXPUNGE ${uid}`);
    this.#deleted.add(uid);
  }

  async #compare(client: ImapClient, uid: number): Promise<void> {
    const bytes = (await fetchMessages(client, [uid])).get(uid);
    if (bytes?.equals(this.#kept.get(uid)!) === true) return;
    this.faults.push(
      `objects: UID ${uid} of ${this.#o.address} ${bytes === undefined ? 'is missing' : 'has wrong bytes'}`,
    );
  }
}
