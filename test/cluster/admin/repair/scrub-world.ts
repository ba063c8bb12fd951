/** Raft hosts on memory disks, each with the production scrubber and repairer. */
import assert from 'node:assert/strict';
import { RepairSource } from '../../../../cluster/admin/repair/repair-source.ts';
import { StoreRepairer } from '../../../../cluster/admin/repair/store-repairer.ts';
import { repairPeerApi } from '../../../../cluster/admin/repair/peer-api.ts';
import { bodyMissing, notReached } from '../../../../cluster/rpc/codes.ts';
import type { NodeId } from '../../../../runtime/base/ids.ts';
import { bodyHash } from '../../../../runtime/store/body-hash.ts';
import { bodyInfo, bodyKey, chunkBytesMax, readBody } from '../../../../runtime/store/body-rows.ts';
import type { RowKey } from '../../../../runtime/store/keys.ts';
import { orCorrupt } from '../../../../runtime/store/scrub/checks.ts';
import { Scrubber } from '../../../../runtime/store/scrub/scrubber.ts';
import type { ScrubState } from '../../../../runtime/store/scrub/state.ts';
import { type GroupsNode, GroupsWorld } from '../../../support/groups-world.ts';
import { row } from '../../replication/copied-world.ts';

export const rowCount = 6;
/** Three chunks that differ from each other. */
export const bodyOf = (n: number): Buffer =>
  Buffer.concat([1, 2, 3].map((chunk) => Buffer.alloc(chunkBytesMax - 100 * Number(chunk === 3), `${n}/${chunk} `)));
export const hashOf = (n: number): string => bodyHash(bodyOf(n));
export const stateRow = (n: number) => row('s', n, `value ${n}`);
export const ownerOf = (n: number) => [0, 'mailbox', 'm', `1:${n}`];

export class ScrubWorld {
  readonly groups: GroupsWorld;
  readonly errors: unknown[] = [];
  /** Nodes that refuse the calls of the repair, as those of an older release do. */
  readonly older = new Set<string>();
  /** Runs after a peer has read a row, and before its answer arrives. */
  whileAnswering: () => Promise<void> = () => Promise.resolve();
  readonly #sources = new Map<unknown, RepairSource>();

  private constructor(nodes: readonly string[]) {
    this.groups = new GroupsWorld({ nodes, shardCount: 1 });
  }

  /** n1 leads, and everything is checkpointed. */
  static async withMail(nodes: readonly string[]): Promise<ScrubWorld> {
    const world = new ScrubWorld(nodes);
    const { groups } = world;
    await groups.settle();
    if (nodes.length > 1) await groups.elect('n1');
    for (let n = 0; n < rowCount; n++) {
      const [bytes, hash] = [bodyOf(n), hashOf(n)];
      const holds = [{ hash, owner: ownerOf(n), held: true }];
      groups.append('n1', 0, { rows: [stateRow(n)], holds, bodies: [{ bytes, hash }] });
      await groups.settle();
    }
    await groups.pass(2_000);
    return world;
  }

  flip(name: string, key: RowKey): void {
    const { tree, disk } = this.groups.node(name);
    const value = Buffer.from(tree.get(key)!);
    value[value.length - 1]! ^= 1;
    disk.apply([{ key, value }]);
  }

  chunkKey(name: string, n: number, chunk: number): RowKey {
    return bodyKey(bodyInfo(this.groups.node(name).store, hashOf(n))!.number, chunk);
  }

  scrubber(name: string, bytesPerSecond = 2 ** 30): Scrubber {
    const { groups } = this;
    const { id: self, store, tree, host } = groups.node(name);
    const others = [...groups.nodes.values()].filter(({ id }) => id !== self);
    const repairer = new StoreRepairer({
      kinds: [{ kind: 'cache', rowVersion: 1, isDerivedRow: ([name]) => name === 'derived', command() {}, query() {} }],
      self,
      store,
      host,
      clock: groups.clock,
      peers: () => others.map(({ id }) => id),
      isAlive: (node) => groups.node(node).isUp,
      inspectAt: (node, topic, argument) => this.#inspectAt(node, topic, argument),
      remote: { read: async (hash, range) => readFromAny(others, hash, range) },
    });
    const log = { info() {}, warn() {}, error: (fields: unknown) => void this.errors.push(fields) };
    return new Scrubber({ store, tree, clock: groups.clock, log, repairer, bytesPerSecond });
  }

  /** Runs a pass on each of these nodes, all at the same time. */
  async verify(...names: readonly string[]): Promise<ScrubState[]> {
    const scrubbers = names.map((name) => this.scrubber(name));
    await this.until(Promise.all(scrubbers.map((scrubber) => scrubber.verify())));
    return scrubbers.map(({ state }) => state);
  }

  async until<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void work.finally(() => (isDone = true));
    for (let step = 0; step < 2_000; step++) {
      await new Promise(setImmediate);
      if (isDone) break;
      await this.pass(50);
    }
    assert.ok(isDone, 'the work ends');
    assert.deepEqual([...this.errors, ...[...this.groups.nodes.values()].flatMap(({ fatals }) => fatals)], []);
    return await work;
  }

  async pass(ms: number): Promise<void> {
    await this.groups.settle();
    await this.groups.pass(ms, Math.min(ms, 200));
  }

  /** Reads from the disk as a power loss would leave it. */
  assertIntact(name: string): void {
    const { tree } = this.groups.node(name);
    for (let n = 0; n < rowCount; n++) {
      const { key, value } = stateRow(n);
      assert.ok(Buffer.from(value).equals(tree.get(key) ?? Buffer.of()), `row ${n} on ${name}`);
      assert.ok(bodyOf(n).equals(readBody(tree, hashOf(n)) ?? Buffer.of()), `body ${n} on ${name}`);
    }
  }

  async #inspectAt(node: NodeId, topic: string, argument: unknown): Promise<unknown> {
    if (this.older.has(node)) throw notReached();
    const { store, host } = this.groups.node(node);
    const source = this.#sources.get(host) ?? new RepairSource({ store, host, clock: this.groups.clock });
    this.#sources.set(host, source);
    if (topic === repairPeerApi.condition.name) return source.condition(argument);
    const answer = source.row(argument);
    await this.whileAnswering();
    return answer;
  }
}

function readFromAny(
  nodes: readonly GroupsNode[],
  hash: string,
  range?: { offset: number; length: number },
): Uint8Array {
  for (const { store, isUp } of nodes) {
    const bytes = orCorrupt(() => readBody(store, hash, range));
    if (isUp && bytes instanceof Uint8Array && (range !== undefined || bodyHash(bytes) === hash)) return bytes;
  }
  throw bodyMissing(hash);
}
