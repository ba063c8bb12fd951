/** The production mover on a real engine, killed before and after each step in the life of an object. */
// Tier: heavy
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { ObjectJobs } from '../../../../runtime/objects/tier/jobs.ts';
import { Mover } from '../../../../runtime/objects/tier/mover.ts';
import { Objects } from '../../../../runtime/objects/tier/objects.ts';
import { tieredBodyOf, type TierParts } from '../../../../runtime/objects/tier/parts.ts';
import { directTransfers } from '../../../../runtime/objects/tier/transfers.ts';
import { locationIn } from '../../../../runtime/store/body-locations.ts';
import { readBody } from '../../../../runtime/store/body-rows.ts';
import { MemoryDisk } from '../../../../runtime/store/memory-store.ts';
import { nextTurn } from '../../../support/bench-core.ts';
import { MemoryObjectStore } from '../../../support/memory-object-store.ts';
import { actorIn, bodyOf, TieringWorld } from '../../tiering/tiering-world.ts';
import { url } from './world.ts';

const body = bodyOf('large');
const key = { id: 'k', secret: 'secret', url, generation: 1 };
const keys = { byId: async () => key, current: async () => key, all: async () => [key] };
const policy = { clusterId: 'c1', generation: 1, minBytes: 1, afterMs: 0, graceMs: 1_000, bytesPerSecond: 0 };
const steps = ['beginUpload', 'put', 'get', 'commitUpload', 'recall', 'delete', 'deleted'];

class Node {
  readonly #disk = new MemoryDisk();
  readonly bucket = new MemoryObjectStore();
  /** The point at which the node is still to be killed. */
  killAt: string | null;
  w!: TieringWorld;
  #isDead = false;

  constructor(killAt: string) {
    this.killAt = killAt;
  }

  async start(): Promise<void> {
    this.w = await TieringWorld.open({ disk: this.#disk });
    this.#isDead = false;
  }

  /** Runs the work with `objects.url` set to `url`, and restarts the node if it is killed meanwhile. */
  async run(url: string, work: (parts: TierParts) => Promise<unknown>): Promise<void> {
    let isDone = false;
    const done = Promise.allSettled([work(this.#parts(url)).finally(() => (isDone = true))]);
    while (!this.#isDead) {
      if (isDone) return equal((await done)[0].status, 'fulfilled');
      await nextTurn();
      if (!this.#isDead) await this.w.world.settle();
    }
    await this.start();
  }

  async read(): Promise<Buffer> {
    const { store, clock } = this.w.world;
    const location = locationIn(store, 0, body.hash);
    if (location === undefined) return Buffer.from(readBody(store, body.hash) ?? []);
    const objects = new Objects({ transfers: directTransfers(() => this.bucket), keys, clock, url: () => url });
    return Buffer.from(await objects.download(tieredBodyOf({ hash: body.hash, location })));
  }

  #parts(url: string): TierParts {
    const { store, clock } = this.w.world;
    const calls = this.#watched(this.w.calls);
    return {
      calls: new Proxy(calls, {
        get: (_, name) =>
          name === 'plan'
            ? (shard: number) => this.w.planOnce(shard, { graceMs: 0, uploadMsMax: 1_000 })
            : Reflect.get(calls, name),
      }),
      objects: new Objects({
        transfers: directTransfers(() => this.#watched(this.bucket)),
        keys,
        clock,
        url: () => url,
      }),
      keys,
      clock,
      random: systemRandom,
      policy: () => ({ ...policy, url }),
      isSoleOwner: async () => true,
      ledShards: () => [0],
      readBody: async (hash) => Buffer.from(readBody(store, hash)!),
      isLocated: () => true,
      report: () => undefined,
    };
  }

  #watched<T extends object>(target: T): T {
    const get = (_: T, name: string) => {
      const call = (Reflect.get(target, name) as (...args: unknown[]) => unknown).bind(target);
      if (!steps.includes(name)) return call;
      return async (...args: unknown[]) => {
        if (String(args[0]).includes('/probe/')) return await call(...args);
        await this.#reached(`before ${name}`);
        const result = await call(...args);
        await this.#reached(`after ${name}`);
        return result;
      };
    };
    return new Proxy(target, { get });
  }

  /** Never resolves if the node is killed here. */
  #reached(point: string): Promise<void> {
    if (point !== this.killAt) return Promise.resolve();
    this.killAt = null;
    this.#isDead = true;
    this.w.world.tree.halt(0);
    return new Promise(() => undefined);
  }
}

for (const point of steps.flatMap((step) => [`before ${step}`, `after ${step}`])) {
  void test(`a kill ${point} loses no message and leaks no object`, async () => {
    const node = new Node(point);
    await node.start();
    equal(await node.w.change(actorIn(0), { hold: [body] }, [body]), 'ok');
    const round = (parts: TierParts) => new Mover(parts).round();
    const recall = (parts: TierParts) => new ObjectJobs(parts).step({ run: 'r', job: 'recall', shard: 0, after: null });
    async function repeat(url: string, work: (parts: TierParts) => Promise<unknown>): Promise<void> {
      for (let times = 0; times < 3; times++) {
        await node.run(url, work);
        await node.w.pass(20_000);
        ok((await node.read()).equals(body.bytes), 'the message is readable');
      }
    }
    await repeat(url, round);
    equal(await node.w.keeps(body), false);
    await repeat('', recall);
    await repeat('', round);
    equal(await node.w.keeps(body), true);
    equal(node.killAt, null, 'the step was reached');
    deepEqual([...node.bucket.objects.keys()], []);
    deepEqual(await node.w.run(node.w.calls.totals(0)), { objects: 0, bytes: 0, retired: 0 });
  });
}
