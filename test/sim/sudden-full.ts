/**
 * Another program fills a machine's disk in one step and keeps it full. In some runs the node cannot write at all.
 *
 * While the other nodes are healthy, the node must stop storing entries and hand over every shard that they can serve alone.
 * The usual oracles check that it loses nothing and catches up afterwards.
 */
import { feature, isOn } from '../../cluster/membership/metadata/features.ts';
import type { GroupStatus } from '../../cluster/replication/status.ts';
import { metadataShard } from '../../runtime/actor/shard.ts';
import type { Fault } from './plan.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import type { SimWorld } from './world/sim-world.ts';
import { nature } from '../../library/simulator/timeline.ts';

const checkMs = 250;
/** The guard samples the disk once a second, and bodies that were requested before may still arrive. */
const pausedWithinMs = 3_000;
const handedOverWithinMs = 10_000;
/** The share of faults in which even the reserve is gone, so that every write waits. */
const blockedShare = 0.25;

export function fillSuddenly(world: SimWorld, machine: Machine, { forMs, size }: Fault): void {
  const { disk } = machine;
  if (disk.isShort) return;
  const endMs = world.nowMs + forMs;
  const isBlocked = size < blockedShare;
  if (isBlocked) disk.stalledUntilMs = Math.max(disk.stalledUntilMs, endMs);
  disk.setRoom(0);
  const how = isBlocked ? 'full and accepts no writes' : 'full';
  world.tell('suddenFull', `the disk of ${machine.id} is ${how} for ${(forMs / 1_000).toFixed(2)} s`);
  const watch = new FullNodeWatch(world, machine);
  const check = (): void => {
    // The end of all faults, or of another one on this disk, has returned the space.
    if (!disk.isShort) return;
    if (world.nowMs >= endMs) return disk.setRoom(null);
    disk.setRoom(0);
    watch.check();
    world.timeline.after(checkMs, nature, check);
  };
  world.timeline.after(checkMs, nature, check);
}

class FullNodeWatch {
  readonly #world: SimWorld;
  readonly #machine: Machine;
  #calmSinceMs: number;
  #before: readonly GroupStatus[] = [];

  constructor(world: SimWorld, machine: Machine) {
    this.#world = world;
    this.#machine = machine;
    this.#calmSinceMs = world.nowMs;
  }

  check(): void {
    const { nowMs, oracle, plan } = this.#world;
    const { id, node } = this.#machine;
    const before = this.#before;
    this.#before = node?.host.status() ?? [];
    if (!this.#isCalm()) this.#calmSinceMs = nowMs;
    const calmMs = nowMs - this.#calmSinceMs;
    if (calmMs < pausedWithinMs) return;
    for (const { shard, role, term, last, configuration } of this.#before) {
      const { voters, witness } = configuration;
      if (voters.length < 3 || witness === id || plan.witness === id) continue;
      if (witness !== null && !isOn(node?.cluster.membership.map ?? null, feature.fullDiskPause)) continue;
      const isLeaderElsewhere = this.#others.some((other) => other.node?.log.serves(shard) === true);
      if (calmMs >= handedOverWithinMs && role === 'leader' && !isLeaderElsewhere) {
        oracle.fail(`${id} still leads shard ${shard} after ${handedOverWithinMs / 1_000} s on a full disk`);
      }
      const was = before[shard];
      const isFollower = role === 'follower' && was?.role === 'follower' && was.term === term;
      if (isFollower && shard !== metadataShard(plan.shardCount) && last > was.last) {
        oracle.fail(`${id} stores entries of shard ${shard} on a full disk, although the others have a majority`);
      }
    }
  }

  get #others(): readonly Machine[] {
    return this.#world.machines.filter((other) => other !== this.#machine);
  }

  /** True if the full disk is the only trouble, and the map no longer lists another node as short of space. */
  #isCalm(): boolean {
    const { machines, nowMs, damagedRows } = this.#world;
    const map = this.#machine.node?.cluster.membership.map;
    if (map == null || damagedRows > 0) return false;
    const isSettled = map.nodes.every((record) => {
      const isKnown = record.state === 'member' && machines.some(({ id }) => id === record.id);
      return isKnown && (record.id === this.#machine.id || record.isRoomLow !== true);
    });
    const areConnected = machines.every(({ node, pausedUntilMs, slowness }) => {
      if (node === null || pausedUntilMs > nowMs || slowness !== 1) return false;
      return machines.every(({ id }) => node.cluster.liveness.isAlive(id));
    });
    const areOthersWell = this.#others.every(({ node, disk }) => {
      if (node === null || disk.isShort || disk.stalledUntilMs > nowMs || !node.cluster.liveness.mayLead) return false;
      return node.host.status().every(({ isInstalling, damagedFrom }) => !isInstalling && damagedFrom === null);
    });
    return isSettled && areConnected && areOthersWell;
  }
}
