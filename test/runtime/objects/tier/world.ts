/** The object tier in one thread, over a store in memory and a model of one shard's tiering rows. */
import { randomBytes } from 'node:crypto';
import { refused } from '../../../../runtime/base/errors.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { ObjectJobs } from '../../../../runtime/objects/tier/jobs.ts';
import { Mover } from '../../../../runtime/objects/tier/mover.ts';
import { type ClusterKeys, type ObjectKey, Objects } from '../../../../runtime/objects/tier/objects.ts';
import { type Policy, tieredBodyOf, type TierParts } from '../../../../runtime/objects/tier/parts.ts';
import { ObjectReader } from '../../../../runtime/objects/tier/reader.ts';
import { directTransfers } from '../../../../runtime/objects/tier/transfers.ts';
import type { TieredBody } from '../../../../runtime/objects/tier/health.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import type { Location, TieringCalls } from '../../../../runtime/tiering/protocol.ts';
import { nextTurn } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { MemoryObjectStore } from '../../../support/memory-object-store.ts';

export const url = 's3://bucket/mail';

export class TierWorld {
  readonly clock = new FakeClock();
  readonly bodies = new Map<string, Uint8Array>();
  readonly locations = new Map<string, Location>();
  readonly uploading = new Set<string>();
  readonly retired = new Set<string>();
  readonly keys: ObjectKey[] = [];
  readonly reports: unknown[] = [];
  readonly #stores = new Map<string, MemoryObjectStore>();
  policy: Policy = { clusterId: 'c1', generation: 1, url, minBytes: 1, afterMs: 0, graceMs: 60_000, bytesPerSecond: 0 };

  readonly #keyRing: ClusterKeys = {
    byId: async (id) => this.keys.find((key) => key.id === id)!,
    all: async () => this.keys,
    current: async (url, generation) => {
      const key = { id: `k${this.keys.length}`, secret: randomBytes(32).toString('base64url'), url, generation };
      return this.keys.find((each) => each.url === url && each.generation === generation) ?? (this.keys.push(key), key);
    },
  };

  readonly calls: TieringCalls = {
    configure: async () => undefined,
    plan: async () => ({
      candidates: [...this.bodies].map(([hash, { length }]) => ({ hash, sizeBytes: length })),
      deletions: [...this.retired],
      next: null,
      hasMore: false,
    }),
    beginUpload: async (_, name) => void this.uploading.add(name),
    commitUpload: async (_, { hash, location }) => {
      this.locations.set(hash, location);
      this.bodies.delete(hash);
      return this.uploading.delete(location.name);
    },
    abandonUpload: async (_, name) => void (this.uploading.delete(name) && this.retired.add(name)),
    deleted: async (_, names) => names.forEach((name) => this.retired.delete(name)),
    locations: async (_, after) =>
      [...this.locations.keys()]
        .filter((hash) => hash > (after ?? ''))
        .sort()
        .map((hash) => ({ hash, location: this.locations.get(hash)! })),
    recall: async (_, hash, bytes) => {
      this.bodies.set(hash, bytes);
      this.retire(hash);
    },
    unknownNames: async (_, names) =>
      names.filter((name) => !this.uploading.has(name) && !this.retired.has(name) && !this.#isLocated(name)),
    totals: async () => ({ objects: this.locations.size, bytes: 0, retired: this.retired.size }),
  };

  readonly objects = new Objects({
    transfers: directTransfers((url) => this.storeAt(url)),
    keys: this.#keyRing,
    clock: this.clock,
    url: () => this.policy.url,
  });

  readonly parts: TierParts = {
    calls: this.calls,
    objects: this.objects,
    keys: this.#keyRing,
    clock: this.clock,
    random: systemRandom,
    policy: () => this.policy,
    isSoleOwner: async () => true,
    ledShards: () => [7],
    readBody: async (hash) => this.bodies.get(hash) ?? Promise.reject(refused('bodyMissing', 'It does not exist.')),
    isLocated: ({ name }) => this.#isLocated(name),
    report: (error) => void this.reports.push(error),
  };

  readonly store = this.storeAt(url);
  readonly mover = new Mover(this.parts);
  readonly jobs = new ObjectJobs(this.parts);
  readonly reader = new ObjectReader(this.objects, this.clock);

  storeAt(url: string): MemoryObjectStore {
    if (!this.#stores.has(url)) this.#stores.set(url, new MemoryObjectStore(this.clock));
    return this.#stores.get(url)!;
  }

  add(sizeBytes: number): { readonly hash: string; readonly bytes: Uint8Array } {
    const bytes = new Uint8Array(randomBytes(sizeBytes));
    const hash = bodyHash(bytes);
    this.bodies.set(hash, bytes);
    return { hash, bytes };
  }

  async addMoved(sizeBytes: number): Promise<{ readonly body: TieredBody; readonly bytes: Uint8Array }> {
    const { hash, bytes } = this.add(sizeBytes);
    await this.mover.round();
    return { body: tieredBodyOf({ hash, location: this.locations.get(hash)! }), bytes };
  }

  retire(hash: string): void {
    this.retired.add(this.locations.get(hash)!.name);
    this.locations.delete(hash);
  }

  get problemCodes(): string[] {
    return [...this.objects.health.problems(), ...this.mover.problems()].map(({ code }) => code);
  }

  /** Lets time pass in steps, so that the work that each timer starts can finish. */
  async pass(durationMs: number, stepMs = 250): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= stepMs) {
      await nextTurn();
      this.clock.advance(stepMs);
    }
    await nextTurn();
  }

  #isLocated(name: string): boolean {
    return [...this.locations.values()].some((location) => location.name === name);
  }
}
