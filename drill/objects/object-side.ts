/**
 * The object storage part of a cluster drill: a MinIO server that is killed and restarted independently of the faults of the
 * nodes, a client that deletes and reads tiered mail meanwhile, and the final comparison of every large message.
 */
import { join } from 'node:path';
import { systemClock } from '../../runtime/base/clock.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import { domain } from '../cluster/addresses.ts';
import type { MailTraffic } from '../cluster/mail-traffic.ts';
import type { Sandbox } from '../cluster/sandbox.ts';
import { ImapClient } from '../harness/imap-client.ts';
import { type Minio, startMinio } from '../harness/minio.ts';
import { objectNames, useObjectStorage } from '../harness/object-storage.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { addAccount, prefixOf, testPassword } from '../harness/process-mailboxes.ts';
import { SeededRandom } from '../seeded-random.ts';
import { Churn } from './churn.ts';
import { fetchMessages, searchUids } from './fetch.ts';
import type { ObjectsResult } from './objects-report.ts';

/** A tenth of the drill's messages are larger. */
const minBytes = 64 * 1024;
const upMs = [12_000, 25_000] as const;
const downMs = [2_000, 10_000] as const;
const churnAddress = `churn@${domain}`;
const silenceMsMax = 60_000;
const fetchedAtOnce = 100;
const faultsListedMax = 10;

export class ObjectSide {
  readonly #sandbox: Sandbox;
  readonly #traffic: MailTraffic;
  readonly #progress: (line: string) => void;
  readonly #finished = new AbortController();
  readonly #seen = new Set<string>();
  readonly #faults: string[] = [];
  #minio: Minio | undefined;
  #churn: Churn | undefined;
  #outagesEnded: Promise<void> | undefined;
  #outages = 0;
  #lastAppended = 0;

  constructor(sandbox: Sandbox, traffic: MailTraffic, progress: (line: string) => void) {
    this.#sandbox = sandbox;
    this.#traffic = traffic;
    this.#progress = progress;
  }

  async start(): Promise<void> {
    const { directory, open, options } = this.#sandbox;
    const minio = await startMinio(join(directory, 'minio'));
    this.#minio = minio;
    const node = open()[0]!.life;
    await addAccount(node, churnAddress);
    // Otherwise no deletion would remove an object.
    await node.admin('settings-set', { key: 'mailbox.keepDeleted', value: 'none', now: true });
    await useObjectStorage(node, minio, { minBytes: String(minBytes), grace: '5s' });
    const chance = new SeededRandom(options.seed + 4);
    this.#churn = new Churn({
      address: churnAddress,
      password: testPassword,
      ports: () => open().map((each) => each.portOf('imap')),
      chance,
      nextMessage: () => this.#nextLarge(),
    });
    this.#outagesEnded = this.#injectOutages(minio, new SeededRandom(options.seed + 5)).catch((error: unknown) => {
      if (error !== this.#finished.signal.reason) this.#faults.push(`objects: ${(error as Error).message}`);
    });
  }

  /** Ends the outages and the client. MinIO is up afterwards. */
  async finish(): Promise<void> {
    this.#finished.abort();
    await Promise.all([this.#outagesEnded, this.#churn?.stop()]);
  }

  /** Call it when all accepted mail is delivered. */
  async judge(living: readonly ClusterNode[]): Promise<ObjectsResult> {
    const churn = this.#churn!;
    const addresses = [...new Set(this.#traffic.addresses.book.values())];
    let readBack = await this.#inInbox(living[0]!, churnAddress, (client) => churn.judge(client));
    await Promise.all(
      living.map(async (node, at) => {
        for (const address of addresses.filter((_, index) => index % living.length === at)) {
          const count = await this.#inInbox(node, address, (client) => this.#compareLarge(client, address));
          readBack += count;
        }
      }),
    );
    const left = await this.#list(this.#minio!);
    if (left.length === 0) this.#faults.push('objects: the bucket is empty, so the drill has shown nothing');
    const { deleted, reads, deferredReads } = churn;
    const uploaded = this.#seen.size;
    const faults = [...churn.faults, ...this.#faults].slice(0, faultsListedMax);
    const removed = uploaded - left.length;
    return { outages: this.#outages, uploaded, removed, deleted, reads, deferredReads, readBack, faults };
  }

  async end(): Promise<void> {
    await this.finish();
    await this.#minio?.kill();
  }

  async #injectOutages(minio: Minio, chance: SeededRandom): Promise<never> {
    const { signal } = this.#finished;
    for (;;) {
      await sleep(systemClock, chance.between(...upMs), signal);
      const { length } = await this.#list(minio);
      await minio.kill();
      const holdMs = chance.between(...downMs);
      this.#progress(`outage ${++this.#outages} of S3, for ${(holdMs / 1000).toFixed(1)} s; ${length} objects`);
      try {
        await sleep(systemClock, holdMs, signal);
      } finally {
        await minio.start();
      }
    }
  }

  async #list(minio: Minio): Promise<string[]> {
    const names = await objectNames(minio);
    for (const name of names) this.#seen.add(name);
    return names;
  }

  #nextLarge(): Buffer {
    for (;;) {
      const { bytes } = this.#traffic.maker.make(++this.#lastAppended);
      if (bytes.length >= minBytes) return bytes;
    }
  }

  /** Returns the number of messages that `read` compared. A failure is a fault, because all servers are up by now. */
  async #inInbox(node: ClusterNode, address: string, read: (client: ImapClient) => Promise<number>): Promise<number> {
    let client: ImapClient | undefined;
    try {
      client = await ImapClient.logIn(node.portOf('imap'), address, testPassword, silenceMsMax);
      await client.run('EXAMINE INBOX');
      return await read(client);
    } catch (error) {
      this.#faults.push(`objects: ${address} through ${node.id}: ${(error as Error).message}`);
      return 0;
    } finally {
      client?.close();
    }
  }

  async #compareLarge(client: ImapClient, address: string): Promise<number> {
    const uids = await searchUids(client, `LARGER ${minBytes - 1}`);
    for (let at = 0; at < uids.length; at += fetchedAtOnce) {
      const some = uids.slice(at, at + fetchedAtOnce);
      const messages = await fetchMessages(client, some);
      for (const uid of some) {
        const bytes = messages.get(uid) ?? Buffer.alloc(0);
        const [, number = '0'] = /^Subject: drill (\d+)/m.exec(bytes.toString('latin1', 0, 8_192)) ?? [];
        try {
          prefixOf(bytes, this.#traffic.maker.make(Number(number)).bytes);
        } catch (error) {
          this.#faults.push(`objects: UID ${uid} of ${address}: ${(error as Error).message}`);
        }
      }
    }
    return uids.length;
  }
}
