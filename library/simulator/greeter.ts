/**
 * Who may link with whom: each end says hello and judges the other's by the real rule, from what this life and its disk know.
 *
 * Leaves to others: connections (`network.ts`), what becomes of a node that is refused (subclasses of `World`).
 */
import { type Hello, ownProtocol } from '../../cluster/mesh/hello.ts';
import { ownFeatures } from '../../cluster/membership/metadata/features.ts';
import type { LinkRefusal } from '../../cluster/mesh/codes.ts';
import { meshSettings } from '../../cluster/mesh/settings.ts';
import type { Transport } from '../../cluster/mesh/transport.ts';
import { TwinGuard } from '../../cluster/mesh/twin-guard.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { AboutNode } from '../../cluster/membership/node-description.ts';
import type { ClusterMap } from '../../cluster/membership/metadata/protocol.ts';
import type { Marks } from '../../cluster/identity/boot-records.ts';
import type { NodeId } from '../../runtime/base/ids.ts';

export const simClusterId = 'simulated';

export interface GreeterOptions {
  readonly self: NodeId;
  readonly about: AboutNode;
  readonly marks: Marks;
  readonly generation: number;
  /** The newest that this node has applied. */
  readonly map: () => ClusterMap | null;
  readonly clock: Clock;
  /** The channel `twins`. */
  readonly transport: Transport;
  readonly movedMs: () => number | null;
  /** A twin of this node has shown a new boot record. */
  readonly metTwin: () => void;
}

export class Greeter {
  readonly #o: GreeterOptions;
  readonly #twins: TwinGuard;
  /** The hello of the latest link to each node. */
  readonly #seen = new Map<NodeId, Hello>();

  constructor(options: GreeterOptions) {
    this.#o = options;
    const { self, clock, transport, marks, map, metTwin } = options;
    this.#twins = new TwinGuard({
      clock,
      transport,
      marks: () => marks.marks(),
      peers: () => map()?.nodes.flatMap(({ id, state }) => (id === self || state === 'removed' ? [] : [id])) ?? [],
      met: (_twin, _verdict, isNew) => (isNew ? metTwin() : undefined),
    });
  }

  hello(): Hello {
    const { self, about, marks, generation } = this.#o;
    const { address, version } = about;
    return {
      protocol: ownProtocol,
      features: ownFeatures,
      clusterId: simClusterId,
      node: self,
      address,
      version,
      generation,
      incarnation: marks.incarnation,
      marks: marks.marks().slice(0, meshSettings.helloMarksMax),
      movedMs: this.#o.movedMs(),
      linkId: '',
      lane: 'control',
    };
  }

  /** @param hello of a node whose certificate bears its own name @param isLinked a link to that node stands */
  judge(hello: Hello, isLinked = false): LinkRefusal | null {
    const { node } = hello;
    const record = this.#o.map()?.nodes.find(({ id }) => id === node) ?? null;
    const latest = this.#seen.get(node);
    const seen = latest === undefined ? null : { incarnation: latest.incarnation, mark: latest.marks[0] ?? null };
    const link = isLinked && latest !== undefined ? { hello: latest, isFromElsewhere: false } : null;
    return this.#twins.judge(this.hello(), hello, { certificateName: node, record, seen }, link);
  }

  linked(hello: Hello): void {
    this.#seen.set(hello.node, hello);
  }
}
