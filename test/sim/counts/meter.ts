/** Counts the work of all nodes of a world from outside: at their stores, at the network and at the codec. */
import type { Store, StoreOp } from '../../../runtime/store/store.ts';
import { assembleNode, openNode } from '../../../library/simulator/assemble-node.ts';
import type { NodePlace, SimNode } from '../../../library/simulator/sim-node.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { codecCalls } from './codec-calls.ts';
import { frameKind, messageKinds, rowKind } from './kinds.ts';
import { chunkCodec, decompressChunk } from '../../../runtime/store/compression/chunk-codec.ts';
import { bodyBytesIn } from './message.ts';
import { type CountName, type Counts, Tally } from './tally.ts';

export class Meter {
  readonly tally = new Tally();
  /** The virtual time of the last write to any disk. */
  lastWriteMs = 0;
  readonly #world: SimWorld;
  /** The streams that have sent a frame in the current task. */
  readonly #streams = new Set<string>();

  constructor(world: SimWorld) {
    this.#world = world;
    world.network.sent = (from, to, lane, frame, packed) => this.#countFrame(`${from} ${to} ${lane}`, frame, packed);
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

  /** Returns the counts since the last call. */
  take(): Counts {
    this.tally.add('encodes', codecCalls.encodes);
    this.tally.add('decodes', codecCalls.decodes);
    codecCalls.encodes = 0;
    codecCalls.decodes = 0;
    return this.tally.take();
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
        return tree.write(ops.map(withOriginalBytes));
      },
      writeApart: (ops) => {
        this.#countWrite('checkpoint writes', 'rows checkpointed', ops);
        return tree.writeApart(ops);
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

  #countFrame(stream: string, frame: unknown, packed: Uint8Array): void {
    const { tally } = this;
    const bodyBytes = bodyBytesIn(frame);
    tally.addKind('frames', frameKind(frame));
    for (const kind of messageKinds(frame)) tally.addKind('mesh messages', kind);
    tally.add('mesh bytes, bodies', bodyBytes);
    tally.add('mesh bytes, other', packed.byteLength - bodyBytes);
    // The network encodes and decodes each frame once, which `frames` already reports.
    tally.add('encodes', -1);
    tally.add('decodes', -1);
    // As in `cluster/mesh/lane.ts`, the frames of one stream leave together in the next microtask.
    if (this.#streams.has(stream)) return;
    this.#streams.add(stream);
    queueMicrotask(() => this.#streams.delete(stream));
    tally.add('socket writes');
  }
}

/** The simulated disk has no frames. */
const withOriginalBytes = ({ key, value, codec }: StoreOp): StoreOp => ({
  key,
  value: codec === chunkCodec ? decompressChunk(value!)! : value,
});
