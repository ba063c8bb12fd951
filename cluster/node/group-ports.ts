/** Connects the member of a fixed group of peers to its node. */
import type { GroupMemberOptions } from '../admin/peer-group/group-member.ts';
import type { ComposedNode } from './compose-node.ts';

/** The readiness condition that the member sets. The application declares it. */
export const replicasCondition = 'replicas';

type GroupPorts = Pick<GroupMemberOptions, 'latestMap' | 'isAccepted' | 'holdReadiness' | 'requireVoters'>;

/** @param composed called late, because the member is a service of that node */
export const groupPortsOf = (composed: () => Pick<ComposedNode, 'node' | 'member'>): GroupPorts => ({
  latestMap: () => composed().member()!.latestMap(),
  isAccepted: () => composed().member()!.cluster.membership.isAccepted,
  holdReadiness: (reason) => composed().node.setCondition(replicasCondition, reason),
  requireVoters(count) {
    composed().member()!.cluster.host.regionGate.votersMin = count;
  },
});
