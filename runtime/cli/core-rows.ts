/**
 * Rows of the admin API for what the log and its copies say of themselves: the node's core answers (`core.inspect`), and
 * whoever reads the answer knows what it means. They stand here because the HTTP edge serves them and knows no cluster, and
 * the cluster's subcommands ask them and know no edge.
 */
import { z } from 'zod';
import { adminRow } from './admin-row.ts';

/** As the cluster bounds it. */
const expiresMsMax = 30 * 24 * 3_600_000;

/** Answers a `ClusterReport` (`cluster/admin/status/report.ts`). */
export const clusterReport = adminRow({
  name: 'cluster-report',
  permission: 'cluster.read',
  summary: 'Say how the cluster is, as this node sees it',
  args: z.strictObject({}),
  run: ({ core }) => core.inspect('cluster'),
});

/** Answers a `MadeToken` (`cluster/admin/status/report.ts`). */
export const joinTokenCreate = adminRow({
  name: 'join-token-create',
  permission: 'cluster.write',
  summary: 'Make a token by which a new node joins the cluster',
  args: z.strictObject({ expiresInMs: z.int().min(1).max(expiresMsMax) }),
  run: ({ core }, { expiresInMs }) => core.inspect('createJoinToken', { expiresInMs }),
});

const node = z.string().min(1).max(64);
const isForced = z.boolean();

/** Takes a `MemberOrder` and answers a `MemberAnswer` (`cluster/admin/operations/orders.ts`). */
export const memberOrder = adminRow({
  name: 'member-order',
  permission: 'cluster.write',
  summary: 'Let a node leave, drain, remove, replace; move copies; or say what that would do',
  args: z.strictObject({
    isPlan: z.boolean(),
    order: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.enum(['leave', 'stay', 'drain', 'undrain', 'rebalance']) }),
      z.strictObject({ kind: z.literal('remove'), node, isForced }),
      z.strictObject({ kind: z.literal('replace'), node, by: node, isForced }),
      z.strictObject({ kind: z.literal('move'), shard: z.int().min(0), from: node, to: node }),
    ]),
  }),
  run: ({ core }, args) => core.inspect('memberOrder', args),
});

/** Answers a `PromotionPlan` (`cluster/admin/quorum-recovery/plan.ts`). */
export const clusterPromote = adminRow({
  name: 'cluster-promote',
  permission: 'cluster.write',
  summary: 'Let the nodes that are left go on, where most nodes are gone for good',
  args: z.strictObject({
    isDryRun: z.boolean(),
    fellows: z.array(node).max(1_000).optional(),
    lacking: z.int().min(0).optional(),
  }),
  run: ({ core }, wish) => core.inspect('promote', wish),
});

/** Begins it; how far it is stands in the report. */
export const authorityChange = adminRow({
  name: 'authority-change',
  permission: 'cluster.write',
  summary: "Put a new certificate authority in the place of the cluster's",
  args: z.strictObject({}),
  run: ({ core }) => core.inspect('changeAuthority'),
});

export const coreRows = [clusterReport, joinTokenCreate, memberOrder, clusterPromote, authorityChange];
