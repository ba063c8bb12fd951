/** The production mover, heartbeats, sweep, recall and reader on one incarnation of a simulated node. Only their pace is the simulator's. */
import { Ownership } from '../../../actors/operations/object-storage/ownership.ts';
import type { Actors } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { ObjectStore } from '../../../runtime/objects/object-store.ts';
import { ObjectJobs } from '../../../runtime/objects/tier/jobs.ts';
import { Mover } from '../../../runtime/objects/tier/mover.ts';
import { type ClusterKeys, type ObjectKey, Objects } from '../../../runtime/objects/tier/objects.ts';
import { type Policy, tieredBodyOf, type TierParts } from '../../../runtime/objects/tier/parts.ts';
import { ObjectReader } from '../../../runtime/objects/tier/reader.ts';
import { sweepOrphans } from '../../../runtime/objects/tier/sweep.ts';
import { directTransfers } from '../../../runtime/objects/tier/transfers.ts';
import type { TieringCalls } from '../../../runtime/tiering/protocol.ts';
import type { Life } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimNode } from '../../../library/simulator/sim-node.ts';
import { bucketUrl } from './sim-bucket.ts';

export const key: ObjectKey = {
  id: 'k1',
  secret: Buffer.alloc(32, 7).toString('base64url'),
  url: bucketUrl,
  generation: 1,
};
export const keys: ClusterKeys = { byId: async () => key, current: async () => key, all: async () => [key] };
/** Shorter than a slow upload, so that some commits come too late. */
const uploadMsMax = 1_500;

export type Call = keyof TieringCalls;

export interface TierNodeOptions {
  readonly node: SimNode;
  readonly life: Life;
  readonly dice: Dice;
  readonly store: ObjectStore;
  readonly name: string;
  readonly actors: Actors;
  readonly policy: () => Policy | null;
  /** True if this round is to recall a shard's bodies. */
  readonly wantsRecall: () => boolean;
  readonly calling: (call: Call) => void;
  readonly called: (call: Call, shard: number) => void;
  readonly count: (what: string, by?: number) => void;
}

export class TierNode {
  readonly mover: Mover;
  readonly ownership: Ownership;
  readonly #o: TierNodeOptions;
  readonly #parts: TierParts;
  readonly #jobs: ObjectJobs;
  #rounds = 0;

  constructor(options: TierNodeOptions) {
    this.#o = options;
    const { node, life, dice, store, policy, count } = options;
    const { clock } = life;
    const objects = new Objects({ transfers: directTransfers(() => store), keys, clock, url: () => bucketUrl });
    const reader = new ObjectReader(objects, clock);
    node.tiering.readWith((body, range) => {
      count('reads of objects');
      return reader.read(tieredBodyOf(body), range);
    });
    this.#parts = {
      calls: this.#calls(),
      objects,
      keys,
      clock,
      random: dice.split('names'),
      policy,
      isSoleOwner: () => this.ownership.isSoleOwner(),
      ledShards: () => node.tiering.ledShards(),
      readBody: (hash) => node.readBody(hash),
      isLocated: () => false,
      report: () => undefined,
    };
    const origin = { fingerprint: 'disk', wasCopied: false };
    const { actors, name } = options;
    this.ownership = new Ownership({ ...this.#parts, actors, node: name, origin, isSupported: async () => true });
    this.mover = new Mover(this.#parts);
    // A recall requires that `objects.url` is unset. Here it runs as if the operator had unset it only for a moment.
    const unset = (current: Policy | null): Policy | null => current && { ...current, url: '' };
    this.#jobs = new ObjectJobs({ ...this.#parts, policy: () => unset(policy()) });
  }

  async run(isOver: () => boolean): Promise<void> {
    const beat = async (): Promise<void> => {
      const policy = this.#o.policy();
      if (policy !== null) await this.ownership.beat(policy);
    };
    await Promise.all(
      [() => this.mover.round(), () => this.#operate(), beat].map((work) => this.#repeat(work, isOver)),
    );
  }

  async #repeat(work: () => Promise<void>, isOver: () => boolean): Promise<void> {
    const { life, dice } = this.#o;
    while (!isOver()) {
      await work().catch((error: unknown) => {
        // Operating errors are the faults at work. The next round tries again.
        if (!(error instanceof OperationError)) throw error;
      });
      await new Promise<void>((resolve) => life.clock.after(dice.spread(50, 1_000), resolve));
    }
  }

  /** Sweeps or recalls one shard while the mover works on it. */
  async #operate(): Promise<void> {
    const { policy, wantsRecall, count } = this.#o;
    const current = policy();
    const shards = this.#parts.ledShards();
    if (current === null || shards.length === 0) return;
    const shard = shards[this.#rounds++ % shards.length]!;
    if (wantsRecall()) await this.#jobs.step({ run: String(this.#rounds), job: 'recall', shard, after: null });
    const orphans = await sweepOrphans(this.#parts, current, [key], shard);
    if (orphans > 0) count('orphans deleted', orphans);
  }

  #calls(): TieringCalls {
    const { node, calling, called } = this.#o;
    const { tiering } = node;
    const watched = async <T>(call: Call, shard: number, start: () => Promise<T>): Promise<T> => {
      calling(call);
      const answer = await start();
      called(call, shard);
      return answer;
    };
    return {
      configure: (shard, minBytes) => tiering.configure(shard, minBytes),
      plan: (shard, request) => watched('plan', shard, () => tiering.plan(shard, { ...request, uploadMsMax })),
      beginUpload: (shard, name) => watched('beginUpload', shard, () => tiering.beginUpload(shard, name)),
      commitUpload: (shard, body) => watched('commitUpload', shard, () => tiering.commitUpload(shard, body)),
      abandonUpload: (shard, name) => watched('abandonUpload', shard, () => tiering.abandonUpload(shard, name)),
      deleted: (shard, names) => watched('deleted', shard, () => tiering.deleted(shard, names)),
      recall: (shard, hash, bytes) => watched('recall', shard, () => tiering.recall(shard, hash, bytes)),
      unknownNames: (shard, names) => watched('unknownNames', shard, () => tiering.unknownNames(shard, names)),
      locations: (shard, after) => tiering.locations(shard, after),
      totals: (shard) => tiering.totals(shard),
    };
  }
}
