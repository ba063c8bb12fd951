/**
 * Two IMAP clients with a mailbox of their own. While faults are injected, one appends and deletes large messages, and the other
 * reads them.
 *
 * The messages have the bodies of those that SMTP delivers to other mailboxes, so a deletion here that freed too much would show
 * there. A read must return the right bytes or a temporary error.
 */
import { ImapClient, ImapRefusal } from '../harness/imap-client.ts';
import { pause } from '../harness/wait.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { fetchMessages, searchUids } from './fetch.ts';

export interface ChurnOptions {
  readonly address: string;
  readonly password: string;
  /** The IMAP ports of all nodes, also of those that are down. */
  readonly ports: () => readonly number[];
  readonly chance: SeededRandom;
  /** Returns the next message to append. */
  readonly nextMessage: () => Buffer;
}

const thinkMs = 150;
const stepsPerSession = 12;
/** A paused node is silent, and so is one that waits for the object store. */
const silenceMsMax = 8_000;
/** Deletions start at this many messages, so that a message is in an object before its turn comes. */
const keptMin = 60;
const temporaryCodes: ReadonlySet<string | null> = new Set(['UNAVAILABLE', 'INUSE']);

export class Churn {
  readonly #o: ChurnOptions;
  /** Acknowledged messages by UID, oldest first. One whose deletion has an unknown outcome is in neither collection. */
  readonly #kept = new Map<number, Buffer>();
  readonly #deleted = new Set<number>();
  readonly #running: Promise<unknown>;
  #isStopping = false;
  readonly faults: string[] = [];
  reads = 0;
  deferredReads = 0;

  constructor(options: ChurnOptions) {
    this.#o = options;
    this.#running = Promise.all([
      this.#run((client) => this.#write(client)),
      this.#run((client) => this.#read(client)),
    ]);
  }

  get deleted(): number {
    return this.#deleted.size;
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
  }

  /** Compares the mailbox with what was acknowledged. Returns the number of messages read. */
  async judge(client: ImapClient): Promise<number> {
    for (const uid of await searchUids(client, 'ALL')) {
      if (this.#deleted.has(uid)) this.faults.push(`objects: the deleted UID ${uid} of ${this.#o.address} is back`);
    }
    for (const uid of this.#kept.keys()) await this.#compare(client, uid);
    return this.#kept.size;
  }

  async #run(step: (client: ImapClient) => Promise<void>): Promise<void> {
    const { chance, ports, address, password } = this.#o;
    while (!this.#isStopping) {
      let client: ImapClient | undefined;
      try {
        client = await ImapClient.logIn(chance.pick(ports()), address, password, silenceMsMax);
        await client.run('SELECT INBOX');
        for (let steps = 0; steps < stepsPerSession && !this.#isStopping; steps++) {
          await step(client);
          await pause(thinkMs);
        }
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

  async #write(client: ImapClient): Promise<void> {
    await this.#append(client);
    if (this.#kept.size > keptMin) await this.#deleteOldest(client);
  }

  /** Reads from the older half, whose local copies are the first to be freed. */
  async #read(client: ImapClient): Promise<void> {
    if (this.#kept.size === 0) return;
    const uid = this.#o.chance.pick([...this.#kept.keys()].slice(0, Math.ceil(this.#kept.size / 2)));
    try {
      // Brings this session's view of the folder up to date.
      await client.run('SELECT INBOX');
      await this.#compare(client, uid);
      this.reads++;
    } catch (error) {
      if (!(error instanceof ImapRefusal)) throw error;
      if (temporaryCodes.has(error.code)) this.deferredReads++;
      else if (this.#kept.has(uid)) throw error;
    }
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
    const expected = this.#kept.get(uid);
    if (expected === undefined) return;
    const bytes = (await fetchMessages(client, [uid])).get(uid);
    // The other client may have deleted it meanwhile.
    if (bytes === undefined ? !this.#kept.has(uid) : bytes.equals(expected)) return;
    this.faults.push(
      `objects: UID ${uid} of ${this.#o.address} ${bytes === undefined ? 'is missing' : 'has wrong bytes'}`,
    );
  }
}
