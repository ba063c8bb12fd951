/**
 * A copy of the whole cluster that reaches only the bucket. It runs the production heartbeats, owner actor and sweep on the rows of the
 * moment of the copy. Its users delete all their mail, so it wants to delete every object.
 */
import { objectOwnerKind } from '../../../actors/operations/object-storage/object-owner.ts';
import { Ownership } from '../../../actors/operations/object-storage/ownership.ts';
import { objectOwner } from '../../../actors/operations/object-storage/protocol.ts';
import type { Actors, Turn } from '../../../runtime/actor/actor.ts';
import { decodeIfIntact } from '../../../runtime/actor/damaged-rows.ts';
import { ownParts } from '../../../runtime/actor/reader.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { Objects } from '../../../runtime/objects/tier/objects.ts';
import type { Policy, TierParts } from '../../../runtime/objects/tier/parts.ts';
import { deleteRetired, sweepOrphans } from '../../../runtime/objects/tier/sweep.ts';
import { directTransfers } from '../../../runtime/objects/tier/transfers.ts';
import { below, type KeyPart, statePrefix } from '../../../runtime/store/keys.ts';
import { nature } from '../../../library/simulator/timeline.ts';
import { Edge } from '../clients/edge.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { bucketUrl, type SimBucket } from './sim-bucket.ts';
import { key, keys } from './tier-node.ts';

/** Returns 0 for any other object. */
const heartbeatNumberOf = (name: string): number => Number(/\/probe\/1\/(\d+)-/.exec(name)?.[1] ?? 0);

/** Runs until the world closes. @param deleting called for each object that the copy deletes */
export async function runForkedCluster(
  world: SimWorld,
  bucket: SimBucket,
  policy: Policy,
  deleting: (name: string) => void,
): Promise<void> {
  const owner = copyOfOwner(world);
  if (owner === null) return;
  const { actors, lastNumber } = owner;
  const { clock, random } = new Edge(world, 'fork');
  const copied = new Set(bucket.objects.keys());
  const written = new Set<string>();
  const store = bucket.clientOf(nature, (request, name) => {
    if (request === 'put') written.add(name);
    if (request === 'delete' && heartbeatNumberOf(name) === 0) deleting(name);
  });
  const objects = new Objects({ transfers: directTransfers(() => store), keys, clock, url: () => bucketUrl });
  const common = { objects, keys, clock, random, policy: () => policy, report: () => undefined };
  const origin = { fingerprint: 'disk', wasCopied: false };
  const ownership = new Ownership({ ...common, actors, node: 'n1', origin, isSupported: async () => true });
  const calls = {
    unknownNames: async (_shard: number, names: string[]) => names,
    locations: async () => [],
    deleted: async () => undefined,
  };
  const parts = { ...common, calls, isSoleOwner: () => ownership.isSoleOwner() } as unknown as TierParts;

  const attempt = (work: Promise<unknown>): Promise<unknown> =>
    work.catch((error: unknown) => {
      if (!(error instanceof OperationError)) throw error;
    });
  await attempt(ownership.beat(policy));
  while (!world.isClosing) {
    await world.timeline.sleep(random.spread(50, 500));
    // A real grace period is several heartbeats long. Here it ends with the original's first one after the copy.
    const hasGraceEnded = [...bucket.objects.keys()].some(
      (name) => heartbeatNumberOf(name) > lastNumber && !written.has(name),
    );
    const shard = random.whole(0, world.plan.shardCount - 1);
    if (hasGraceEnded) {
      world.count('deletions tried by a fork');
      await attempt(
        deleteRetired(
          parts,
          policy,
          shard,
          [...copied].filter((name) => name.includes(`-${key.id}/${shard}/`)),
        ),
      );
      await attempt(sweepOrphans(parts, policy, [key], shard));
    }
    if (random.chance(0.3)) await attempt(ownership.beat(policy));
  }
}

/** Returns the owner actor on a copy of its rows, or null if no node has them. */
function copyOfOwner({ machines, plan }: SimWorld): { readonly actors: Actors; readonly lastNumber: number } | null {
  const shard = shardOf(objectOwner.kind, '1', plan.shardCount);
  const node = machines.find((machine) => machine.node?.host.holds(shard))?.node;
  if (node == null) return null;
  const stored = node.store.range({ ...below(statePrefix(shard, objectOwner.kind, '1')), limit: 10_000 });
  const rows = new Map(stored.map((row) => [ownParts(row.key).join(), decodeIfIntact(row.value, () => undefined)]));
  const turn = {
    get: (parts: KeyPart[]) => rows.get(parts.join()),
    put: (parts: KeyPart[], value: unknown) => rows.set(parts.join(), value),
  } as unknown as Turn;
  const actors = {
    ask: async (_actor: unknown, command: never) => objectOwnerKind.command(turn, command),
    query: async (_actor: unknown, query: never) => objectOwnerKind.query(turn, query),
  } as unknown as Actors;
  return { actors, lastNumber: turn.get<{ number: number }>(['state'])?.number ?? 0 };
}
