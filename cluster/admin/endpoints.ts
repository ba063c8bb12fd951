/** The cluster's endpoints on the admin socket. Each validates its arguments and calls `clusterApi`. */
import { z } from 'zod';
import { nodeId, shardId } from '../../runtime/base/ids.ts';
import { type AdminRow, adminRow } from '../../runtime/cli/admin-row.ts';
import { drainProgress } from '../../runtime/lifecycle/drain-progress.ts';
import { clusterApi } from './api.ts';
import { replicaRebuild } from './rebuild/api.ts';

const expiresMsMax = 30 * 24 * 3_600_000;

export const clusterReport = adminRow({
  name: 'cluster-report',
  permission: 'cluster.read',
  summary: 'Report the state of the cluster as this node sees it',
  args: z.strictObject({}),
  run: ({ core }) => clusterApi.report.call(core),
});

export const joinTokenCreate = adminRow({
  name: 'join-token-create',
  permission: 'join.write',
  summary: 'Create a join token for a new node',
  args: z.strictObject({ expiresInMs: z.int().min(1).max(expiresMsMax) }),
  run: ({ core }, { expiresInMs }) => clusterApi.createJoinToken.call(core, { expiresInMs }),
});

const node = z.string().min(1).max(64).transform(nodeId);
const isForced = z.boolean();

export const memberOrder = adminRow({
  name: 'member-order',
  permission: 'cluster.write',
  summary: 'Plan or start a membership operation: leave, drain, remove, replace, move or rebalance',
  args: z.strictObject({
    isPlan: z.boolean(),
    order: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.enum(['leave', 'stay', 'drain', 'undrain', 'rebalance']) }),
      z.strictObject({ kind: z.literal('remove'), node, isForced }),
      z.strictObject({ kind: z.literal('replace'), node, by: node, isForced }),
      z.strictObject({ kind: z.literal('move'), shard: z.int().min(0).transform(shardId), from: node, to: node }),
    ]),
  }),
  run: ({ core }, args) => clusterApi.orderMembers.call(core, args),
});

export const drainStatus = adminRow({
  name: 'drain-status',
  permission: 'cluster.read',
  summary: 'Count the sent messages that remote servers have not confirmed to this node yet',
  args: z.strictObject({}),
  run: ({ core }) => drainProgress.call(core, undefined),
});

export const clusterPromote = adminRow({
  name: 'cluster-promote',
  permission: 'cluster.write',
  summary: 'Recover from permanent loss of quorum (may lose mail)',
  args: z.strictObject({
    isDryRun: z.boolean(),
    fellows: z.array(node).max(1_000).optional(),
    lacking: z.int().min(0).optional(),
  }),
  run: ({ core }, wish) => clusterApi.promote.call(core, wish),
});

export const authorityChange = adminRow({
  name: 'authority-change',
  permission: 'cluster.write',
  summary: 'Rotate the certificate authority of the cluster',
  args: z.strictObject({}),
  run: ({ core }) => clusterApi.rotateAuthority.call(core),
});

export const endpoints: readonly AdminRow[] = [
  clusterReport,
  joinTokenCreate,
  memberOrder,
  drainStatus,
  replicaRebuild,
  clusterPromote,
  authorityChange,
];
