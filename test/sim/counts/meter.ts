/** Counts the work of each node of a world from outside: at its store, at the network and at the codec. */
import { isBodyBytes } from '../../../runtime/store/body-rows.ts';
import { isCompressibleRow, originalRows } from '../../../runtime/store/compression/compressed-rows.ts';
import type { Store, StoreOp } from '../../../runtime/store/store.ts';
import { assembleNode, openNode } from '../../../library/simulator/assemble-node.ts';
import type { NodePlace, SimNode } from '../../../library/simulator/sim-node.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { codecCalls } from './codec-calls.ts';
import { nodeOfThread } from './edge-thread.ts';
import { frameKind, messageKinds, rowKind } from './kinds.ts';
import { chunkCodec, decompressChunk } from '../../../runtime/store/compression/chunk-codec.ts';
import { bodyBytesIn } from './message.ts';
import { type CountName, type Counts, Tally } from './tally.ts';

export class Meter {
  /** The virtual time of the last write to any disk. */
  lastWriteMs = 0;
  readonly #world: SimWorld;
  /** By node. Events of the simulator itself have a tally too. */
  readonly #tallies = new Map<string, Tally>();
  /** The streams that have sent a frame in the current task. */
  readonly #streams = new Set<string>();

  constructor(world: SimWorld) {
    this.#world = world;
    world.network.sent = (from, to, lane, frame, packed) =>
      this.#countFrame(`${from} ${to} ${lane}`, to, frame, packed);

    // All promise jobs of an event run before the next event, so they count for the same node.
    const { timeline } = world;
    const at = timeline.at.bind(timeline);
    timeline.at = (atMs, owner, run) =>
      at(atMs, owner, () => {
        codecCalls.tally = this.#tallyOf(nodeOfThread(owner.name));
        run();
      });
  }

  /** The tally of the node whose event is running. */
  get tally(): Tally {
    return codecCalls.tally;
  }

  /** Assembles a node whose writes are counted. */
  assemble(place: NodePlace): SimNode {
    const counted: NodePlace = {
      ...place,
      tree: this.#countedStore(place.tree),
      observe: ({ entries }) => this.tally.add('log entries', entries),
    };
    const opened = openNode(counted);
    const { store } = opened.parts;
    const apply = store.apply.bind(store);
    store.apply = (ops) => {
      this.#countRows('rows applied', ops);
      apply(ops);
    };
    return assembleNode(counted, opened);
  }

  /** Returns the counts of each node since the last call. */
  take(): ReadonlyMap<string, Counts> {
    return new Map([...this.#tallies].map(([node, tally]) => [node, tally.take()]));
  }

  #tallyOf(node: string): Tally {
    if (!this.#tallies.has(node)) this.#tallies.set(node, new Tally());
    return this.#tallies.get(node)!;
  }

  #countedStore(tree: Store): Store {
    return {
      get: (key) => tree.get(key),
      has: (key) => tree.has(key),
      range: (options) => tree.range(options),
      warm: (keys, done) => tree.warm(keys, done),
      stats: () => tree.stats(),
      close: () => tree.close(),
      takesCompressed: () => true,
      write: (ops) => {
        this.#countWrite('journal syncs', 'rows journaled', ops);
        for (const { key, value } of ops) this.tally.add('bytes journaled', key.length + (value?.byteLength ?? 0));
        this.tally.add('body compressions', ops.filter(isLeftToCheckpoint).length);
        return tree.write(ops.map(withOriginalBytes));
      },
      writeApart: (ops) => {
        this.#countWrite('checkpoint writes', 'rows checkpointed', ops);
        this.tally.add('row compressions', ops.filter(isCompressibleRow).length);
        return tree.writeApart(originalRows(ops));
      },
    };
  }

  #countWrite(writes: CountName, rows: CountName, ops: readonly StoreOp[]): void {
    if (ops.length === 0) return;
    this.lastWriteMs = this.#world.nowMs;
    this.tally.add(writes);
    this.#countRows(rows, ops);
  }

  #countRows(name: CountName, ops: readonly StoreOp[]): void {
    for (const op of ops) this.tally.addKind(name, rowKind(op));
  }

  #countFrame(stream: string, to: string, frame: unknown, packed: Uint8Array): void {
    const { tally } = this;
    const bodyBytes = bodyBytesIn(frame);
    tally.addKind('frames', frameKind(frame));
    for (const kind of messageKinds(frame)) tally.addKind('mesh messages', kind);
    tally.add('mesh bytes, bodies', bodyBytes);
    tally.add('mesh bytes, other', packed.byteLength - bodyBytes);
    // The network encodes and decodes each frame once, which `frames` and the mesh bytes already report.
    tally.add('encodes', -1);
    tally.add('bytes encoded', -packed.byteLength);
    this.#tallyOf(to).add('decodes', -1);
    // As in `cluster/mesh/lane.ts`, the frames of one stream leave together in the next microtask.
    if (this.#streams.has(stream)) return;
    this.#streams.add(stream);
    queueMicrotask(() => this.#streams.delete(stream));
    tally.add('socket writes');
  }
}

/** A real store compresses such a chunk later. */
const isLeftToCheckpoint = ({ key, value, codec }: StoreOp): boolean =>
  value !== null && codec === undefined && isBodyBytes(key);

/** The simulated disk has no frames. */
const withOriginalBytes = ({ key, value, codec }: StoreOp): StoreOp => ({
  key,
  value: codec === chunkCodec ? decompressChunk(value!)! : value,
});
