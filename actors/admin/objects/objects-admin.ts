/** The endpoints of `ringpost objects`, and the line of object storage in `ringpost status`. */
import { z } from 'zod';
import { OperationError } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { formatCount, formatPlural } from '../../../runtime/cli/units.ts';
import { clusterPort } from '../../../runtime/node/cluster-port.ts';
import { objectsPort, type ObjectStepRequest, type ShardTotals } from '../../../runtime/node/objects-port.ts';
import { clusterWide } from '../access/access.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';
import { ifUnknown } from '../directory.ts';

export type ObjectTotals = Omit<ShardTotals, 'shard'>;

/** The `objects` field of `status --json`. */
export interface ObjectsSummary {
  readonly url: string | null;
  /** Null while some shards have no leader. */
  readonly totals: ObjectTotals | null;
}

/** @throws {OperationError} transient, while some shards have no leader */
async function shardTotals({ core }: AdminContext): Promise<readonly ShardTotals[]> {
  try {
    await clusterPort.requireFeature.call(core, 'objectStorage');
  } catch (error) {
    // Without the feature there are no objects, and older nodes could not be asked.
    if (error instanceof OperationError && error.code === 'featureOff') return [];
    throw error;
  }
  return await objectsPort.totals.call(core, {});
}

export function sumOf(shards: readonly ShardTotals[]): ObjectTotals {
  const sum = (field: keyof ObjectTotals): number => shards.reduce((all, each) => all + each[field], 0);
  return { objects: sum('objects'), bytes: sum('bytes'), retired: sum('retired') };
}

const knownTotals = (context: AdminContext): Promise<ObjectTotals | null> =>
  shardTotals(context).then(sumOf, (error: unknown) => {
    if (error instanceof OperationError && error.transient) return null;
    throw error;
  });

/** Returns null while object storage is neither configured nor in use. */
export async function objectsSummary(context: AdminContext): Promise<ObjectsSummary | null> {
  const here = (await objectsPort.here.call(context.core).catch(ifUnknown)) ?? null;
  return here === null ? null : { url: here.url, totals: await knownTotals(context) };
}

export function totalsText(totals: ObjectTotals | null): string {
  if (totals === null) return 'unknown: some shards have no leader';
  const { objects, bytes, retired } = totals;
  return `${formatPlural(objects, 'object')} · ${formatSize(bytes)} · ${formatCount(retired)} to be deleted`;
}

export const objectsLine = ({ url, totals }: ObjectsSummary): string =>
  `${url ?? 'no uploads'} · ${totalsText(totals)}`;

export const objectsStatus = adminRow({
  name: 'objects-status',
  permission: 'store.read',
  summary: 'Show what is in object storage, and its problems',
  args: z.strictObject({}),
  access: clusterWide,
  async run(context) {
    const [here, totals, cluster] = await Promise.all([
      objectsPort.here.call(context.core),
      knownTotals(context),
      clusterPort.summary.call(context.core),
    ]);
    const reported = cluster.problems.filter(({ code }) => /^object[A-Z]/.test(code));
    const problems = (reported.length > 0 ? reported : (here?.problems ?? [])).map(({ code, what, cure }) => ({
      code,
      what,
      cure,
    }));
    const { url = null, endpoint = null, minBytes = null, afterMs = null, graceMs = null, cache = null } = here ?? {};
    return { url, endpoint, minBytes, afterMs, graceMs, totals, cache, problems };
  },
});

export const objectsShards = adminRow({
  name: 'objects-shards',
  permission: 'store.read',
  summary: 'Count the objects of each shard',
  args: z.strictObject({}),
  access: clusterWide,
  run: async (context) => ({
    url: (await objectsPort.here.call(context.core))?.url ?? null,
    shardCount: context.core.shardCount,
    shards: await shardTotals(context),
  }),
});

const stepArgs = z.strictObject({
  run: z.string().min(1).max(64),
  shard: z.int().nonnegative(),
  after: z
    .string()
    .regex(/^[\w-]{1,64}$/)
    .nullable(),
});

const step = async ({ core }: AdminContext, request: ObjectStepRequest) => ({
  step: await objectsPort.step.call(core, request),
});

export const verifyStep = adminRow({
  name: 'objects-verify-step',
  permission: 'store.write',
  summary: 'Read and check the next objects of a shard',
  args: stepArgs,
  access: clusterWide,
  run: (context, args) => step(context, { ...args, job: 'verify' }),
});

export const recallStep = adminRow({
  name: 'objects-recall-step',
  permission: 'store.write',
  summary: 'Bring the next objects of a shard back to the local disks',
  args: stepArgs,
  access: clusterWide,
  run: (context, args) => step(context, { ...args, job: 'recall' }),
});

export const objectsAdmin = [objectsStatus, objectsShards, verifyStep, recallStep];
