/**
 * Combines what the nodes know about their links: which nodes are up, which links are missing, and why.
 *
 * Guarantees: a node is up if this node reaches it, directly or through others. A node that is not up still counts as running while
 * it knocks at, answers or rejects one that is. A node before 0.4.0 reports only which peers it misses, so its causes are unknown.
 * Leaves to others: asking the nodes (`merged-report.ts`), the wording (`link-problems.ts`).
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { ConnectFailure, ContactView } from '../../mesh/contact.ts';
import type { ClusterReport, NodeLinks } from './report.ts';

export interface FailedConnection {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly failure: ConnectFailure;
}

interface View extends NodeLinks {
  readonly unreachable: readonly NodeId[];
}

type Sources = Pick<ClusterReport, 'self' | 'peers' | 'map' | 'surveys'>;

export const linksOf = (peers: ClusterReport['peers']): NodeLinks => ({
  reached: peers.filter(({ status }) => status === 'alive').map(({ id }) => id),
  contacts: peers.flatMap(({ id, status, contact }) =>
    status === 'alive' || contact === undefined ? [] : [{ node: id, ...contact }],
  ),
});

export class Connectivity {
  readonly #views = new Map<NodeId, View>();
  /** For each node that is up: the route to it, which omits this node and ends with that one. */
  readonly routes = new Map<NodeId, readonly NodeId[]>();

  constructor({ self, peers, map, surveys = [] }: Sources) {
    const members = map?.nodes.filter(({ state }) => state !== 'removed') ?? [];
    const started = members.filter((node) => node.started !== null).map(({ id }) => id);
    for (const { node, health } of surveys) {
      if (health === null) continue;
      const { unreachable } = health;
      const reached = started.filter((id) => id !== node && !unreachable.includes(id));
      this.#views.set(node, { unreachable, ...(health.links ?? { reached, contacts: [] }) });
    }
    const unreachable = peers.filter(({ status }) => status !== 'alive').map(({ id }) => id);
    this.#views.set(self.id, { unreachable, ...linksOf(peers) });

    // A breadth-first search: the loop also visits the entries that it adds.
    const known = new Set([...members, ...peers].map(({ id }) => id));
    this.routes.set(self.id, []);
    for (const [node, route] of this.routes) {
      for (const next of this.#views.get(node)?.reached ?? []) {
        if (known.has(next) && !this.routes.has(next)) this.routes.set(next, [...route, next]);
      }
    }
  }

  isUp(node: NodeId): boolean {
    return this.routes.has(node);
  }

  isRunning(node: NodeId): boolean {
    return this.isUp(node) || [...this.#views.keys()].some((at) => this.#contact(at, node)?.isRunning === true);
  }

  /** True if one of the two says that it does not hear from the other. */
  isCut(a: NodeId, b: NodeId): boolean {
    return this.#misses(a, b) || this.#misses(b, a);
  }

  #misses(node: NodeId, peer: NodeId): boolean {
    return this.#views.get(node)?.unreachable.includes(peer) === true;
  }

  /** Returns the known failures between two nodes. That of the dialling node is first, because only it prevents the link. */
  failuresBetween(a: NodeId, b: NodeId): FailedConnection[] {
    const [dialler, other] = a < b ? [a, b] : [b, a];
    return [this.#failure(dialler, other), this.#failure(other, dialler)].flat();
  }

  #failure(from: NodeId, to: NodeId): FailedConnection[] {
    const failure = this.#contact(from, to)?.outbound ?? this.#contact(to, from)?.inbound ?? null;
    return failure === null ? [] : [{ from, to, failure }];
  }

  #contact(at: NodeId, of: NodeId): ContactView | undefined {
    return this.#views.get(at)?.contacts.find(({ node }) => node === of);
  }
}
