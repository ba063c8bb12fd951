/** The invariants of tiering, checked on the rows of each replica and the content of the bucket. */
import { decodeIfIntact } from '../../../runtime/actor/damaged-rows.ts';
import { shardId } from '../../../runtime/base/ids.ts';
import { below, keyParts, rowKey } from '../../../runtime/store/keys.ts';
import type { Location, Totals } from '../../../runtime/tiering/protocol.ts';
import type { SimNode } from '../../../library/simulator/sim-node.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { SimBucket } from './sim-bucket.ts';

const allRows = 1_000_000;
const coveredKinds = ['mailbox', 'cut'];

interface Reference {
  readonly key: string;
  readonly hash: string;
  readonly kind: string;
}

/** A complete replica of a data shard. */
interface Replica {
  readonly id: string;
  readonly node: SimNode;
  readonly shard: number;
  readonly applied: number;
  readonly references: readonly Reference[];
  /** By hash. Undefined for a corrupt row. */
  readonly locations: ReadonlyMap<string, Location | undefined>;
}

export class TierLedger {
  readonly #world: SimWorld;
  readonly #bucket: SimBucket;
  /** The highest applied index that was seen, by shard. */
  readonly #applied: number[];
  /** `#applied` when the deletion of each object was requested. A replica that lags behind it may still name the object. */
  readonly #deletedAt = new Map<string, readonly number[]>();

  constructor(world: SimWorld, bucket: SimBucket) {
    this.#world = world;
    this.#bucket = bucket;
    this.#applied = Array.from({ length: world.plan.shardCount }, () => 0);
  }

  noteApplied(node: SimNode, shard: number): void {
    this.#applied[shard] = Math.max(this.#applied[shard]!, node.log.committedIndex(shardId(shard)));
  }

  deleting(name: string): void {
    if (!this.#deletedAt.has(name)) this.#deletedAt.set(name, [...this.#applied]);
  }

  /** Must hold at any time. */
  whatIsBroken(): string | null {
    for (const replica of this.#replicas()) {
      const { id, node, shard, applied, references, locations } = replica;
      for (const reference of references) {
        if (isCovered(replica, reference) || hasBytes(node, reference.hash)) continue;
        return `${id} has neither the bytes nor a location of ${reference.hash}, which shard ${shard} references`;
      }
      for (const location of locations.values()) {
        if (location === undefined) continue;
        const deletedAt = this.#deletedAt.get(location.name)?.[shard];
        const what = `the object ${location.name}, which a location at ${id} names,`;
        if (deletedAt !== undefined && applied >= deletedAt) return `${what} was deleted`;
        if (deletedAt === undefined && !this.#bucket.objects.has(location.name)) return `${what} was never stored`;
      }
    }
    return null;
  }

  /**
   * Must become null once all is healed.
   * @param minBytes the size from which every body of a mailbox must be tiered, or null if none may be
   */
  whatIsLeft(minBytes: number | null, isForeign: (name: string) => boolean): string | null {
    const replicas = this.#replicas();
    for (const replica of replicas) {
      const left = whatIsLeftIn(replica, minBytes) ?? whatDiffers(replica, replicas) ?? unfreed(replica, replicas);
      if (left !== null) return `shard ${replica.shard} at ${replica.id}: ${left}`;
    }
    const named = new Set(replicas.flatMap(({ locations }) => [...locations.values()].map((each) => each?.name)));
    const leaked = [...this.#bucket.objects.keys()].find((name) => !named.has(name) && !isForeign(name));
    if (leaked !== undefined) return `the object ${leaked} has leaked`;
    return this.#bucket.inFlight > 0 ? 'a request is on its way to the object store' : null;
  }

  #replicas(): Replica[] {
    return this.#world.machines.flatMap(({ id, node }) => {
      if (node === null) return [];
      const references = referencesByShard(node);
      return this.#applied.flatMap((_, shard) => {
        if (!node.host.holds(shardId(shard))) return [];
        const rows = rowsOf(node, shard, 'location');
        const locations = new Map(
          rows.map(({ key, value }) => [keyParts(key)[5] as string, decodeIfIntact<Location>(value, () => undefined)]),
        );
        const applied = node.log.committedIndex(shardId(shard));
        return [{ id, node, shard, applied, references: references.get(shard) ?? [], locations }];
      });
    });
  }
}

function whatIsLeftIn({ node, shard, references, locations }: Replica, minBytes: number | null): string | null {
  if (minBytes === null && locations.size > 0) return 'a body is not recalled';
  const covered = new Set(references.filter(({ kind }) => coveredKinds.includes(kind)).map(({ hash }) => hash));
  for (const hash of locations.keys()) if (!covered.has(hash)) return `the location of ${hash} has no reference`;
  for (const { hash, kind } of references) {
    if (kind !== 'mailbox' || locations.has(hash)) continue;
    const head = valueOf<{ readonly size: number }>(node, ['r', hash]);
    if ((head?.size ?? 0) >= (minBytes ?? Infinity)) return `${hash} is not tiered`;
  }
  const table = ['queue', 'upload', 'check', 'retired'].find((name) => rowsOf(node, shard, name).length > 0);
  if (table !== undefined) return `the table "${table}" has rows`;
  if (rowsOf(node, shard, 'object').length !== locations.size) return 'a name has no location';
  const totals = valueOf<Totals>(node, ['s', shard, 'tiering', 'shard', 'totals']);
  const bytes = [...locations.values()].reduce((sum, each) => sum + (each?.sizeBytes ?? 0), 0);
  const isCounted = totals === undefined || (totals.objects === locations.size && totals.bytes === bytes);
  return isCounted ? null : `the totals ${JSON.stringify(totals)} differ from a recount`;
}

/** A snapshot that finds neither bytes nor a location drops the reference silently. */
function whatDiffers({ shard, references }: Replica, all: readonly Replica[]): string | null {
  const own = new Set(references.map(({ key }) => key));
  for (const other of all.filter((each) => each.shard === shard)) {
    const missing = other.references.find(({ key }) => !own.has(key));
    if (missing !== undefined) return `a reference to ${missing.hash} is missing, which ${other.id} has`;
  }
  return null;
}

function unfreed({ node, locations }: Replica, all: readonly Replica[]): string | null {
  const isNeeded = (hash: string): boolean =>
    all.some(
      (replica) =>
        replica.node === node && replica.references.some((each) => each.hash === hash && !isCovered(replica, each)),
    );
  const hash = [...locations.keys()].find((each) => hasBytes(node, each) && !isNeeded(each));
  return hash === undefined ? null : `the bytes of ${hash} are not freed`;
}

const isCovered = ({ locations }: Replica, { hash, kind }: Reference): boolean =>
  coveredKinds.includes(kind) && locations.has(hash);

const hasBytes = ({ store }: SimNode, hash: string): boolean => store.has(rowKey(['r', hash]));

const rowsOf = ({ store }: SimNode, shard: number, table: string) =>
  store.range({ ...below(rowKey(['s', shard, 'tiering', 'shard', table])), limit: allRows });

function valueOf<T>({ store }: SimNode, key: readonly (string | number)[]): T | undefined {
  const row = store.get(rowKey(key));
  return row && decodeIfIntact<T>(row, () => undefined);
}

function referencesByShard({ store }: SimNode): Map<number, Reference[]> {
  const references = store.range({ ...below(rowKey(['r'])), limit: allRows }).map(({ key }) => {
    const [, hash, shard, kind] = keyParts(key) as [string, string, number, string];
    return { key, hash, shard, kind };
  });
  return Map.groupBy(references, ({ shard }) => shard);
}
