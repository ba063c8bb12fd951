/**
 * Rolling deployments of an application's own actor kinds. Each kind is a feature with levels (`metadata/features.ts`), so the
 * cluster map has the lowest row version of all nodes, and that version never falls.
 *
 * Guarantees: no row is written and no notice is sent that any member could not read. A node runs these kinds only after the cluster
 * has accepted its start, because a version may have turned on while it was down.
 * Leaves to others: enforcing the gate (`runtime/actor/`), keeping leadership on the nodes that can write (`../placement/`).
 */
import type { KindGate } from '../../runtime/actor/turn-runner.ts';
import { type OperationError, tryLater } from '../../runtime/base/errors.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { Membership } from './membership.ts';
import { kindNotReady } from './metadata/codes.ts';
import { isOn, rowVersionsIn } from './metadata/features.ts';
import type { ClusterMap, NodeRecord } from './metadata/protocol.ts';

/** Returns undefined for a program that announces no kinds. */
export function kindGateOf(
  features: readonly string[],
  membership: Pick<Membership, 'map' | 'isAccepted'>,
): KindGate | undefined {
  const own = rowVersionsIn(features);
  if (own.size === 0) return undefined;
  let enabled = rowVersionsIn([]);
  let isAccepted = false;
  return {
    guards: (kind) => own.has(kind),
    isOpen: () => (isAccepted ||= membership.isAccepted),
    refusal(kind, isWrite): OperationError | null {
      const rowVersion = isWrite ? own.get(kind)! : 1;
      if (has(enabled, kind, rowVersion)) return null;
      const { features: current, nodes = [] } = membership.map ?? {};
      enabled = rowVersionsIn(current);
      if (has(enabled, kind, rowVersion)) return null;
      return kindNotReady(kind, rowVersion, lacking(versionsByNode(nodes), kind, rowVersion));
    },
    featureRefusal(feature, since = '0.3.0'): OperationError | null {
      const { map } = membership;
      if (isOn(map, since)) return null;

      const behind = map?.nodes.filter(({ state, started }) => state !== 'removed' && !isOn(started, since)) ?? [];
      return tryLater('kindNotReady', {
        problem: `${feature} need Ringpost ${since} on every node. Nothing was changed.`,
        fix: `upgrade ${behind.map(({ id }) => id).join(', ')}.`,
      });
    },
  };
}

/** Returns the nodes that cannot write some kind in use, because they have a higher row version than the cluster. */
export function nodesAhead({ features, nodes }: ClusterMap): NodeId[] {
  const enabled = [...rowVersionsIn(features)];
  return versionsByNode(nodes)
    .filter(({ versions }) => enabled.some(([kind, rowVersion]) => has(versions, kind, rowVersion + 1)))
    .map(({ id }) => id);
}

/** Returns the highest version of each kind that only some nodes have, with the nodes that lack it. */
export function pendingKinds({ nodes }: ClusterMap): { kind: string; rowVersion: number; behind: NodeId[] }[] {
  const members = versionsByNode(nodes);
  const highest = new Map(members.flatMap(({ versions }) => [...versions]).sort((a, b) => a[1] - b[1]));
  return [...highest]
    .map(([kind, rowVersion]) => ({ kind, rowVersion, behind: lacking(members, kind, rowVersion) }))
    .filter(({ behind }) => behind.length > 0);
}

interface NodeVersions {
  readonly id: NodeId;
  readonly versions: ReadonlyMap<string, number>;
}

const versionsByNode = (nodes: readonly NodeRecord[]): NodeVersions[] =>
  nodes.flatMap(({ id, state, started }) =>
    state === 'removed' || started === null ? [] : [{ id, versions: rowVersionsIn(started.features) }],
  );

const has = (versions: NodeVersions['versions'], kind: string, rowVersion: number): boolean =>
  (versions.get(kind) ?? 0) >= rowVersion;

const lacking = (members: readonly NodeVersions[], kind: string, rowVersion: number): NodeId[] =>
  members.filter(({ versions }) => !has(versions, kind, rowVersion)).map(({ id }) => id);
